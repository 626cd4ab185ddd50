#!/usr/bin/env bash
# guest.sh DIST [GUEST]: runs a release's Debian package under systemd and its image under Podman, in the emulated
# machine of `machine.sh`, which is kept in GUEST (target/guest). `guest_check.py` has the steps.
set -euo pipefail
dist=$(realpath "${1:?usage: guest.sh DIST [GUEST]}")
# shellcheck source-path=SCRIPTDIR
. "$(dirname "$0")/machine.sh"
guest=$(realpath -m "${2:-$here/../../../../target/guest}")

[ -f "$guest/disk" ] || build_guest "$guest" guest_check.py podman,crun
run_guest "$guest" '-smp 2 -m 4G' "$dist"/only1mcp_*.deb "$dist"/only1mcp-*.oci.tar
