"""The steps of `guest.sh`. They run as root inside the guest, and follow the manual's page on packages."""

import os
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from guest_client import Session, create_tenant, ctl, expect, run_checks, sh, wait_for, wait_until_ready

KEY_FILE = "/var/lib/only1mcp-keys/node.keys"
SERVER = "/usr/local/share/guest_server.py"
# The limit of the Helm chart.
MEMORY = "2G"


def set_up_tenant(run: Path, keys: Path) -> str:
    wait_until_ready()
    os.environ.update(
        ONLY1MCP_ENDPOINT="https://127.0.0.1:7402",
        ONLY1MCP_CA=str(run / "pki/ca.pem"),
        ONLY1MCP_KEY=(keys / "administrator.key").read_text().strip(),
    )
    return create_tenant()


def check_restart(key: str, restart: str) -> None:
    expect("a stdio server answers", Session(key).call("demo__echo", text="before"), "before")
    sh(restart)
    wait_until_ready()
    expect("it answers after a restart", Session(key).call("demo__echo", text="after"), "after")
    query = "SELECT 'calls=' || count(*) FROM calls WHERE tool_name = 'demo__echo'"
    expect("SQL counts both calls", ctl(f'sql "{query}"'), "calls=2", exactly=False)


def check_python_server(key: str, data: Path, main_pid: str, stop: str) -> None:
    ctl(f"upstream add py --command /usr/bin/python3 --arg {SERVER} --call-timeout 4m")
    session, pid = Session(key), sh(main_pid)
    session.call("py__orphan")
    expect("multiprocessing works", session.call("py__pool"), "6")
    expect("network interfaces can be listed", session.call("py__interfaces"), "[(1, 'lo')]")
    for path in (KEY_FILE, "/etc/only1mcp/join.secret", "/proc/PARENT/environ"):
        expect(f"{path} is hidden", session.call("py__read", path=path), "PermissionError", exactly=False)
    wait_for("orphans to be reaped", lambda: not sh("grep -ls '^State:.Z' /proc/[0-9]*/status || true"))

    # The kubelet sets this, so that an OOM kill ends every process of the container.
    cgroup = Path("/sys/fs/cgroup" + sh(f"cut -d: -f3 /proc/{pid}/cgroup"))
    (cgroup / "memory.oom.group").write_text("1")
    expect("a server can use 400 MiB", session.call("py__allocate", processes=2, mib=200), "[0, 0]")
    refusal = session.call("py__allocate", processes=4, mib=600)
    expect("one that uses 2.4 GiB is ended", refusal, "NODE_MEMORY_LOW", exactly=False)
    expect("the kernel killed nothing", (cgroup / "memory.events").read_text(), "oom_kill 0", exactly=False)
    expect("the node was not restarted", sh(main_pid), pid)
    sh("only1mcp ctl audit verify")

    with ThreadPoolExecutor() as background:
        call = background.submit(Session(key).call, "py__slow")
        wait_for("the slow call to start", lambda: call.done() or any(data.rglob("slow-call")))
        sh(stop)
        expect("a stop waits for a stdio call", call.result(), "finished")


def check_package() -> None:
    print(f"the Debian package under {sh('systemctl --version | head -1')}")
    sh("dpkg --install /mnt/only1mcp_*.deb")
    sh("only1mcp pki secret | install -m 600 -o only1mcp /dev/stdin /etc/only1mcp/join.secret")
    sh(f"runuser -u only1mcp -- only1mcp keys init --file {KEY_FILE}")
    sh(f"systemctl set-property only1mcp MemoryMax={MEMORY} && systemctl enable --now only1mcp")
    key = set_up_tenant(Path("/run/only1mcp"), Path(KEY_FILE).parent)
    check_restart(key, "systemctl reload only1mcp && systemctl restart only1mcp")
    show = "systemctl show only1mcp --value --property"
    expect("the node never crashed", sh(f"{show} NRestarts"), "0")
    check_python_server(key, Path("/var/lib/only1mcp"), f"{show} MainPID", "systemctl stop only1mcp")
    expect("the service stopped cleanly", sh(f"{show} Result"), "success")


def check_image() -> None:
    print(f"the image under {sh('podman --version')}")
    image = sh("podman load --quiet --input /mnt/only1mcp-*.oci.tar").split()[-1]
    expect("the image has its name", image, "/only1mcp:", exactly=False)
    sh("cp -r /etc/only1mcp /srv/config && chown -R 65532 /srv/config")
    run = (
        f"podman run --read-only --cap-drop all --network host --memory {MEMORY} --stop-timeout 60 "
        "-v /srv/config:/etc/only1mcp:ro -v data:/var/lib/only1mcp -v keys:/var/lib/only1mcp-keys -v run:/run/only1mcp"
    )
    sh(f"{run} --rm {image} keys init --file {KEY_FILE}")
    sh(f"{run} --detach --name node {image}")
    data, keys, runtime = map(Path, sh("podman volume inspect --format '{{.Mountpoint}}' data keys run").split())
    key = set_up_tenant(runtime, keys)
    check_restart(key, "podman restart node")

    # The same volumes, in a container that also has Python.
    python = sh(f"echo /usr/bin/python3 /usr/lib/python3.* /usr/lib/x86_64-linux-gnu {SERVER}").split()
    mounts = " ".join(f"-v {path}:{path}:ro" for path in python)
    sh(f"podman stop node && {run} {mounts} --detach --replace --name node {image}")
    wait_until_ready()
    check_python_server(key, data, "podman inspect node --format '{{.State.Pid}}'", "podman stop node")
    expect("the container stopped cleanly", sh("podman inspect node --format '{{.State.ExitCode}}'"), "0")


assert sh("ls /sys/class/net") == "lo" and Path("/mnt/guest_check.py").exists(), "run guest.sh instead"
sh(f"install -m 644 /mnt/guest_server.py {SERVER}")
run_checks(
    (check_package, "systemctl stop only1mcp; journalctl --unit only1mcp --output cat --lines 60"),
    (check_image, "podman logs --tail 60 node 2>&1"),
)
