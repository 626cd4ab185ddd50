"""The example full.yaml with real nodes, by the steps of the manual: more nodes, lost disks, and a restore."""

import re
import shutil
from typing import Any

import manual
from api import Api
from aws import Aws
from controllers import Release
from kit import FOLDER, RELEASE, only1mcp, say, until
from users import Client, Operator
from volumes import claim


def maintain(release, values):
    release.upgrade(values)
    assert not release.pods
    (job,) = release.api.all("Job")
    return release.run_job(job["spec"])


def resume(release: Release, values: dict[str, Any], removed: list[int]) -> None:
    """Ends the maintenance, and readmits these pods, on new volumes, by the ids that they log."""
    for ordinal in removed:
        shutil.rmtree(claim(f"data-{RELEASE}-{ordinal}"))
    values |= manual.values("Lost majority", "args: []")
    release.upgrade(values)

    def logged_id(ordinal: int) -> int:
        pod = release.pods[ordinal]
        return int(until(f"{pod.name} logs its id", lambda: re.search(r"add (\d+) to a member's", pod.log()))[1])

    (field,) = manual.values("Lost majority", "readmit")
    release.upgrade(values | {field: [*map(logged_id, removed)]})
    release.available()


def assert_recovered(operator: Operator, key: str) -> None:
    operator.members(3, learners=1)
    Client(operator.release, key, operator.authority).call()
    assert operator.json("audit verify")["valid"]
    until("names are readable", lambda: operator.json("principal show ann --tenant acme")["display_name"] == "Annabel")


only1mcp("keys", "recovery-init", "--private", FOLDER / "recovery.pem", "--public", FOLDER / "recovery-public.pem")
with Aws() as aws, Release(Api(), range(50, 100)) as release:
    values = aws.values() | {
        "replicas": 3,
        "voters": 3,
        "preStopSeconds": 1,
        "minReadySeconds": 1,
        "shutdownSeconds": 10,
    }
    values["keys"]["recoveryPublicKey"] = (FOLDER / "recovery-public.pem").read_text()
    values["backup"]["keyTableClaim"] = "key-table"
    aws.make_bucket("example-backups")
    release.upgrade(values)
    release.available()
    operator = Operator(release)
    operator.members(3)
    key = operator.tenant()
    Client(release, key, operator.authority).call()
    operator.text("principal create ann --display-name Annabel --tenant acme --wait")
    release.api.put_secret(f"{RELEASE}-backup", {"key": operator.account("backup", "admin")})
    say(release.run_job(release.api.get("CronJob", f"{RELEASE}-backup")["spec"]["jobTemplate"]["spec"]))

    # The controller upgrades no member while the new pod is not ready, so they have to take it in as they run.
    values["replicas"] = 4
    release.upgrade(values)
    operator.members(3, learners=1)
    release.roll()
    members = operator.members(3, learners=1)
    say("a fourth node learns")

    manual.follow(release, "Lost disks")
    release.available()
    assert_recovered(operator, key)
    assert operator.members(3, learners=1)[f"{RELEASE}-2"]["id"] != members[f"{RELEASE}-2"]["id"]
    say("a lost disk is replaced")

    for ordinal in [1, 2, 3]:
        release.lose(ordinal)
    release.scale()
    until("the empty pods wait", lambda: all("no quorum" in release.pods[ordinal].log() for ordinal in [1, 2, 3]))
    assert all(pod.probe("livenessProbe") and not pod.probe("readinessProbe") for pod in release.pods.values())
    recovering = values | manual.values("Lost majority", "recover")
    say(maintain(release, recovering))
    resume(release, recovering, [1, 2, 3])
    assert_recovered(operator, key)
    say("the majority is back")

    for ordinal in range(4):
        release.lose(ordinal)
    manual.follow(release, "Restore", "create secret")
    restoring = values | manual.values("Restore", "restore")
    say(maintain(release, restoring))
    manual.follow(release, "Restore", "delete secret")
    # The fourth node joined after the backup.
    resume(release, restoring, [1, 2])
    operator.key = manual.follow(release, "Restore", "recover-admin").strip()
    assert_recovered(operator, key)
    assert release.api.answers == [200], "the first administrator's key was written once"
    assert not any(pod.restarts for pod in release.ever)
    say("restored")
