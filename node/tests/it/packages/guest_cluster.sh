#!/usr/bin/env bash
# Starts a one-machine Kubernetes inside the guest of `kubelet.sh`. No registry is reachable, so the control plane,
# kube-proxy and CoreDNS are systemd services instead of pods. Nothing enforces NetworkPolicies.
set -euo pipefail
[[ $(ls /sys/class/net) = lo && $0 = /mnt/guest_cluster.sh ]] || { echo "run kubelet.sh instead"; exit 2; }
address=10.0.0.1 pods=10.244.0.0/24 services=10.96.0.0/12
etc=/etc/kubernetes pki=/etc/kubernetes/pki
cd "$(mktemp -d)"

start() {
    systemd-run --quiet --unit "$1" --property Restart=on-failure --property RestartSec=5 "$@"
}

set_up_network() {
    modprobe --all dummy br_netfilter
    echo 1 > /proc/sys/net/ipv4/ip_forward
    ip link add machine up type dummy
    ip address add $address/24 dev machine
    ip route add default dev machine
    printf 'nameserver %s\nsearch cluster.local\noptions ndots:5\n' $address > /etc/resolv.conf
    mkdir -p /etc/cni/net.d
    cat > /etc/cni/net.d/pods.conflist <<END
{ "cniVersion": "1.0.0", "name": "pods", "plugins": [{ "type": "bridge", "isDefaultGateway": true, "hairpinMode": true,
  "ipam": { "type": "host-local", "subnet": "$pods" } }] }
END
}

start_control_plane() {
    for phase in certs kubeconfig; do
        kubeadm init phase $phase all --apiserver-advertise-address $address \
            --kubernetes-version "$(kubeadm version --output short)"
    done
    install -D $etc/super-admin.conf "$HOME/.kube/config"
    start kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $address \
        --service-cluster-ip-range $services --authorization-mode Node,RBAC --client-ca-file $pki/ca.crt \
        --tls-cert-file $pki/apiserver.crt --tls-private-key-file $pki/apiserver.key \
        --kubelet-client-certificate $pki/apiserver-kubelet-client.crt \
        --kubelet-client-key $pki/apiserver-kubelet-client.key --service-account-issuer https://kubernetes.default.svc \
        --service-account-key-file $pki/sa.pub --service-account-signing-key-file $pki/sa.key
    timeout 10m sh -c 'until kubectl get --raw /readyz > /dev/null 2>&1; do sleep 5; done'
    start kube-controller-manager --kubeconfig $etc/controller-manager.conf --leader-elect=false \
        --use-service-account-credentials --root-ca-file $pki/ca.crt
    start kube-scheduler --kubeconfig $etc/scheduler.conf --leader-elect=false
    start kube-proxy --kubeconfig $etc/super-admin.conf --cluster-cidr $pods
    # With the 30-second cache of kubeadm's CoreDNS, so peers learn a new pod's address late.
    cat > $etc/Corefile <<END
. {
    bind $address
    kubernetes cluster.local {
        kubeconfig $etc/super-admin.conf
        ttl 30
    }
    cache 30
}
END
    start coredns -conf $etc/Corefile
}

# Every pod needs a container that only holds its namespaces. Debian's catatonit can do that.
import_pause_image() {
    tar --create --file layer.tar --directory /usr/bin --dereference catatonit
    cat > config.json <<END
{ "architecture": "amd64", "os": "linux", "config": { "Entrypoint": ["/catatonit", "-P"] },
  "rootfs": { "type": "layers", "diff_ids": ["sha256:$(sha256sum layer.tar | cut -d' ' -f1)"] } }
END
    echo '[{ "Config": "config.json", "RepoTags": ["localhost/pause:1"], "Layers": ["layer.tar"] }]' > manifest.json
    tar --create manifest.json config.json layer.tar | ctr --namespace k8s.io images import -
}

start_kubelet() {
    cat > /etc/containerd/config.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
cni.bin_dir = "/usr/lib/cni"
containerd.runtimes.runc = { runtime_type = "io.containerd.runc.v2", options = { SystemdCgroup = true } }
END
    systemctl restart containerd
    import_pause_image
    cat > $etc/kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: { x509: { clientCAFile: $pki/ca.crt } }
authorization: { mode: AlwaysAllow }
cgroupDriver: systemd
clusterDNS: [$address]
clusterDomain: cluster.local
resolvConf: ''
END
    start kubelet --config $etc/kubelet.yaml --kubeconfig $etc/kubelet.conf --node-ip $address
    kubectl wait node/guest --for create --timeout 10m
    kubectl wait node/guest --for condition=Ready --timeout 10m
}

# Block devices, which the kubelet formats, mounts and gives to the pod's group, as it does a cloud's disks.
create_volumes() {
    # Two for each pod of two installations, and for one pod that loses its disks.
    for number in $(seq 14); do
        truncate --size 4G "disk-$number"
        cat <<END
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: disk-$number }
spec:
  capacity: { storage: 4Gi }
  accessModes: [ReadWriteOnce]
  local: { path: $(losetup --find --show "disk-$number"), fsType: ext4 }
  nodeAffinity:
    required: { nodeSelectorTerms: [{ matchExpressions: [{ key: kubernetes.io/hostname, operator: Exists }] }] }
END
    done | kubectl create --filename -
}

set_up_network
start_control_plane
start_kubelet
create_volumes
