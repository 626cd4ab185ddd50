#!/usr/bin/env bash
# try.sh DIST: installs the tarball, the Debian package and the image of a release. Each runs `dev` and a cluster of
# three up to a first call. Prints sizes and times.
#
# Needs root, curl, ip and the peers. It works in namespaces of its own and on an overlay of the root, so this machine
# keeps no file, user or process of it.
set -euo pipefail
if [ $$ != 1 ]; then
    scratch=$(mktemp -d)
    trap 'rmdir "$scratch"' EXIT
    unshare --mount --net --pid --fork --kill-child --mount-proc bash "$0" "$(realpath "${1:?the directory of a release}")" "$scratch"
    exit
fi
dist=$1 scratch=$2
umoci=$(realpath "${ONLY1MCP_PEERS:-$(dirname "$0")/../../../../.peers}/bin/umoci")
mount -t tmpfs -o mode=755 none "$scratch"
ip link set lo up
trap '[ $? = 0 ] || tail -n 20 ./*.log' EXIT

patiently() {
    for _ in $(seq 900); do
        "$@" > /dev/null 2>&1 && return
        sleep 0.1
    done
    "$@"
}
since() { echo "$(( ($(date +%s%N) - $1) / 1000000 )) ms"; }
# The program, as `run` starts it, in the working directory. That is this script's too.
o() { "${run[@]}" "$@"; }
start() { "${run[@]}" "${@:2}" > "$1.log" 2>&1 & }
stop() {
    for pid in $(jobs -p); do
        kill "$pid"
        wait "$pid"
    done
}
is_ready() { curl --noproxy '*' -fsS "http://127.0.0.1:$1/health/ready"; }

# call PORT KEY: calls a tool, and wants its answer with a receipt.
call() {
    local post=(curl --noproxy '*' -fsS "http://127.0.0.1:$1/mcp" -H "Authorization: Bearer $2" -H 'Content-Type: application/json'
        -H 'Accept: application/json, text/event-stream' -H 'MCP-Protocol-Version: 2025-11-25') session answer
    session=$("${post[@]}" -i -d '{"jsonrpc":"2.0","id":1,"method":"initialize","params":{"protocolVersion":"2025-11-25",
        "capabilities":{},"clientInfo":{"name":"try","version":"1"}}}' | grep -i '^mcp-session-id' | tr -d '\r')
    "${post[@]}" -H "$session" -d '{"jsonrpc":"2.0","method":"notifications/initialized"}'
    answer=$("${post[@]}" -H "$session" -d '{"jsonrpc":"2.0","id":2,"method":"tools/call",
        "params":{"name":"notes__echo","arguments":{"text":"packed"}}}')
    [[ $answer == *packed*audit* || $answer == *audit*packed* ]] || { echo "no sealed answer: $answer"; return 1; }
}

# first_call PORT CA KEY_FILE: the steps of the first page, against the node whose ports begin at PORT.
first_call() {
    local ctl=(ctl --endpoint "https://127.0.0.1:$(($1 + 2))" --ca "$2" --key-file "$3")
    start demo demo
    patiently grep -q 9440 demo.log
    {
        o "${ctl[@]}" tenant create first
        o "${ctl[@]}" upstream add notes --tenant first --url http://127.0.0.1:9440/mcp
        o "${ctl[@]}" principal create ann --tenant first
        o "${ctl[@]}" role put notes-user --tenant first --permission 'ToolExecute(notes__*)'
        o "${ctl[@]}" grant create --tenant first --principal ann --role notes-user
    } > ctl.log 2>&1
    call "$1" "$(o "${ctl[@]}" key create --tenant first --principal ann --wait 2>> ctl.log)"
}

# both NAME BEGAN: a cluster of three that forms by itself, and `dev`.
both() {
    o pki secret > join.secret
    for n in 1 2 3; do
        o keys init --file $n.keys 2> keys.log > /dev/null
        cat > $n.yaml <<END
name: node-$n
data_dir: data-$n
peer:  { listen: '127.0.0.1:74${n}1' }
admin: { listen: '127.0.0.1:74${n}2' }
http:  { listen: '127.0.0.1:74${n}0' }
keys:  { file: $n.keys }
disk_low_bytes: 4194304
cluster:
  peers: ['127.0.0.1:7411', '127.0.0.1:7421', '127.0.0.1:7431']
  secret_file: join.secret
  certificate_dir: pki-$n
  administrator_key_file: root.key
END
        start node-$n serve --config $n.yaml
    done
    for n in 1 2 3; do patiently is_ready 74${n}0; done
    first_call 7430 pki-3/ca.pem root.key
    echo "$1: first call through three nodes after $(since "$2")"
    stop
    start dev dev
    patiently test -f .only1mcp-dev/dev.json
    grep -o '"root_key": *"[^"]*' .only1mcp-dev/dev.json | cut -d '"' -f 4 > dev.key
    chmod 600 dev.key && chown --reference=. dev.key
    first_call 7110 .only1mcp-dev/pki/ca.pem dev.key
    echo "$1: dev answers a call"
    stop
}

umask 022
cd "$dist"
sha256sum --check --quiet SHA256SUMS
stat -c '%n: %s bytes' only1mcp*

mkdir -p "$scratch"/tarball/work && cd "$scratch"/tarball/work
began=$(date +%s%N)
tar -xzf "$dist"/only1mcp-*.tar.gz --strip-components=1 -C ..
stat -c 'the binary: %s bytes' ../bin/only1mcp
chown 65534:65534 .
run=(unshare --setuid 65534 --setgid 65534 env -i "$scratch/tarball/bin/only1mcp")
both tarball "$began"

mkdir -p "$scratch"/image/layout && cd "$scratch"/image
began=$(date +%s%N)
tar -xf "$dist"/only1mcp-*.oci.tar -C layout
"$umoci" unpack --image "layout:$("$umoci" list --layout layout)" bundle
root=$PWD/bundle/rootfs
echo "the image, unpacked: $(du -sb "$root" | cut -f 1) bytes"
cp -a "$root/var/lib/only1mcp" volume
mount --bind "$root" "$root"
mount -o remount,bind,ro "$root"
mount --bind volume "$root/var/lib/only1mcp"
mount -t proc none "$root/proc"
mount --rbind /dev "$root/dev"
cd volume
run=(env -i "$(command -v unshare)" --root "$root" --wd /var/lib/only1mcp --setuid 65532 --setgid 65532 /usr/bin/only1mcp)
both image "$began"

mkdir -p "$scratch"/debian/{upper,work,root} && cd "$scratch"/debian
root=$PWD/root
mount -t overlay -o "lowerdir=/,upperdir=$PWD/upper,workdir=$PWD/work" none "$root"
mount -t proc none "$root/proc"
mount --rbind /dev "$root/dev"
mount -t tmpfs -o mode=755 none "$root/run"
cp "$dist"/only1mcp_*.deb "$root/run/only1mcp.deb"
began=$(date +%s%N)
chroot "$root" dpkg --install /run/only1mcp.deb > dpkg.log
# What systemd does for the unit.
chroot "$root" install -d -m 700 -o only1mcp /run/only1mcp
user=(--setuid "$(chroot "$root" id -u only1mcp)" --setgid "$(chroot "$root" id -g only1mcp)")
run=(env -i "$(command -v unshare)" --root "$root" --wd /var/lib/only1mcp "${user[@]}" /usr/bin/only1mcp)
cd "$root/var/lib/only1mcp"
o pki secret | chroot "$root" install -m 600 -o only1mcp /dev/stdin /etc/only1mcp/join.secret
o keys init --file /var/lib/only1mcp-keys/node.keys > keys.log 2>&1
read -ra arguments < <(sed -n 's|^ExecStart=/usr/bin/only1mcp ||p' "$root/lib/systemd/system/only1mcp.service")
start node "${arguments[@]}"
patiently is_ready 7400
first_call 7400 /run/only1mcp/pki/ca.pem /var/lib/only1mcp-keys/administrator.key
echo "Debian package: first call through one node after $(since "$began")"
echo '# changed' >> "$root/etc/only1mcp/node.yaml"
chroot "$root" dpkg --install /run/only1mcp.deb > dpkg.log
grep -q '# changed' "$root/etc/only1mcp/node.yaml"
is_ready 7400 > /dev/null
stop
both 'Debian package, once installed' "$(date +%s%N)"
chroot "$root" dpkg --purge only1mcp > dpkg.log 2>&1
test ! -e "$root/usr/bin/only1mcp"
test -s "$root/var/lib/only1mcp-keys/node.keys"
test -d data
echo 'Debian package: an upgrade keeps the configuration, a purge keeps data and keys'
