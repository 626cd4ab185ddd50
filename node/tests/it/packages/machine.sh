# shellcheck shell=bash
# The emulated machine of `guest.sh` and `kubelet.sh`, which source this file. It has no network interface.
#
# The first run builds the machine from this system's Debian release and keeps it in a directory. That needs root. No
# run changes it.
here=$(realpath "$(dirname "${BASH_SOURCE[0]}")")
for tool in mmdebstrap mkfs.ext4 qemu-system-x86_64; do
    command -v $tool > /dev/null || { echo "$tool is missing: apt install mmdebstrap e2fsprogs qemu-system-x86"; exit 2; }
done
scratch=$(mktemp -d)
chmod 755 "$scratch"
trap 'rm -rf --one-file-system "$scratch"' EXIT

# build_guest GUEST SCRIPT PACKAGES [OPTION...]: builds a machine that runs SCRIPT and powers off. The options are
# for mmdebstrap.
build_guest() {
    local guest=$1 script=$2 packages=$3 root=$scratch/root
    # shellcheck source=/dev/null
    unshare --mount mmdebstrap --variant=apt --dpkgopt=force-unsafe-io "${@:4}" \
        --include="linux-image-cloud-amd64,systemd-sysv,udev,dbus,passwd,ca-certificates,python3,zstd,$packages" \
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
ExecStart=python3 -u /mnt/$script
StandardOutput=tty
TTYPath=/dev/ttyS1
END
    mkdir -p "$guest"
    cp "$root"/boot/vmlinuz-* "$guest/kernel"
    cp "$root"/boot/initrd.img-* "$guest/initrd"
    mkfs.ext4 -q -d "$root" "$scratch/disk" 16G
    mv "$scratch/disk" "$guest/disk"
}

# run_guest GUEST HARDWARE FILE...: boots the machine with the files and `guest_*` in /mnt, and fails unless its script
# passes. HARDWARE has QEMU's options for CPUs and memory.
run_guest() {
    local guest=$1 hardware
    read -ra hardware <<< "$2"
    mkdir "$scratch/release"
    cp -r "${@:3}" "$here"/guest_* "$scratch/release"
    mkfs.ext4 -q -d "$scratch/release" "$scratch/release.disk" 4G > /dev/null
    echo "booting; the console's output is in $guest/console.log"
    timeout --foreground 1h qemu-system-x86_64 -nodefaults -no-reboot -display none -nic none -snapshot \
        -accel tcg "${hardware[@]}" -device virtio-rng-pci \
        -drive "file=$guest/disk,format=raw,if=virtio" -drive "file=$scratch/release.disk,format=raw,if=virtio" \
        -kernel "$guest/kernel" -initrd "$guest/initrd" \
        -append 'root=/dev/vda rw console=ttyS0 panic=-1 systemd.wants=release-check.service' \
        -serial "file:$guest/console.log" -serial stdio < /dev/null | tee "$scratch/log"
    grep -q '^the release check passed' "$scratch/log"
}
