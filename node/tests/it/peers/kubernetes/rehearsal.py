"""The life of a release with real nodes: it forms, loses a disk, follows its ConfigMap, is saved and is upgraded."""

import itertools
import time
from concurrent.futures import ThreadPoolExecutor

import domains
import helm
import manual
from api import Api
from controllers import Release
from kit import FOLDER, RELEASE, only1mcp, say, until
from users import Calls, Client, Operator, request
from volumes import claim

only1mcp("keys", "init", "--file", FOLDER / "backup.keys")
only1mcp("keys", "recovery-init", "--private", FOLDER / "recovery.pem", "--public", FOLDER / "recovery-public.pem")
VALUES = domains.VALUES | {
    "replicas": 3,
    "preStopSeconds": 1,
    "minReadySeconds": 1,
    "keys": {"recoveryPublicKey": (FOLDER / "recovery-public.pem").read_text()},
    "backup": {"enabled": True, "claim": "backups", "keyTableClaim": "key-table"},
    "serviceMonitor": {"enabled": True},
    "apply": {"files": {"tenants.yaml": {"tenants": [{"id": "followed", "name": "0"}]}}},
}


def form(release):
    api = release.api
    api.put_secret(f"{RELEASE}-join", {"secret": only1mcp("pki", "secret")})
    release.upgrade(VALUES | {"rbac": {"create": False}})
    first = release.pods[0]
    until("the key is refused", lambda: "FIRST_KEY_NOT_STORED" in first.log())
    assert set(api.answers) == {403} and first.probe("livenessProbe") and not first.probe("readinessProbe")
    api.put_secret(f"{RELEASE}-administrator", {"key": "earlier"})
    release.upgrade(VALUES)
    until("an earlier key is noticed", lambda: "has the key of an earlier cluster" in first.log())
    assert api.data("Secret", f"{RELEASE}-administrator") == {"key": "earlier"}
    api.put_secret(f"{RELEASE}-administrator", {})
    release.available()
    operator = Operator(release)
    assert not any(operator.key in pod.log() for pod in release.ever)
    api.put_secret(f"{RELEASE}-apply", {"key": operator.account("follower", "admin")})
    return operator


def follow(release, operator):
    """A change that falls together with an election is not applied, so another is made."""
    applied = lambda: sum(pod.log().count("to match the followed directory") for pod in release.ever)
    until("the folder is applied", applied)
    for number in map(str, range(1, 6)):
        VALUES["apply"]["files"]["tenants.yaml"]["tenants"][0]["name"] = number
        release.api.apply(helm.render(VALUES))
        try:
            until("the change is applied", lambda: applied() > 1, 20)
        except TimeoutError:
            continue
        return until("the tenant has its name", lambda: operator.json("tenant show followed")["name"] != "0")
    raise TimeoutError("no change of the ConfigMap was applied")


def lose_a_disk(release, operator, before):
    """That of the first peer, which forms a cluster when it finds none."""
    cluster, lost = operator.json("cluster status")["cluster_id"], before[f"{RELEASE}-0"]["id"]
    manual.follow(release, "Lost disks", pod=f"{RELEASE}-0")
    began = time.monotonic()
    until("the pod is ready", lambda: release.pods[0].ready_since)
    successor = operator.members(3)[f"{RELEASE}-0"]["id"]
    say(f"node {lost} lost its disks, and votes as node {successor} after {time.monotonic() - began:.1f} s")
    assert successor not in [member["id"] for member in before.values()]
    assert operator.json("cluster status")["cluster_id"] == cluster and release.api.answers.count(200) == 1
    events = operator.json("audit query --tenant system --limit 0")
    (event,) = (event for event in events if event["action"] == "node.remove")
    assert event["resource"] == f"node {lost}" and ["journal", "lost"] in event["event"]["details"], event


def back_up(release, operator):
    files = {"key": operator.account("backup", "admin"), "keys": (FOLDER / "backup.keys").read_text()}
    release.api.put_secret(f"{RELEASE}-backup", files)
    release.run_job(release.api.get("CronJob", f"{RELEASE}-backup")["spec"]["jobTemplate"]["spec"])
    (FOLDER / "backup-keys.yaml").write_text("keys: { file: backup.keys }")
    found = only1mcp(
        "ctl", "backup", "verify", "--from", claim("backups") / "only1mcp", "--keys", FOLDER / "backup-keys.yaml"
    )
    assert "sealed" in found and (claim("key-table") / "newest").stat().st_size, found


def scrape(release, operator):
    """Asks each pod as the ServiceMonitor says."""
    api = release.api
    api.put_secret(f"{RELEASE}-metrics", {"key": operator.account("prometheus", "auditor")})
    monitor = api.get("ServiceMonitor", RELEASE)["spec"]
    selector, (endpoint,) = monitor["selector"]["matchLabels"].items(), monitor["endpoints"]
    (service,) = (found for found in api.all("Service") if selector <= found["metadata"]["labels"].items())
    assert {"name": endpoint["port"], "port": 7400, "targetPort": "https"} in service["spec"]["ports"]
    entry = lambda reference: api.data("Secret", reference["name"])[reference["key"]]
    tls, key = endpoint["tlsConfig"], entry(endpoint["authorization"]["credentials"])
    for pod in release.pods.values():
        answer, text = request(pod, tls["serverName"], entry(tls["ca"]["secret"]), endpoint["path"], key)
        assert answer.status == 200 and "\nonly1mcp_" in text, text


def upgrade(release, operator, key):
    before, pods = operator.members(3), dict(release.pods)
    with Calls(Client(release, key, operator.authority)) as calls:
        release.upgrade(VALUES | {"image": {"tag": "next"}})
        release.roll()
    assert [pod.name for pod in release.ever[-3:]] == [f"{RELEASE}-{ordinal}" for ordinal in (2, 1, 0)]
    assert all(release.pods[ordinal].address != pod.address for ordinal, pod in pods.items())
    assert all(member["id"] == before[name]["id"] for name, member in operator.members(3).items())
    say(f"upgraded under {calls.answered} calls of one session, and none failed")


with Release(Api(), range(10, 50)) as release, ThreadPoolExecutor() as beside:
    operator = form(release)
    members = operator.members(3)
    say("formed")
    assert [(member["region"], member["zone"]) for _, member in sorted(members.items())] == [
        *itertools.product(["eu"], "abc")
    ]
    # Only the leader follows the folder, so it is not the one to be lost.
    operator.text(f"cluster transfer {members[f'{RELEASE}-1']['id']}")
    following = beside.submit(follow, release, operator)
    key = operator.tenant()
    lose_a_disk(release, operator, members)
    serving = beside.submit(domains.check, release, list(release.pods.values()), key, operator.authority)
    back_up(release, operator)
    scrape(release, operator)
    say("saved and scraped")
    serving.result()
    say("domains are served")
    following.result()
    say("the ConfigMap is followed")
    upgrade(release, operator, key)
    assert not any(pod.restarts for pod in release.ever)
