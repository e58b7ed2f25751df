#!/usr/bin/env bash
# Usage: start.sh FOLDER NODES
# Runs a cluster until its standard input ends, which also happens when the caller is killed. It prints the id of a
# process in the cluster's namespaces. At the end it removes the cluster's cgroups and FOLDER, which must exist.
set -euo pipefail
here=$(dirname "$(readlink -f "$0")")
cd "$1"

# The cluster's cgroups lie below the caller's, so the caller's limits hold for it too.
cgroups=()
finish() {
  set +e
  # All processes, mounts, links and firewall rules of the cluster end with its first process.
  { kill -KILL %1 && wait; } 2>/dev/null
  for cgroup in "${cgroups[@]}"; do
    # A cgroup is busy until the kernel has ended its last process.
    for _ in {1..600}; do
      find "$cgroup" -depth -type d -delete 2>/dev/null && break
      sleep 0.1
    done
    [ ! -e "$cgroup" ] || { echo "start.sh: $cgroup could not be removed." >&2; exit 1; }
  done
  rm -rf --one-file-system "$1"
}
trap 'finish "$1"' EXIT

while IFS=: read -r _ controllers path; do
  [ -n "$controllers" ] || continue
  parent=/sys/fs/cgroup/${controllers#name=}${path%/}
  cgroup=$parent/loadswarm-cluster-$$
  mkdir "$cgroup"
  cgroups+=("$cgroup")
  # A cpuset accepts no process until it has cores and memory. Its children inherit them.
  if [ -e "$cgroup/cpuset.cpus" ]; then
    for file in cpuset.cpus cpuset.mems; do cat "$parent/$file" >"$cgroup/$file"; done
    echo 1 >"$cgroup/cgroup.clone_children"
  fi
  # With the default weight, the whole cluster would get as much of a busy machine as one process.
  [ ! -e "$cgroup/cpu.shares" ] || echo 8192 >"$cgroup/cpu.shares"
done </proc/self/cgroup

mkdir logs
CGROUPS="${cgroups[*]}" setpriv --pdeathsig KILL unshare --net --mount --pid --mount-proc --kill-child \
  "$here/control-plane.sh" "$2" </dev/null &>logs/control-plane.log &
echo $!
cat >/dev/null
