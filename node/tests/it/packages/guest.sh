#!/usr/bin/env bash
# guest.sh DIST [GUEST]: runs a release's Debian package under systemd and its image under Podman, in an emulated machine
# without a network interface. `guest_check.py` has the steps.
#
# The first run builds the machine from this system's Debian release and keeps it in GUEST (target/guest). That needs
# root. No run changes it.
set -euo pipefail
here=$(realpath "$(dirname "$0")")
dist=$(realpath "${1:?usage: guest.sh DIST [GUEST]}")
guest=$(realpath -m "${2:-$here/../../../../target/guest}")
for tool in mmdebstrap mkfs.ext4 qemu-system-x86_64; do
    command -v $tool > /dev/null || { echo "$tool is missing: apt install mmdebstrap e2fsprogs qemu-system-x86"; exit 2; }
done
scratch=$(mktemp -d)
chmod 755 "$scratch"
trap 'rm -rf --one-file-system "$scratch"' EXIT

build_guest() {
    local root=$scratch/root
    unshare --mount mmdebstrap --variant=apt --dpkgopt=force-unsafe-io \
        --include=linux-image-cloud-amd64,systemd-sysv,udev,dbus,passwd,ca-certificates,podman,crun,python3,zstd \
        "$(. /etc/os-release && echo "$VERSION_CODENAME")" "$root"
    echo guest > "$root/etc/hostname"
    echo '127.0.0.1 localhost guest' > "$root/etc/hosts"
    : > "$root/etc/resolv.conf"
    cat > "$root/etc/systemd/system/release-check.service" <<END
[Unit]
After=multi-user.target
SuccessAction=poweroff-force
FailureAction=poweroff-force

[Service]
ExecStartPre=mount -o ro /dev/vdb /mnt
ExecStart=python3 -u /mnt/guest_check.py
StandardOutput=tty
TTYPath=/dev/ttyS1
END
    mkdir -p "$guest"
    cp "$root"/boot/vmlinuz-* "$guest/kernel"
    cp "$root"/boot/initrd.img-* "$guest/initrd"
    mkfs.ext4 -q -d "$root" "$scratch/disk" 16G
    mv "$scratch/disk" "$guest/disk"
}
[ -f "$guest/disk" ] || build_guest

mkdir "$scratch/release"
cp "$dist"/only1mcp_*.deb "$dist"/only1mcp-*.oci.tar "$here"/guest_*.py "$scratch/release"
mkfs.ext4 -q -d "$scratch/release" "$scratch/release.disk" 4G > /dev/null
echo "booting; the console's output is in $guest/console.log"
timeout --foreground 1h qemu-system-x86_64 -nodefaults -no-reboot -display none -nic none -snapshot \
    -accel tcg -smp 2 -m 4G -device virtio-rng-pci \
    -drive "file=$guest/disk,format=raw,if=virtio" -drive "file=$scratch/release.disk,format=raw,if=virtio" \
    -kernel "$guest/kernel" -initrd "$guest/initrd" \
    -append 'root=/dev/vda rw console=ttyS0 panic=-1 systemd.wants=release-check.service' \
    -serial "file:$guest/console.log" -serial stdio < /dev/null | tee "$scratch/log"
grep -q '^the release check passed' "$scratch/log"
