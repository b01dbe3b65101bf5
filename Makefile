# Targets: make, make demo, make test, make check, make docs, make dist, make install or uninstall DESTDIR=... PREFIX=...
# V=1 shows commands, WERROR=1 stops at warnings. SAN=1 adds sanitizers, TSAN=1 ThreadSanitizer.
# Needs GCC 16 or newer. The caller can set CC, CFLAGS, CPPFLAGS and LDFLAGS.
VERSION := 0.5.0
PREFIX ?= /usr/local
CC ?= cc
CFLAGS ?= -O2 -g
PKGS := yaml-0.1 libssh2 openssl libcurl jansson
NEEDS_DEPS := deps demo test bench bench-commands bench-failover bench-limits bench-upgrade check-lab check-vm check-packages check-all dist check-dist
ifneq ($(filter-out $(NEEDS_DEPS) dist-source uninstall,$(or $(MAKECMDGOALS),all)),)
PKG_CFLAGS := $(shell pkg-config --cflags $(PKGS))
PKG_LIBS := $(shell pkg-config --libs $(PKGS)) -lpthread
TEST_LIBS = $(shell pkg-config --libs cmocka)
endif

B := build$(if $(SAN),-san)$(if $(TSAN),-tsan)
LAYERS := basics model transport engine parts recipes operations front
SRC := $(wildcard $(LAYERS:%=pkg/%/*/*.c))
CMD := $(wildcard cmd/*.c)
TMPL := $(filter-out templates/tmpl/embed.sh,$(wildcard templates/*/*.*))
UNIT := $(wildcard tests/unit/*/test_*.c)
CLI := $(filter-out %/lib.sh,$(wildcard tests/cli/*.sh))
FUZZ := $(wildcard tests/fuzz/fuzz_*.c)
CORPORA := $(wildcard tests/fuzz/corpus/*)

LIB := $(B)/libhactl.a
OBJ := $(SRC:%.c=$(B)/%.o) $(B)/templates.o
CMD_OBJ := $(CMD:%.c=$(B)/%.o) $(B)/commit.o
UNIT_BIN := $(UNIT:%.c=$(B)/%)

WARN := -Wall -Wextra -Wshadow -Wmissing-prototypes \
	-Wpointer-arith -Wwrite-strings -Wvla -Wformat=2 -Wundef
# More than -Og takes longer than it saves. Undefined behavior ends in SIGILL, with a stack trace; UB_TEXT=1 says what it
# is. These texts, and their relocation, would double the cost of starting hactl.
ifdef SAN
SANFLAGS := -fsanitize=address,undefined -fno-sanitize-recover $(if $(UB_TEXT),,-fsanitize-trap=undefined) \
	-fno-pie -no-pie -fno-omit-frame-pointer -g1 -Og
endif
ifdef TSAN
SANFLAGS := -fsanitize=thread -fno-omit-frame-pointer -g1 -Og
endif
ifndef SANFLAGS # sanitizers replace these checks
HARDENED := -fPIE -fstack-protector-strong -fstack-clash-protection -ftrivial-auto-var-init=zero \
	$(if $(filter-out -O0,$(filter -O%,$(CFLAGS))),-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3)
override LDFLAGS += -pie -Wl,-z,relro,-z,now
endif
# musl gives a thread only 128 kB otherwise.
override LDFLAGS += -Wl,-z,stack-size=1048576
STD := -std=gnu23 -D_GNU_SOURCE
override CFLAGS += $(STD) $(WARN) $(HARDENED) $(SANFLAGS) $(if $(WERROR),-Werror) $(PKG_CFLAGS)
override CPPFLAGS += $(INCLUDES) -MMD -MP -DHACTL_VERSION='"$(VERSION)"'
SETTINGS := $(CC) $(CFLAGS) $(CPPFLAGS) $(SRC) $(CMD) $(TMPL)
# A layer gets only its own headers, and those of the layers before it.
$(foreach layer,$(LAYERS),$(eval BELOW += -Ipkg/$(layer))$(eval $(B)/pkg/$(layer)/%.o: private INCLUDES := $(BELOW)))
INCLUDES := $(BELOW) -Icmd
Q := $(if $(V),,@)
say = $(if $(V),,@echo '  $(1)' $(2);)

PAGES := $(patsubst man/%.in,$(B)/%,$(wildcard man/*.in))
all: $(B)/hactl $(PAGES) $(B)/hactl.schema.json

$(B)/hactl: $(CMD_OBJ) $(LIB)
	$(call say,LINK,$@)$(CC) $(CFLAGS) $(LDFLAGS) -o $@ $^ $(PKG_LIBS)

$(LIB): $(OBJ)
	$(call say,AR,$@)rm -f $@ && $(AR) rcs $@ $(OBJ)

$(B)/%.o: %.c | $(B)/flags
	$(call say,CC,$@)mkdir -p $(@D) && $(CC) $(CPPFLAGS) $(CFLAGS) -c -o $@ $<

$(B)/templates.o $(B)/commit.o $(B)/tests/templates.o: %.o: %.c
	$(call say,CC,$@)$(CC) $(CPPFLAGS) --embed-dir=. $(CFLAGS) -c -o $@ $<

$(B)/templates.c: templates/tmpl/embed.sh $(TMPL) $(B)/flags
	$(call say,EMBED,$@)mkdir -p $(@D) && templates/tmpl/embed.sh $(TMPL) >$@.tmp && mv $@.tmp $@

# A new commit compiles only this file.
$(B)/commit.c: FORCE
	$(Q)mkdir -p $(B); line="const char hactl_commit[] = \"$$(packaging/commit)\";"; \
	echo "$$line" | cmp -s - $@ || echo "$$line" >$@

$(B)/hactl.schema.json: $(B)/hactl
	$(call say,SCHEMA,$@)$< config schema >$@

$(B)/hactl.1: TABLE := man
$(B)/hactl-causes.7: TABLE := causes-man
$(B)/hactl.yaml.5: TABLE := config-man
$(B)/hactl-problems.7: TABLE := problems-man
$(PAGES): $(B)/%: man/%.in $(B)/hactl
	$(call say,MAN,$@)$(B)/hactl document $(TABLE) >$@.part && \
	sed -e 's/@VERSION@/$(VERSION)/' -e '/@TABLE@/{r $@.part' -e 'd;}' $< >$@.tmp && \
	mv $@.tmp $@ && rm $@.part

# These pages are committed, so that they can be read without a build.
GENERATED := $(patsubst %,docs/reference/%.md,commands fields from-kubeadm metrics problems)
docs: $(B)/hactl
	$(Q)set -e; for page in $(GENERATED); do \
	$< document "$$(basename $$page .md)" >$(B)/page.md; install -D -m 644 $(B)/page.md $$page; done

# Everything is rebuilt when the compiler, its flags or the lists of files change. Only then is the compiler
# checked: 'sudo make install' may find an older cc.
IS_RECENT = printf '\043if __GNUC__ >= 16 || __clang_major__ >= 22\nrecent\n\043endif\n' | $(CC) -E - | grep -qx recent
$(B)/flags: FORCE
	$(Q)mkdir -p $(B); echo '$(SETTINGS)' | cmp -s - $@ || if $(IS_RECENT); then echo '$(SETTINGS)' >$@; else \
	echo "hactl needs GCC 16 or newer; set CC, or see 'From source' in docs/first-cluster.md" >&2; exit 1; fi
$(OBJ) $(CMD_OBJ) $(LIB): $(B)/flags

# Optimizing a test takes longer than running it.
$(B)/tests/unit/%.o: tests/unit/%.c | $(B)/flags
	$(call say,CC,$@)mkdir -p $(@D) && $(CC) $(CPPFLAGS) $(CFLAGS) -O0 -U_FORTIFY_SOURCE -Itests/include -c -o $@ $<

QUICK_LD := $(if $(shell command -v ld.gold),-fuse-ld=gold)
$(B)/tests/unit/%: $(B)/tests/unit/%.o $(B)/tests/unit/fake.o $(LIB)
	$(call say,LINK,$@)$(CC) $(CFLAGS) $(LDFLAGS) $(QUICK_LD) -o $@ $(filter %.o,$^) $(LIB) $(WRAP) $(TEST_LIBS) $(PKG_LIBS)
SIMULATED := $(patsubst %.c,$(B)/%,$(shell grep -lE '"(\.\./steps/)?apply\.h"' $(UNIT) /dev/null))
$(SIMULATED): WRAP := -Wl,--wrap=etcd_open,--wrap=kube_request,--wrap=kube_served,--wrap=probe_open,--wrap=curl_easy_setopt
$(SIMULATED): $(B)/tests/unit/steps/shortcut.o
HOSTED := $(patsubst %.c,$(B)/%,$(shell grep -l 'world\.h"' $(UNIT) /dev/null))
$(SIMULATED) $(HOSTED): $(B)/tests/unit/steps/sim.o
$(HOSTED): $(CMD_OBJ)
$(HOSTED): WRAP := $(patsubst %,-Xlinker --wrap=%,main connect_node remote_run remote_check \
	kube_request kube_header kube_served round_watch_api pki_check_pair)
ROTATED := $(filter $(B)/tests/unit/rotate/%,$(UNIT_BIN))
$(ROTATED): $(CMD_OBJ)
$(ROTATED): WRAP := $(patsubst %,-Xlinker --wrap=%,main connect_node remote_run remote_check remote_get remote_put \
	kube_request kube_header kube_served clock_poll_pause round_watch_api X509_verify)
MEMOIZED := $(sort $(SIMULATED) $(HOSTED) $(ROTATED))
$(MEMOIZED): $(B)/tests/unit/memo.o $(B)/tests/unit/trouble.o
$(MEMOIZED): WRAP += -Wl,--wrap=d2i_X509,--wrap=PEM_read_bio_X509,--wrap=PEM_read_bio_PrivateKey,--wrap=PEM_read_bio_PUBKEY
CLOCKED := $(MEMOIZED) $(patsubst %.c,$(B)/%,$(shell grep -l '\./clock\.h"' $(UNIT) /dev/null))
$(CLOCKED): $(B)/tests/unit/clock.o
$(CLOCKED): WRAP += -Wl,--wrap=clock_gettime,--wrap=nanosleep
SWEPT := $(patsubst %.c,$(B)/%,$(shell grep -l 'sweep\.h"' $(UNIT) /dev/null))
$(SWEPT): WRAP += -Wl,--wrap=run_tell
COMMANDED := $(addprefix $(B)/tests/unit/,cmd/test_machines members/test_move members/test_members)
$(COMMANDED): $(CMD_OBJ)
$(COMMANDED): WRAP += -Wl,--wrap=main,--wrap=connect_node
$(B)/tests/unit/history/test_history: $(CMD_OBJ)
$(B)/tests/unit/history/test_history: WRAP += -Wl,--wrap=main
$(B)/tests/unit/rotate/test_rotate: WRAP += -Wl,--wrap=settings_rotate_secrets
$(B)/tests/unit/repair/test_repair: WRAP += -Wl,--wrap=snapshot_save
$(B)/tests/unit/round/test_window: WRAP += -Wl,--wrap=kube_request
$(B)/tests/unit/keys/test_secrets: WRAP += -Wl,--wrap=snapshot_read
$(B)/tests/unit/addons/test_charts: WRAP += $(patsubst %,-Xlinker --wrap=%,helm_check helm_template helm_run \
	addon_read_objects addon_find_missing addon_kubectl addon_apply_objects)
$(B)/tests/unit/keys/test_kubelet: WRAP := -Wl,--wrap=remote_check
$(B)/tests/unit/tmpl/test_tmpl: $(B)/tests/templates.o
$(B)/tests/templates.c: templates/tmpl/embed.sh tests/unit/tmpl/odd.cfg
	$(call say,EMBED,$@)mkdir -p $(@D) && $^ >$@
.PRECIOUS: $(B)/%.o $(B)/tests/unit/%.o

# The tests that take longest start first. Under sanitizers, 12 at once starve each other.
SLOW := $(filter %/test_lost %/test_window,$(UNIT_BIN)) \
	$(filter %/test_round %/test_repair %/test_upgrade %/test_begun %/test_rotate %/test_reconfigure %/test_secrets %/test_hosted %/test_machines,$(UNIT_BIN)) $(filter tests/cli/hostile% %/kubeconfig.sh %/certs.sh \
	tests/cli/maintenance% %/member-change.sh %/etcd-move.sh %/shutdown.sh %/download.sh %/passwords.sh %/status.sh %/signals.sh %/diagnose.sh %/upgrade.sh,$(CLI)) \
	$(filter $(B)/tests/unit/ssh/% $(B)/tests/unit/openssh/%,$(UNIT_BIN))
# These run the cases of pkg/transport/ssh against pkg/transport/openssh. A sample has only those of host keys.
REPEATED := $(if $(FULL),,$(addprefix $(B)/tests/unit/openssh/test_,exec login tunnel))
# These read the source, and the last ones the inputs that fuzzing has found.
READING := $(addprefix tests/,layers.sh sizes.sh words.sh libraries.sh negations.sh checks.py ssh/check) \
	'tests/calls.py $(B)/calls' 'tests/symbols.sh $(B)'
REPLAYS := $(CORPORA:tests/fuzz/corpus/%=$(B)/tests/fuzz/fuzz_%)
REPLAYED := $(foreach name,$(notdir $(CORPORA)),'$(B)/tests/fuzz/fuzz_$(name) tests/fuzz/corpus/$(name)')
# These never run hactl, and have no more cases with FULL=1. A sanitizer would only repeat them.
SCRIPTS_ONLY = $(shell grep -LP '^(?!\s*\x23).*(HACTL\b|(?<![-/.\w])hactl(?![-/.:\w])|FULL|sampled|every_nth)' $(CLI))
EACH := $(if $(SANFLAGS),HACTL=$(B)/hactl) $(if $(TSAN),TSAN_OPTIONS=halt_on_error=1) tests/each

# These use only the virtual clock. SIMULATED_DONE=1 leaves them to check-simulated.
UNTIMED := $(MEMOIZED) $(B)/tests/unit/round/test_window
DONE := $(if $(SIMULATED_DONE),$(UNTIMED))
# These use threads: the pool, bootstraps of simulated nodes, and SSH to real servers.
THREADED := $(addprefix $(B)/tests/unit/,run/test_run run/test_pool run/test_lock remote/test_fake remote/test_log \
	apply/test_bootstrap apply/test_lost apply/test_half_joined apply/test_past round/test_round round/test_window probe/test_watch \
	kube/test_tunnel ssh/test_connect ssh/test_exec ssh/test_login ssh/test_tunnel openssh/test_bastion openssh/test_way)
slow_first = $(filter $(1),$(SLOW)) $(filter-out $(SLOW),$(1))

check: $(UNIT_BIN) $(REPLAYS) $(B)/hactl
	$(Q)$(EACH) $(if $(SANFLAGS),5,12) $(filter-out $(REPEATED) $(if $(SANFLAGS),$(SCRIPTS_ONLY)) $(DONE), \
	$(call slow_first,$(UNIT_BIN) $(CLI))) $(if $(SANFLAGS),,$(READING)) $(REPLAYED)
check-source: $(B)/hactl
	$(Q)$(EACH) "$$(nproc)" $(READING)
check-simulated: $(filter $(if $(TSAN),$(THREADED),%),$(UNTIMED))
	$(Q)$(EACH) "$$(nproc)" $(call slow_first,$^)
check-threaded: $(filter-out $(DONE),$(THREADED))
	$(Q)$(EACH) 8 $(call slow_first,$^)

# Runs the tests of pkg/transport/ssh with Debian 13's libssh2, and downloads it the first time.
check-libssh2-1.11: $(filter $(B)/tests/unit/ssh/%,$(UNIT_BIN))
	$(Q)HACTL_TEST_LIBSSH2=1.11 tests/ssh/libssh2-1.11 $^

# Runs the inputs that fuzzing has found, without a fuzzer.
$(B)/tests/fuzz/%: tests/fuzz/%.c tests/fuzz/replay.c $(LIB)
	$(call say,CC,$@)mkdir -p $(@D) && $(CC) $(CPPFLAGS) -UNDEBUG $(CFLAGS) -O0 -U_FORTIFY_SOURCE -Wno-missing-prototypes $(LDFLAGS) $(QUICK_LD) -o $@ $(filter %.c,$^) $(LIB) $(PKG_LIBS)

# Kills each simulated command at every point, where 'make check' takes a sample.
KILLED := $(patsubst %.c,$(B)/%,$(shell grep -l kill_stride $(UNIT) /dev/null))
check-kills: $(KILLED) tests/cli/maintenance.sh
	$(Q)EVERY=1 LIMIT=14400 $(EACH) 5 $^

# Gives each simulated command a short fault at every moment, where 'make check' takes a sample.
check-sweep: $(SWEPT)
	$(Q)SWEEP=all LIMIT=14400 $(EACH) "$$(nproc)" $^

# FULL=1: more cases of long loops, and every transport. Without it, tests take a sample of them.
check-san:
	$(Q)$(MAKE) SAN=1 FULL=1 LIMIT=2400 check

check-tsan:
	$(Q)$(MAKE) TSAN=1 FULL=1 LIMIT=2400 check-threaded

# Only compiles the programs of these two.
sanitized:
	$(Q)$(MAKE) SAN=1 build-san/hactl $(patsubst $(B)/%,build-san/%,$(UNIT_BIN) $(REPLAYS))
	$(Q)$(MAKE) TSAN=1 $(THREADED:$(B)/%=build-tsan/%)

# Runs some tests with threads, and some that read outside input, under valgrind.
GRINDED := run/test_run run/test_pool remote/test_run remote/test_files apply/test_bootstrap apply/test_half_joined ssh/test_exec
check-valgrind: $(GRINDED:%=$(B)/tests/unit/%)
	$(Q)for t in $^; do timeout 3600 valgrind -q --error-exitcode=9 --leak-check=full --show-leak-kinds=definite,indirect --trace-children=no $$t \
	>$$t.log 2>&1 || { cat $$t.log; exit 1; }; echo "  ok $$t"; done

# These targets ($(NEEDS_DEPS)) install dependencies first. They look for libraries only afterwards,
# by running make again.
deps:
	$(Q).ci/deps

demo:
	$(Q)[ "$$(id -u)" = 0 ] || { echo "demo: needs root; run 'sudo make demo'" >&2; exit 1; }
	$(Q).ci/deps demo
	$(Q)$(MAKE) -j"$$(nproc)" all
	$(Q)$(if $(KUBERNETES),LAB_KUBERNETES=$(abspath $(KUBERNETES))) DOWNLOAD=$(DOWNLOAD) FROM=$(abspath $(FROM)) tests/lab/demo

# STAGES: those of tests/lab/scenario-life.sh, or 'all'. ALSO: of 'lint sanitizers libssh2 package'.
test:
	$(Q)tests/suite $(if $(STAGES),--stages '$(STAGES)') $(ALSO)

check-all:
	$(Q)FULL=1 HANDSHAKES=1 tests/suite --stages all lint sanitizers libssh2 package rest

check-lab:
	$(Q).ci/deps check vm
	$(Q)$(MAKE) $(B)/hactl
	$(Q)HACTL=$(B)/hactl tests/lab/run

check-vm:
	$(Q).ci/deps vm
	$(Q)$(MAKE) -j"$$(nproc)" $(B)/hactl
	$(Q)HACTL=$(B)/hactl tests/lab/scenario-vm.sh

# Tests 200 nodes, a quarter of them faulty. Takes minutes on two cores.
check-scale: $(B)/hactl
	$(Q)HACTL=$(B)/hactl tests/scale/scale
	$(Q)HACTL=$(B)/hactl tests/scale/growth

bench:
	$(Q).ci/deps check lab
	$(Q)$(MAKE) $(B)/hactl
	$(Q)HACTL=$(B)/hactl tests/bench/migrate
	$(Q)LIB=$(abspath $(LIB)) tests/bench/fanout
	$(Q)LIB=$(abspath $(LIB)) tests/bench/ssh
	$(Q)HACTL=$(B)/hactl tests/bench/bootstrap
	$(Q)HACTL=$(B)/hactl tests/bench/hosted
	$(Q)HACTL=$(B)/hactl tests/bench/pods
	$(Q)HACTL=$(B)/hactl LIB=$(abspath $(LIB)) tests/bench/copy

# Takes 40 minutes on a quiet machine, needs helm, and writes its tables to docs/reference/times.md.
bench-commands:
	$(Q).ci/deps check lab
	$(Q)$(MAKE) $(B)/hactl
	$(Q)HACTL=$(B)/hactl tests/bench/commands --write docs/reference/times.md

# Takes half an hour on a quiet machine.
bench-upgrade:
	$(Q).ci/deps check lab
	$(Q)$(MAKE) $(B)/hactl
	$(Q)HACTL=$(B)/hactl tests/bench/upgrade

# Takes half an hour on a quiet machine, and writes its table to docs/measurements.md.
bench-failover:
	$(Q).ci/deps check lab
	$(Q)$(MAKE) $(B)/hactl
	$(Q)HACTL=$(B)/hactl tests/bench/failover --write docs/measurements.md

# Holds the times of the VIP's scenarios against their limits. Takes over an hour on a quiet machine.
bench-limits:
	$(Q).ci/deps check lab
	$(Q)$(MAKE) $(B)/hactl
	$(Q)HACTL=$(B)/hactl tests/bench/limits

CLANG_FORMAT ?= clang-format-22
FORMATTED = $(wildcard cmd/*.[ch] pkg/*/*/*.[ch])
format:
	$(Q)$(CLANG_FORMAT) -i $(FORMATTED)

check-format:
	$(Q)$(CLANG_FORMAT) --dry-run -Werror $(FORMATTED)

lint: check-format
	$(Q)tests/lint $(STD) -Itests/include $(INCLUDES) -DHACTL_VERSION='""' $(PKG_CFLAGS)

# Needs cppcheck. memleak: cppcheck does not know the cleanup attribute. The other suppressed warnings are wrong.
lint-all: export LINT_NODES := 225000
lint-all: lint
	$(Q)cppcheck -q --enable=warning,performance,portability --error-exitcode=1 $(INCLUDES) \
	-DHACTL_VERSION='""' --suppress=memleak --suppress=ctuuninitvar \
	--suppress=comparePointers:cmd/document.c --suppress=unknownMacro --suppress=missingIncludeSystem --suppress=autoVariables:pkg/transport/ssh/login.c \
	--suppress=returnDanglingLifetime:pkg/operations/drill/watch.c cmd pkg
	$(Q)printf '%s\n' $(SRC) $(CMD) | xargs -P 2 -n 8 sh -c 'clang-tidy-22 --quiet "$$@" -- $(STD) \
	$(INCLUDES) -DHACTL_VERSION="\"\"" $(PKG_CFLAGS)' lint

fuzz: $(FUZZ:tests/fuzz/%.c=build-fuzz/%)
build-fuzz/%: tests/fuzz/%.c $(SRC) $(B)/templates.c
	$(call say,FUZZ,$@)mkdir -p $(@D) && clang-22 $(STD) -g -O1 --embed-dir=. $(INCLUDES) -DHACTL_VERSION='"$(VERSION)"' -fsanitize=fuzzer,address,undefined \
	$(PKG_CFLAGS) -o $@ $^ $(PKG_LIBS)

ZSH_FUNCTIONS = $(PREFIX)/share/zsh/site-functions
# Each word is SOURCE:DESTINATION.
DATA = $(foreach page,$(PAGES),$(page):$(PREFIX)/share/man/man$(subst .,,$(suffix $(page)))/$(notdir $(page))) \
	$(B)/hactl.schema.json:$(PREFIX)/share/hactl/hactl.schema.json \
	templates/cli/completion.bash:$(PREFIX)/share/bash-completion/completions/hactl \
	templates/cli/completion.zsh:$(ZSH_FUNCTIONS)/_hactl \
	templates/cli/completion.fish:$(PREFIX)/share/fish/vendor_completions.d/hactl.fish
source = $(firstword $(subst :, ,$(1)))
destination = $(DESTDIR)$(patsubst $(call source,$(1)):%,%,$(1))
no_spaces = $(if $(word 2,x$(DESTDIR)$(PREFIX)$(ZSH_FUNCTIONS)x),$(error use a DESTDIR and PREFIX without spaces))

install: all
	$(no_spaces)install -D -m 755 $(B)/hactl $(DESTDIR)$(PREFIX)/bin/hactl
	$(Q)set -e; $(foreach file,$(DATA),install -D -m 644 $(call source,$(file)) $(call destination,$(file));)

uninstall:
	$(no_spaces)rm -f $(DESTDIR)$(PREFIX)/bin/hactl $(foreach file,$(DATA),$(call destination,$(file)))
	$(Q)rmdir $(DESTDIR)$(PREFIX)/share/hactl 2>/dev/null || :

AUTHORS := The hactl authors
MAIL := hactl@users.invalid

# Builds build/dist/hactl_VERSION_ARCH.deb for this release of Debian or Ubuntu.
deb: D := $(B)/deb
deb: all
	$(Q)rm -rf $(D) $(B)/debian && mkdir -p $(B)/debian $(B)/dist && touch $(B)/debian/control
	$(Q)$(MAKE) -s install DESTDIR=$(abspath $(D)) PREFIX=/usr >/dev/null
	$(Q)strip $(D)/usr/bin/hactl && mkdir -m 755 $(D)/DEBIAN
	$(Q)needs=$$(cd $(B) && dpkg-shlibdeps -O deb/usr/bin/hactl) && \
	packaging/deb $(D) $(VERSION) "$$(dpkg --print-architecture)" "$${needs#shlibs:Depends=}" $(B)/dist

# The same as an RPM, for this release of Fedora, RHEL or SUSE.
rpm: D := $(B)/rpm
rpm: all
	$(Q)rm -rf $(D) && mkdir -p $(D) $(B)/dist
	$(Q)$(MAKE) -s install DESTDIR=$(abspath $(D))/files PREFIX=/usr >/dev/null
	$(Q)cd $(D)/files/usr/share && mkdir -p doc/hactl licenses/hactl && \
	cp -r $(CURDIR)/docs/* $(CURDIR)/CHANGELOG.md doc/hactl && cp $(CURDIR)/LICENSE licenses/hactl && \
	strip ../bin/hactl && gzip -9n man/man*/*
	$(Q)printf '%s\n' 'Name: hactl' 'Version: $(VERSION)' 'Release: 1' 'License: Apache-2.0' 'Requires: openssh-clients' \
		'Group: System/Management' 'Packager: $(AUTHORS) <$(MAIL)>' \
		'Summary: Highly available Kubernetes clusters with keepalived and kubeadm' '%description' \
		'hactl turns Linux machines into a highly available Kubernetes cluster' 'over SSH, and keeps it one.' \
		'%install' 'cp -a $(abspath $(D))/files/. %{buildroot}' '%files' '/usr/bin/hactl' '/usr/share/hactl' \
		'/usr/share/[!dl]*/*/*hactl*' '%doc /usr/share/doc/hactl' '%license /usr/share/licenses/hactl' \
		'%changelog' "* $$(LC_ALL=C date -r CHANGELOG.md '+%a %b %d %Y') $(AUTHORS) <$(MAIL)> - $(VERSION)-1" \
		'- CHANGELOG.md lists the changes.' >$(D)/hactl.spec
	$(Q)rpmbuild -bb --quiet --define '__brp_compress %{nil}' --define '_topdir $(abspath $(D))' --define '_rpmdir $(abspath $(B))/dist' $(D)/hactl.spec

# The source of this version.
dist-source:
	$(Q)mkdir -p $(B)/dist
	$(Q)grep -qx '## $(VERSION)' CHANGELOG.md || { echo "CHANGELOG.md has no changes of $(VERSION)" >&2; exit 1; }
	git archive --prefix=hactl-$(VERSION)/ -o $(B)/dist/hactl-$(VERSION).tar.gz HEAD

# The files of a release: the source, and static programs in archives, packages and images.
dist:
	$(Q).ci/deps dist
	$(Q)$(MAKE) -s dist-source
	$(Q)packaging/dist $(VERSION)

# Needs root: uses these files, and builds them a second time. PARTS chooses among the checks.
check-dist:
	$(Q).ci/deps check-dist
	$(Q)$(MAKE) dist
	$(Q)tests/package/dist $(PARTS)

# Needs root: installs the package in a new Debian, and uses it there.
check-packages:
	$(Q).ci/deps deb debootstrap git lintian autopkgtest rpm rpmlint
	$(Q)$(MAKE) deb rpm dist-source
	$(Q)tests/package/check

clean:
	rm -rf build build-san build-tsan build-fuzz

.PHONY: all docs deb rpm dist dist-source check-dist uninstall check-packages check-scale deps demo test bench bench-commands bench-failover bench-limits bench-upgrade check check-all check-lab check-vm check-tsan check-valgrind check-source check-simulated check-threaded check-libssh2-1.11 check-kills check-sweep check-san sanitized fuzz format check-format lint lint-all install clean FORCE
.DELETE_ON_ERROR:
-include $(OBJ:.o=.d) $(CMD_OBJ:.o=.d) $(wildcard $(B)/tests/unit/*.d $(B)/tests/unit/*/*.d)
