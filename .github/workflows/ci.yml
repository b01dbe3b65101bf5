# Tests each change. For a tag vVERSION, it also publishes the files of 'make dist'.
name: ci
on:
  push:
    branches: [main]
    tags: ['v*']
  pull_request:
permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: debian:testing # has GCC 16
      options: --init --privileged # tests create namespaces
    steps:
      - run: apt-get update && apt-get install -y ca-certificates git make
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the linters compare with an earlier commit
          persist-credentials: false
      - run: git config --system safe.directory "$PWD"
      - run: make deps
      - run: make -j"$(nproc)" WERROR=1 all check
      - run: make lint
      - run: make -j"$(nproc)" WERROR=1 check-san

  release:
    if: github.ref_type == 'tag'
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: debian:12 # a release has its libraries
      options: --init --privileged
    steps:
      - run: apt-get update && apt-get install -y ca-certificates git make
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: git config --system safe.directory "$PWD"
      - name: Build and check the release
        run: |
          grep -qxF "VERSION := ${GITHUB_REF_NAME#v}" Makefile
          make check-dist PARTS='files static amd64 again'
          awk -v version="${GITHUB_REF_NAME#v}" '/^## / { on = $2 == version; next } on' CHANGELOG.md >build/notes.md
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: |
            build/dist
            build/notes.md

  publish:
    needs: release
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: release
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file notes.md dist/*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
