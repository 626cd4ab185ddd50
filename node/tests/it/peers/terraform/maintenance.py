"""Applies each row of the manual's maintenance table in the current directory. Argument: the page."""

import json
import re
import shlex
import subprocess
import sys
from pathlib import Path
from typing import Any

REGION = "us-east-1"
NODES = json.loads(Path("terraform.tfvars.json").read_text())["nodes"]
NODE = next(name for name, node in NODES[REGION].items() if not node["standby"])
Resources = dict[tuple[str, str], dict[str, Any]]


def arguments(task: str) -> list[str]:
    (row,) = (line for line in Path(sys.argv[1]).read_text().splitlines() if line.startswith(f"| {task}"))
    return shlex.split(re.findall(r"`(.*?)`", row)[0].replace("REGION", REGION).replace("NODE", NODE))


def resources() -> Resources:
    """Returns the attributes of each node's resources, by type and node."""
    return {
        (resource["type"], instance["index_key"]): instance["attributes"]
        for resource in json.loads(Path("terraform.tfstate").read_text())["resources"]
        for instance in resource["instances"]
        if any(instance.get("index_key") in nodes for nodes in NODES.values())
    }


def apply(args: list[str], replaced: set[str]) -> Resources:
    """Checks that of all instances and volumes only these types of NODE are new, and that they are connected."""
    before = resources()
    command = ["terraform", "apply", "-auto-approve", *args]
    subprocess.run(command, stdout=subprocess.DEVNULL, check=True)
    after = resources()
    stateful = [key for key in before if key[0] in ("aws_instance", "aws_ebs_volume")]
    changed = {key for key in stateful if before[key]["id"] != after[key]["id"]}
    assert changed == {(kind, NODE) for kind in replaced}, changed
    instance, volume = after["aws_instance", NODE], after["aws_ebs_volume", NODE]
    attachment = after["aws_volume_attachment", NODE]
    assert (attachment["instance_id"], attachment["volume_id"]) == (instance["id"], volume["id"])
    assert volume["encrypted"] and volume["id"].replace("-", "") in instance["user_data"]
    assert after["aws_route53_record", NODE]["records"] == [instance["private_ip"]]
    assert after["aws_lb_target_group_attachment", NODE]["target_id"] == instance["private_ip"]
    print("applied", *args, flush=True)
    return after


# From moto, the provider reads this attribute as true although false was requested, and would replace all instances.
Path("modules/nodes/moto_override.tf").write_text(
    'resource "aws_instance" "node" { associate_public_ip_address = true }\n'
)
new_instance = arguments("replace an instance")
apply(new_instance, {"aws_instance"})
apply(new_instance + arguments("replace a lost volume"), {"aws_instance", "aws_ebs_volume"})
with_standby = apply(arguments("send calls to standby nodes"), set())
assert all(("aws_lb_target_group_attachment", name) in with_standby for nodes in NODES.values() for name in nodes)
