#!/usr/bin/env bash
# This is the first process of the cluster's namespaces. It runs the control plane, DNS and a registry at 10.99.0.1, and
# starts the nodes. The network has no link to the machine's, so nothing in it can reach anything outside.
set -euo pipefail
[ $$ = 1 ] || { echo "Only start.sh may run this script." >&2; exit 1; }
here=$(dirname "$0")
export ADDRESS=10.99.0.1 KUBECONFIG=$PWD/kubeconfig

# Moves the calling shell into a new cgroup of that name, in every hierarchy.
enter_cgroup() {
  for cgroup in $CGROUPS; do
    mkdir "$cgroup/$1"
    echo "$BASHPID" >"$cgroup/$1/cgroup.procs"
  done
}
start() { "$@" &>"logs/$1.log" & }
enter_cgroup control-plane

# Without a hardware address of its own, the bridge would take that of a node, and change it as nodes are added.
ip -batch - <<END
link set lo up
link add nodes address 02:00:00:00:00:01 up type bridge
address add $ADDRESS/24 dev nodes
END
echo 1 >/proc/sys/net/ipv4/ip_forward

# All components share one certificate and the administrator's token.
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=kubernetes -addext "subjectAltName=IP:$ADDRESS" \
  -keyout key.pem -out certificate.pem
token=$(openssl rand -hex 16)
echo "$token,admin,admin,system:masters" >tokens.csv
kubectl config set-cluster test --server "https://$ADDRESS:6443" --certificate-authority "$PWD/certificate.pem"
kubectl config set-credentials admin --token "$token"
kubectl config set-context test --cluster test --user admin
kubectl config use-context test

cat >registry.yaml <<END
version: 0.1
http: { addr: "$ADDRESS:5000" }
storage: { filesystem: { rootdirectory: "$PWD/registry" } }
END
# The target of the manual's examples has this machine's place in the cluster's network.
cat >Corefile <<END
. {
  bind $ADDRESS
  kubernetes cluster.local {
    kubeconfig $KUBECONFIG
  }
  hosts /dev/null example.com {
    $ADDRESS shop.example.com
  }
}
END

start docker-registry serve registry.yaml
start etcd --data-dir etcd --unsafe-no-fsync
start kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $ADDRESS \
  --service-cluster-ip-range 10.96.0.0/16 --kubelet-preferred-address-types InternalIP \
  --tls-cert-file certificate.pem --tls-private-key-file key.pem --token-auth-file tokens.csv --authorization-mode RBAC \
  --service-account-issuer https://kubernetes.default.svc --service-account-key-file key.pem \
  --service-account-signing-key-file key.pem
until kubectl get --raw /readyz &>/dev/null; do
  kill -0 $!
  sleep 0.2
done
controller=(--kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0)
start kube-controller-manager "${controller[@]}" --root-ca-file certificate.pem \
  --service-account-private-key-file key.pem --flex-volume-plugin-dir "$PWD/volume-plugins"
start kube-scheduler "${controller[@]}"
start coredns -conf Corefile

# Node N has the address 10.99.0.(10 + N), and its pods are in 10.244.N.0/24.
for n in $(seq "$1"); do
  (
    enter_cgroup "node$n"
    exec unshare --net --mount --uts --ipc --cgroup --pid --mount-proc --fork "$here/node.sh" "$n"
  ) &>"logs/node$n.log" &
  while [ "/proc/$!/ns/net" -ef /proc/self/ns/net ]; do sleep 0.05; done
  ip link add "node$n" up master nodes type veth peer name eth0 netns $!
  ip route add "10.244.$n.0/24" via "10.99.0.$((10 + n))"
done
wait
