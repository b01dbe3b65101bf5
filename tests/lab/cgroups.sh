# shellcheck shell=bash
# A cgroup for each node, on machines with cgroup v1 or v2; sourced by ./lab. nspawn's cgroup namespace makes it the
# node's root. Otherwise all nodes would share /kubepods, and a kubelet removes pods that it does not know.

CGROUPS=/sys/fs/cgroup

is_v2() { [ -e $CGROUPS/cgroup.controllers ]; }

# cgroup NODE CONTROLLER: its directory.
cgroup() { if is_v2; then echo "$CGROUPS/$GROUP$1"; else echo "$CGROUPS/$2/$GROUP$1"; fi; }

# The directory of each hierarchy.
hierarchies() { if is_v2; then echo $CGROUPS; else find $CGROUPS -mindepth 1 -maxdepth 1 -type d; fi; }

# delegate DIR: the cgroups below DIR get the controllers that a kubelet needs. DIR must have no processes.
delegate() { echo +cpu +cpuset +io +memory +pids >"$1/cgroup.subtree_control"; }

check_cgroups() {
  if is_v2; then
    delegate $CGROUPS || die "cannot enable the controllers in $CGROUPS; run the laboratory on a machine, not in a container"
  else
    [ -d $CGROUPS/pids ] || die "needs cgroup v2, or the controllers of cgroup v1, in $CGROUPS"
  fi
}

# Real machines have their own processors. Here, a busy worker or operator must not take those of the API servers.
favor() {   # favor NODE
  if is_v2; then echo 400 >"$(cgroup "$1" cpu)/cpu.weight"; else echo 4096 >"$(cgroup "$1" cpu)/cpu.shares"; fi
}

enter_v1() {   # enter_v1 NODE
  local top g
  for top in $(hierarchies); do
    g=$top/$GROUP$1
    mkdir -p "$g"
    if [ -e "$top/cpuset.cpus" ]; then
      cat "$top/cpuset.cpus" >"$g/cpuset.cpus"
      cat "$top/cpuset.mems" >"$g/cpuset.mems"
      echo 1 >"$g/cgroup.clone_children"
    fi
    echo "$BASHPID" >"$g/cgroup.procs"
  done
}

# With v2, a cgroup has either processes or controllers for those below it, so each part of a node needs a new leaf.
enter_v2() {   # enter_v2 NODE PART
  local g=$CGROUPS/$GROUP$1
  remove_cgroup "$g/$2"
  mkdir -p "$g/$2"
  delegate "$g"
  echo "$BASHPID" >"$g/$2/cgroup.procs"
}

# enter_cgroups NODE PART: moves this shell there.
enter_cgroups() {
  if is_v2; then enter_v2 "$1" "$2"; else enter_v1 "$1"; fi
  [[ $1 != m* ]] || favor "$1"
}

processes() { find "$(cgroup "$1" pids)" -name cgroup.procs -exec cat {} + 2>/dev/null || true; }   # processes NODE

slow() {   # slow NODE PERCENT
  local quota=$(($2 * 1000))    # of 100 ms
  if is_v2; then
    echo "${quota/#0/max}" >"$(cgroup "$1" cpu)/cpu.max"
  else
    echo "${quota/#0/-1}" >"$(cgroup "$1" cpu)/cpu.cfs_quota_us"
  fi
}

# remove_cgroup DIR: waits for processes that are ending. A node's init first flushes its disk, and nspawn cannot start in what is left.
remove_cgroup() {
  local until=$((SECONDS + 120))
  while [ -d "$1" ]; do
    [ $SECONDS -lt $until ] || die "processes in $1 do not end"
    find "$1" -depth -type d -exec rmdir {} + 2>/dev/null || sleep 0.1
  done
}

remove_cgroups() { local top; for top in $(hierarchies); do remove_cgroup "$top/$GROUP$1"; done; }   # remove_cgroups NODE

nodes_with_cgroups() { hierarchies | xargs -I {} find {} -maxdepth 1 -name "$GROUP*" -printf '%f\n' | sed "s/^$GROUP//"; }
