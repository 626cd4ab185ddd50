"""The steps of `kubelet.sh`. They run as root inside the guest, and follow the manual's page on Kubernetes."""

import json
import os
import socket
import subprocess
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from guest_client import Session, create_tenant, expect, run_checks, sh, wait_for

CHART = "only1mcp /mnt/helm/only1mcp"
# Three nodes on one small machine.
VALUES = "replicas=3,voters=3,antiAffinity=preferred,storage.size=4Gi,resources.requests.cpu=250m,rbac.protectKey=true"
GATEWAY = "https://only1mcp.only1mcp.svc:7400"
ROLLOUT = "kubectl rollout status statefulset/only1mcp --timeout 14m"
LOGS = (
    "systemctl --failed; kubectl get pods,pvc; kubectl events | tail -40; "
    "kubectl logs statefulset/only1mcp --all-pods --all-containers --tail 40 2>&1"
)


def step(name: str) -> None:
    print(f"{time.strftime('%T')} {name}")


def pods(field: str) -> list[str]:
    return sh(f"kubectl get pods -o 'jsonpath={{.items[*].{field}}}'").split()


def secret(field: str) -> str:
    return sh(f"kubectl get secret only1mcp-administrator -o 'jsonpath={{.data.{field}}}' | base64 -d")


@contextmanager
def admin_port() -> Iterator[None]:
    """A port-forward ends with its pod, so each use has its own."""
    command = ["kubectl", "port-forward", "service/only1mcp-admin", "7402"]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as forward:
        try:
            wait_for("the port-forward", lambda: socket.create_connection(("127.0.0.1", 7402)))
            yield
        finally:
            forward.terminate()


def voters() -> dict[str, int]:
    """Waits for three reachable voters, and returns their ids by name."""

    def reachable() -> dict[str, int]:
        members = json.loads(sh("only1mcp ctl cluster status --output json"))["members"]
        return {member["name"]: member["id"] for member in members if member["role"] == "voter" and member["reachable"]}

    with admin_port():
        wait_for("three voters", lambda: len(reachable()) == 3)
        return reachable()


@contextmanager
def calls(session: Session) -> Iterator[None]:
    """Calls a tool through the Service while the block runs. No call is retried, and none may fail."""
    done, results = threading.Event(), []

    def run() -> None:
        while not done.wait(0.5):
            try:
                results.append(session.call("demo__echo", text="hello"))
            except Exception as error:
                results.append(repr(error))
            if results[-1] != "hello":
                step(f"a call failed: {results[-1]}")

    with ThreadPoolExecutor() as background:
        background.submit(run)
        try:
            yield
        finally:
            done.set()
    expect(f"all {len(results)} calls of the session succeed", str(set(results)), str({"hello"}))


def replace_pod(name: str) -> None:
    sh(f"kubectl delete pod {name} && kubectl wait pod/{name} --for create --timeout 5m")
    sh(f"kubectl wait pod/{name} --for condition=Ready --timeout 10m")


def expect_same_nodes(members: dict[str, int]) -> None:
    expect("the nodes keep their ids", str(voters()), str(members))
    expect("no container was restarted", " ".join(pods("status.containerStatuses[*].restartCount")), "0 0 0")


def start_kubernetes() -> None:
    step("starting Kubernetes")
    sh("/mnt/guest_cluster.sh")
    print(sh("kubelet --version && containerd --version && helm version --short"))
    sh("dpkg --install /mnt/only1mcp_*.deb && ctr --namespace k8s.io images import /mnt/only1mcp-*.oci.tar")


def install() -> Session:
    step("install")
    sh("kubectl apply -f /mnt/kubernetes/namespace.yaml && kubectl config set-context --current --namespace only1mcp")
    sh("only1mcp pki secret > join.secret")
    sh("kubectl create secret generic only1mcp-join --from-file=secret=join.secret")
    sh(f"helm install {CHART} --set {VALUES} && {ROLLOUT}")
    step("first call")
    ca = Path("ca.pem").absolute()
    ca.write_text(secret(r"ca\.pem"))
    os.environ.update(ONLY1MCP_ENDPOINT="https://127.0.0.1:7402", ONLY1MCP_CA=str(ca), ONLY1MCP_KEY=secret("key"))
    with admin_port():
        key = create_tenant()
    os.environ["SSL_CERT_FILE"] = str(ca)
    session = Session(key, GATEWAY)
    expect("a stdio server answers through the Service", session.call("demo__echo", text="first"), "first")
    return session


def delete_pod(session: Session) -> None:
    step("a deleted pod")
    members, before = voters(), set(pods("metadata.uid"))
    with calls(session):
        replace_pod("only1mcp-0")
    expect("the pod is replaced", str(len(set(pods("metadata.uid")) - before)), "1")
    expect_same_nodes(members)


def upgrade(session: Session) -> None:
    step("a rolling upgrade")
    members, image = voters(), "docker.io/library/only1mcp"
    sh(f"ctr --namespace k8s.io images tag {image}:$(dpkg-query -Wf '${{Version}}' only1mcp) {image}:next")
    with calls(session):
        sh(f"helm upgrade {CHART} --reuse-values --set image.tag=next && {ROLLOUT}")
    expect("all pods have the new image", " ".join(set(pods("spec.containers[*].image"))), "only1mcp:next")
    expect_same_nodes(members)
    with admin_port():
        sh("only1mcp ctl cluster upgrade finish && only1mcp ctl audit verify")


def lose_disk(session: Session) -> None:
    step("a lost disk")
    before = set(voters().items())
    sh("kubectl delete pvc data-only1mcp-2 keys-only1mcp-2 --ignore-not-found --wait=false")
    replace_pod("only1mcp-2")
    expect("the pod votes under a new id", " ".join(dict(voters().items() - before)), "only1mcp-2")
    expect("the session continues", session.call("demo__echo", text="after"), "after")


def reinstall() -> None:
    step("a forced upgrade, and a new installation on empty disks")
    key = secret("key")
    refusal = sh(f"helm upgrade {CHART} --reuse-values --force-replace --server-side=false 2>&1 || true")
    expect("replacing the Secret is refused", refusal, "would erase the administrator key", exactly=False)
    sh("helm uninstall only1mcp && kubectl delete pvc --all")
    sh(f"helm install {CHART} --set {VALUES}")
    wait_for("a refusal to form", lambda: sh("kubectl logs only1mcp-0 | grep 'key of an earlier cluster' || true"))
    expect("the administrator key is kept", secret("key"), key)
    sh("""kubectl patch secret only1mcp-administrator --patch '{"data":{"key":null}}'""")
    sh(ROLLOUT)
    os.environ["ONLY1MCP_KEY"] = secret("key")
    expect("once it is removed, a new cluster stores its own", str(len(voters())), "3")


def check_chart() -> None:
    start_kubernetes()
    session = install()
    delete_pod(session)
    upgrade(session)
    lose_disk(session)
    reinstall()


assert sh("ls /sys/class/net") == "lo" and Path("/mnt/guest_chart.py").exists(), "run kubelet.sh instead"
os.environ["HOME"] = "/root"
os.chdir("/root")
run_checks((check_chart, LOGS))
