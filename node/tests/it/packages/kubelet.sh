#!/usr/bin/env bash
# kubelet.sh DIST [GUEST]: runs the Helm chart with a release's image on Kubernetes, in the emulated machine of
# `machine.sh`, which is kept in GUEST (target/guest-kubelet). `guest_cluster.sh` starts Kubernetes, and
# `guest_chart.py` has the steps.
set -euo pipefail
dist=$(realpath "${1:?usage: kubelet.sh DIST [GUEST]}")
# shellcheck source-path=SCRIPTDIR
. "$(dirname "$0")/machine.sh"
checkout=$(realpath "$here/../../../..")
guest=$(realpath -m "${2:-$checkout/target/guest-kubelet}")

if [ ! -f "$guest/disk" ]; then
    command -v micromamba > /dev/null || { echo "micromamba is missing: Kubernetes is from conda-forge"; exit 2; }
    micromamba create --quiet --yes --override-channels --channel conda-forge --prefix "$scratch/conda" \
        kubernetes-server==1.34.3 kubernetes-client==1.34.3 kubernetes-helm==4.2.0 coredns==1.8.4
    build_guest "$guest" guest_chart.py \
        etcd-server,containerd,containernetworking-plugins,catatonit,iproute2,iptables,e2fsprogs \
        --customize-hook="sync-in $scratch/conda/bin /usr/local/bin"
fi
# With -icount, the guest's clock counts instructions. Otherwise a busy host makes elections and probes time out.
run_guest "$guest" '-icount shift=0 -smp 1 -m 6G' \
    "$dist"/only1mcp_*.deb "$dist"/only1mcp-*.oci.tar "$checkout"/deploy/{helm,kubernetes}
