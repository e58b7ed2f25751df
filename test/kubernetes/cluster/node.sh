#!/usr/bin/env bash
# This is the first process of a node's namespaces. It runs containerd, the kubelet, kube-proxy and kube-router's firewall.
set -euo pipefail
[ $$ = 1 ] || { echo "Only control-plane.sh may run this script." >&2; exit 1; }
name=node$1 address=10.99.0.$((10 + $1)) logs=$PWD/logs
mkdir "$name"
cd "$name"
hostname "$name"
start() { "$@" &>"$logs/$name-$1.log" & }

# The programs write to fixed paths, which must be the node's own.
mkdir lib log cni
mount --bind lib /var/lib
mount --bind log /var/log
mount -t tmpfs tmpfs /run

# A new mount of a cgroup hierarchy has the node's cgroup as its root, so the kubelet cannot reach any other.
umount --recursive /sys
mount -t sysfs -o ro sysfs /sys
mount -t tmpfs tmpfs /sys/fs/cgroup
while IFS=: read -r _ controllers _; do
  [ -n "$controllers" ] || continue
  mount --mkdir -t cgroup -o "${controllers/#name=/none,name=}" cgroup "/sys/fs/cgroup/${controllers#name=}"
done </proc/self/cgroup

# Only the settings of the network belong to the node, and all others become read-only. The kubelet does not start
# unless it can write six of those, so ordinary files cover them.
mount --bind /proc/sys/net /proc/sys/net
mount --rbind /proc/sys /proc/sys
mount -o remount,bind,ro /proc/sys
for setting in kernel/panic{,_on_oops} kernel/keys/root_max{bytes,keys} vm/{overcommit_memory,panic_on_oom}; do
  echo 0 >"${setting//\//.}"
  mount --bind "${setting//\//.}" "/proc/sys/$setting"
done
# Pods need shared mounts. These were private until now, so they are not shared with the machine's.
mount --make-rshared /

until [ -e /sys/class/net/eth0 ]; do sleep 0.05; done
ip -batch - <<END
link set lo up
link set eth0 up
address add $address/24 dev eth0
route add default via $ADDRESS
END
echo 1 >/proc/sys/net/ipv4/ip_forward

cat >cni/pods.conflist <<END
{
  "cniVersion": "1.0.0",
  "name": "pods",
  "plugins": [
    { "type": "bridge", "isDefaultGateway": true, "ipam": { "type": "host-local", "subnet": "10.244.$1.0/24" } },
    { "type": "portmap", "capabilities": { "portMappings": true } }
  ]
}
END
# Where root lacks CAP_SYS_RESOURCE, no process can lower its OOM score or raise its limit of open files.
cat >containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
cni = { bin_dir = "/usr/lib/cni", conf_dir = "$PWD/cni" }
registry.mirrors."$ADDRESS:5000".endpoint = ["http://$ADDRESS:5000"]
sandbox_image = "$ADDRESS:5000/pause:latest"
disable_apparmor = true
restrict_oom_score_adj = true
END
cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
clusterDomain: cluster.local
clusterDNS: [$ADDRESS]
resolvConf: ""
oomScoreAdj: 0
maxOpenFiles: $(ulimit -Hn)
volumePluginDir: /var/lib/kubelet/volume-plugins
# The machine's swap and a full disk are no reason to refuse or evict pods.
failSwapOn: false
evictionHard: { memory.available: 100Mi }
imageGCHighThresholdPercent: 100
END

start containerd --config containerd.toml
until [ -S /run/containerd/containerd.sock ]; do sleep 0.05; done
start kubelet --config kubelet.yaml --kubeconfig "$KUBECONFIG" --node-ip "$address"
# The size of the conntrack table is a setting of the machine, and with 0 kube-proxy leaves it alone.
start kube-proxy --kubeconfig "$KUBECONFIG" --cluster-cidr 10.244.0.0/16 --conntrack-max-per-core 0 --oom-score-adj 0
# This enforces NetworkPolicies, also between the pods of one bridge.
echo 1 >/proc/sys/net/bridge/bridge-nf-call-iptables
if [ -n "${NIGHTLY:-}" ]; then
  until kubectl get node "$name" &>/dev/null; do sleep 0.5; done
  start kube-router --kubeconfig "$KUBECONFIG" --hostname-override "$name" --service-cluster-ip-range 10.96.0.0/16 \
    --run-firewall --run-router=false --run-service-proxy=false
fi
wait
