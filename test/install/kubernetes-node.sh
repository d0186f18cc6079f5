#!/bin/bash
# One Kubernetes node with a real kubelet, containerd, runc, kube-proxy and CoreDNS. It pulls no image.
# Needs root on Debian 12, micromamba, and cgroup v1.
#
#   install          installs the programs that are missing
#   start [PID]      starts the node. It is stopped when the process PID ends
#   load ARCHIVE     imports an image
#   run COMMAND…     runs helm, kubectl or a client in the node's network
#   inside COMMAND…  runs a command as the node's root
#   stop             kills all its processes at once, and removes its cgroups
#   purge            also deletes its state and volumes
#
# The node has its own user, network, mount, process, host name, IPC and cgroup namespaces, and no route out. Its root is an
# unprivileged user of the machine, so it cannot change a machine-wide setting. It sees only new children of the caller's cgroups.
# The storage class "local" (the default) applies fsGroup, and "host" does not. All volumes start as root's, with mode 755.
set -euo pipefail
# The node's root must be able to read this directory, so it is not in the home directory.
export NODE_HOME=${NODE_HOME:-/tmp/qdfs-node}
STATE=$NODE_HOME/state SELF=$(realpath "$0") FIRST_ID=300000 MEMORY=${NODE_MEMORY:-3G}
export PATH=$NODE_HOME/tools/bin:/usr/sbin:/usr/bin:$PATH KUBECONFIG=$STATE/kubeconfig
IP=10.77.0.1 PODS=10.77.0.0/24 SERVICES=10.96.0.0/24 API=10.96.0.1

fail() { echo "kubernetes-node.sh: $*" >&2; exit 1; }
await() { for _ in {1..240}; do "$@" &>/dev/null && return; sleep 1; done; fail "gave up on: $*. See $STATE/logs"; }
hierarchies() { grep -v '^0:' /proc/self/cgroup; }
init_pid() {
  local pid
  pid=$(pgrep -P "$(<"$NODE_HOME/pid")") && grep -qx "$pid" "$(head -1 "$NODE_HOME/cgroups")/system/cgroup.procs" && echo "$pid"
}
run() { local pid; pid=$(init_pid) || fail "the node is not running"; HOME=$NODE_HOME/home nsenter -t "$pid" -n "$@"; }
inside() { local pid; pid=$(init_pid) || fail "the node is not running"; nsenter -t "$pid" -a "$@"; }
load() { inside ctr -n k8s.io images import - <"$1"; }

install_programs() {
  mkdir -p "$NODE_HOME/debian"
  local tool missing=()
  for tool in buildah curl ip:iproute2 iptables mmdebstrap openssl pgrep:procps runc; do
    command -v "${tool%:*}" || missing+=("${tool#*:}")
  done
  # Other tests may be installing something, and apt fails rather than waits.
  ((${#missing[@]} == 0)) || flock /var/lib/apt sh -c "apt-get update && apt-get install -y --no-install-recommends ${missing[*]}"
  [ ! -e "$NODE_HOME/pause.tar" ] || return 0
  [ -x "$NODE_HOME/tools/bin/kubelet" ] || micromamba create -y -p "$NODE_HOME/tools" -c conda-forge \
    kubernetes-{server,node,client}=1.34.3 kubernetes-helm=4.2.0 etcd=3.4.16 coredns=1.8.4
  # Only unpacked, because installing containerd would start its service.
  cd "$NODE_HOME/debian"
  flock /var/lib/apt apt-get update
  apt-get download containerd containernetworking-plugins catatonit
  for package in *.deb; do dpkg-deb --extract "$package" . && rm "$package"; done
  ln -sf "$PWD"/usr/bin/* "$NODE_HOME/tools/bin/"
  tar -chf layer.tar -C usr/bin catatonit
  cat >config.json <<END
{ "architecture": "amd64", "os": "linux", "config": { "Entrypoint": ["/catatonit", "-P"] },
  "rootfs": { "type": "layers", "diff_ids": ["sha256:$(sha256sum layer.tar | cut -c -64)"] } }
END
  echo '[{"Config":"config.json","RepoTags":["localhost/pause:1"],"Layers":["layer.tar"]}]' >manifest.json
  tar -cf ../pause.tar layer.tar config.json manifest.json
}

configure() {
  mkdir -p "$STATE"/{logs,cni,var-lib,var-log,volumes/{local,host}-{1..30}}
  cd "$STATE"
  openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=api -addext "subjectAltName=IP:$IP,IP:$API" \
    -keyout key -out cert 2>/dev/null
  local token
  token=$(openssl rand -hex 16)
  (umask 077 && echo "$token,admin,admin,system:masters" >tokens && cat >kubeconfig) <<END
apiVersion: v1
kind: Config
clusters: [{ name: own, cluster: { server: "https://$IP:6443", certificate-authority: $STATE/cert } }]
users: [{ name: own, user: { token: "$token" } }]
contexts: [{ name: own, context: { cluster: own, user: own } }]
current-context: own
END
  cat >containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
disable_apparmor = true
restrict_oom_score_adj = true
cni = { bin_dir = "$NODE_HOME/debian/usr/lib/cni", conf_dir = "$STATE/cni" }
END
  cat >cni/10.conflist <<END
{ "cniVersion": "0.4.0", "name": "pods", "plugins": [{ "type": "bridge", "bridge": "pods", "hairpinMode": true,
  "ipam": { "type": "host-local", "subnet": "$PODS", "gateway": "$IP", "routes": [{ "dst": "$SERVICES", "gw": "$IP" }] } }] }
END
  cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
featureGates: { KubeletInUserNamespace: true }
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
clusterDNS: ["$IP"]
clusterDomain: cluster.local
resolvConf: ""
oomScoreAdj: 0
failSwapOn: false
imageGCHighThresholdPercent: 100
evictionHard: { nodefs.available: 1Gi }
volumePluginDir: /var/lib/kubelet/flex
END
  # The times are kubeadm's. Other names do not exist.
  cat >Corefile <<END
.:53 {
  bind $IP
  kubernetes cluster.local in-addr.arpa ip6.arpa {
    kubeconfig $KUBECONFIG own
    ttl 30
  }
  cache 30
}
END
  for volume in volumes/*; do
    local name=${volume#*/} kind=local
    [[ $name == local-* ]] || kind=hostPath
    cat <<END
---
{ apiVersion: v1, kind: PersistentVolume, metadata: { name: $name }, spec: { storageClassName: ${name%-*},
  capacity: { storage: 100Gi }, accessModes: [ReadWriteOnce], $kind: { path: $STATE/$volume }, nodeAffinity: {
  required: { nodeSelectorTerms: [{ matchExpressions: [{ key: kubernetes.io/hostname, operator: Exists }] }] } } } }
END
  done >storage.yaml
  cat >>storage.yaml <<END
---
{ apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: kubernetes.io/no-provisioner,
  metadata: { name: local, annotations: { storageclass.kubernetes.io/is-default-class: "true" } } }
END
  chown -R $FIRST_ID:$FIRST_ID .
}

# As the machine's root, in a private mount namespace.
confine() {
  while read -r group; do echo $$ >"$group/cgroup.procs"; done <"$NODE_HOME/cgroups"
  umount -R /sys/fs/cgroup
  unshare -U sleep 600 &
  local holder=$!
  until [ "$(readlink /proc/$holder/ns/user)" != "$(readlink /proc/$$/ns/user)" ]; do sleep 0.1; done
  for map in uid_map gid_map; do echo "0 $FIRST_ID 65536" >/proc/$holder/$map; done
  exec 9</proc/$holder/ns/user
  kill $holder && wait $holder || true
  echo $$ >"$NODE_HOME/pid"
  exec env -i NODE_HOME="$NODE_HOME" nsenter --user=/proc/self/fd/9 \
    unshare -mnpuiCf --mount-proc --kill-child bash -c "$(<"$SELF")" kubernetes-node.sh boot
}

# As process 1 of the node.
boot() {
  exec 9<&-
  [[ $$ == 1 && ! -w /proc/sys/vm/overcommit_memory && ! -w /proc/sys/kernel/panic ]] || fail "the node is not confined"
  cd "$STATE"
  hostname node
  mount -t sysfs sysfs /sys
  mount -t tmpfs cgroups /sys/fs/cgroup
  while IFS=: read -r _ names _; do
    local top=/sys/fs/cgroup/${names#name=}
    mkdir "$top" && mount -t cgroup -o "${names/#name=/none,name=}" cgroup "$top"
    mkdir "$top/system" && echo 1 >"$top/system/cgroup.procs"
  done < <(hierarchies)
  mount -t tmpfs run /run
  mount --bind var-lib /var/lib
  mount --bind var-log /var/log
  mount --make-rshared /
  ip link set lo up
  ip link add pods address 02:00:00:00:00:01 type bridge
  ip link set pods up
  ip address add "$IP/${PODS#*/}" dev pods
  ip route add "$SERVICES" dev pods
  # These belong to the network namespace.
  echo 1 | tee /proc/sys/net/ipv4/ip_forward /proc/sys/net/bridge/bridge-nf-call-iptables

  serve() { "$@" &>>"logs/$1" & }
  serve containerd --config containerd.toml
  serve etcd --data-dir etcd
  serve kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $IP \
    --tls-cert-file cert --tls-private-key-file key --token-auth-file tokens --authorization-mode RBAC \
    --service-cluster-ip-range $SERVICES --kubelet-preferred-address-types InternalIP \
    --service-account-issuer https://kubernetes.default.svc.cluster.local \
    --service-account-key-file cert --service-account-signing-key-file key
  await ctr -n k8s.io images import "$NODE_HOME/pause.tar"
  await kubectl get --raw /readyz
  serve kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 --root-ca-file cert \
    --flex-volume-plugin-dir /var/lib/kubelet/flex
  # The scheduler can miss that a claim has been bound (issue 73216 of Kubernetes). By default, it looks again after 5 minutes.
  serve kube-scheduler --kubeconfig kubeconfig --leader-elect=false --secure-port 0 \
    --pod-max-in-unschedulable-pods-duration 10s
  serve kubelet --kubeconfig kubeconfig --config kubelet.yaml --node-ip $IP
  serve kube-proxy --kubeconfig kubeconfig --oom-score-adj 0 --conntrack-max-per-core 0 \
    --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
  serve coredns -conf Corefile
  wait
}

start() {
  [ ! -e "$NODE_HOME/cgroups" ] || fail "stop the node first"
  [ -d /sys/fs/cgroup/memory ] || fail "this script needs cgroup v1"
  [ -e "$STATE/storage.yaml" ] || configure
  while IFS=: read -r _ names own; do
    local group=/sys/fs/cgroup/${names#name=}${own%/}/qdfs-node-$$
    mkdir "$group" && echo "$group" >>"$NODE_HOME/cgroups"
    case $names in
    memory) echo "$MEMORY" >"$group/memory.limit_in_bytes" ;;
    # On a busy machine, all the node's servers together would otherwise get the CPU time of one process.
    cpu | cpu,*) echo $((10 * 1024)) >"$group/cpu.shares" ;;
    cpuset)
      for file in cpuset.{cpus,mems}; do cat "$group/../$file" >"$group/$file"; done
      echo 1 >"$group/cgroup.clone_children"
      ;;
    esac
    chown $FIRST_ID "$group" "$group"/{cgroup.procs,tasks}
  done < <(hierarchies)
  setsid unshare -m bash "$SELF" confine </dev/null &>"$STATE/logs/node" &
  if (($# > 0)); then setsid bash "$SELF" stop_after "$1" $! </dev/null &>/dev/null & fi
  await init_pid
  await run kubectl wait node/node --for=condition=Ready
  run kubectl apply -f "$STATE/storage.yaml" >/dev/null
}

stop() {
  [ -e "$NODE_HOME/cgroups" ] || return 0
  local pid
  if pid=$(init_pid); then kill -KILL "$pid"; fi
  while read -r group; do [ ! -d "$group" ] || await find "$group" -depth -type d -delete; done <"$NODE_HOME/cgroups"
  rm -f "$NODE_HOME"/{cgroups,pid}
}

# stop_after OWNER NODE: both are process IDs. An interrupted test thus leaves no node running.
stop_after() {
  while kill -0 "$2"; do
    kill -0 "$1" || stop
    sleep 1
  done
}

if [ "${1-}" != boot ]; then
  /bin/mkdir -p "$NODE_HOME"
  [[ -O $NODE_HOME && ! -L $NODE_HOME ]] || fail "$NODE_HOME is not your own directory. Set NODE_HOME to another one"
fi
case ${1-} in
install) install_programs ;;
start | stop | stop_after | load | run | inside | confine | boot) "$@" ;;
purge) stop && rm -rf "$STATE" ;;
*) sed -n '2,/^set/s/^# \?//p' "$SELF"; exit 2 ;;
esac
