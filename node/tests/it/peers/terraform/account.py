"""The emulated account. `serve` runs moto; `prepare` makes what the modules expect and prints their variables;
`check DIR` compares what they made with the folder aws of a plan."""

import base64
import json
import re
import subprocess
import sys
import time
import urllib.request
from os import environ
from pathlib import Path
from typing import Any

import boto3

ENDPOINT = environ["AWS_ENDPOINT_URL"]
REGIONS = ["us-east-1", "eu-west-1"]


def aws(service, region=REGIONS[0]):
    return boto3.client(service, region, endpoint_url=ENDPOINT)


def keep_size_filters() -> None:
    """moto forgets the size in a lifecycle rule's filter, and the provider waits until it reads back what it wrote."""
    from moto.s3.models import FakeBucket
    from moto.s3.responses import S3Response

    sizes: dict[tuple[str, str], int] = {}
    store, serialize = FakeBucket.set_lifecycle, S3Response.serialized

    def set_lifecycle(bucket: FakeBucket, rules: list[dict[str, Any]]) -> None:
        for rule in rules:
            if size := (rule.get("Filter") or {}).get("ObjectSizeGreaterThan"):
                sizes[bucket.name, rule["ID"]] = int(size)
                rule["Filter"] = None
        store(bucket, rules)

    def serialized(response: S3Response, action: Any) -> Any:
        if response.data.get("Action") == "GetBucketLifecycleConfiguration" and isinstance(action.result, dict):
            for rule in action.result["Rules"]:
                if size := sizes.get((response.bucket_name, rule["ID"])):
                    rule["Filter"] = {"ObjectSizeGreaterThan": size}
        return serialize(response, action)

    FakeBucket.set_lifecycle, S3Response.serialized = set_lifecycle, serialized


def serve():
    from moto.route53.responses import Route53
    from moto.server import main

    # At AWS a zone that is made with a VPC is private. moto wants to be told so, which the provider does not do.
    asked = Route53._get_bool_param
    Route53._get_bool_param = lambda self, name, *rest: (
        bool(self._get_param("VPC.VPCId")) if name == "HostedZoneConfig.PrivateZone" else asked(self, name, *rest)
    )
    keep_size_filters()
    main(["-H", "127.0.0.1", "-p", ENDPOINT.rsplit(":", 1)[1]])


def wait_for_moto():
    for _ in range(600):
        try:
            return urllib.request.urlopen(f"{ENDPOINT}/moto-api/")
        except OSError:
            time.sleep(0.2)
    sys.exit("moto does not start")


def network(number, region):
    ec2, cidr = aws("ec2", region), f"10.{number}.0.0/16"
    vpc = ec2.create_vpc(CidrBlock=cidr)["Vpc"]["VpcId"]
    subnets = {}
    for third, zone in enumerate(region + letter for letter in "abc"):
        subnet = ec2.create_subnet(VpcId=vpc, CidrBlock=f"10.{number}.{third}.0/24", AvailabilityZone=zone)
        subnets[zone] = subnet["Subnet"]["SubnetId"]
    balancer_subnets = [
        ec2.create_subnet(VpcId=vpc, CidrBlock=f"10.{number}.{third}.0/24", AvailabilityZone=zone)["Subnet"]["SubnetId"]
        for third, zone in enumerate(subnets, start=3)
    ]
    return {
        "vpc_id": vpc,
        "cidr": cidr,
        "subnets": subnets,
        "balancer_subnets": balancer_subnets,
        "ami": next(one["ImageId"] for one in ec2.describe_images()["Images"] if one["RootDeviceType"] == "ebs"),
        "join_secret_arn": aws("secretsmanager", region).create_secret(Name="join", SecretString="x")["ARN"],
        "certificate_arn": aws("acm", region).request_certificate(DomainName="mcp.example.com")["CertificateArn"],
    }


def prepare():
    wait_for_moto()
    own = {
        "networks": {region: network(number, region) for number, region in enumerate(REGIONS)},
        "package": {"object": "packages/only1mcp.deb", "sha256": "0" * 64},
        "client_cidrs": ["10.0.0.0/8"],
        "operator_cidrs": ["10.9.0.0/24"],
        "history": {"after_days": 30},
    }
    print(json.dumps(own))


def check_region(region, nodes, health_check, history: str):
    ec2, active = aws("ec2", region), set()
    machines = [one for group in ec2.describe_instances()["Reservations"] for one in group["Instances"]]
    assert len(machines) == len(nodes), machines
    for machine in machines:
        node = nodes[machine["Tags"][0]["Value"].removeprefix("only1mcp-")]
        assert machine["Placement"]["AvailabilityZone"] == node["zone"]
        data = ec2.describe_instance_attribute(InstanceId=machine["InstanceId"], Attribute="userData")
        script = base64.b64decode(data["UserData"]["Value"]).decode()
        subprocess.run(["bash", "-n"], input=script, text=True, check=True)
        configuration = base64.b64decode(re.search(r"echo '(\S+)' \| base64", script)[1]).decode()
        planned, section = configuration.split("\narchive: ")
        proxies = re.search(r"  trusted_proxies: (.*)\n", planned)
        assert json.loads(proxies[1]) == {"x_forwarded_for": [f"10.{REGIONS.index(region)}.{third}.0/24" for third in (3, 4, 5)]}
        assert f"{planned}\n".replace(proxies[0], "") == node["configuration"]
        assert json.loads(section) == {"url": f"s3://{history}/segments", "after_days": 30, "keep_replaced_days": 35}
        assert f"AWS_REGION={REGIONS[0]}" in script
        if not node["standby"]:
            active.add(machine["PrivateIpAddress"])
    balancing = aws("elbv2", region)
    [group] = balancing.describe_target_groups()["TargetGroups"]
    assert {name: group[name] for name in health_check} == health_check, group
    targets = balancing.describe_target_health(TargetGroupArn=group["TargetGroupArn"])["TargetHealthDescriptions"]
    assert {one["Target"]["Id"] for one in targets} == active
    # The file for a load balancer of one's own is a request that AWS's client takes.
    balancing.modify_target_group(TargetGroupArn=group["TargetGroupArn"], **health_check)


def check(folder):
    planned, health_check = (json.loads((folder / name).read_text()) for name in ("terraform.tfvars.json", "health-check.json"))
    dns, s3 = aws("route53"), aws("s3")
    copy, history, trail = sorted(bucket["Name"] for bucket in s3.list_buckets()["Buckets"])
    for region in REGIONS:
        check_region(region, planned["nodes"][region], health_check, history)
    records = dns.list_resource_record_sets(HostedZoneId=dns.list_hosted_zones()["HostedZones"][0]["Id"])
    names = {one["Name"] for one in records["ResourceRecordSets"] if one["Type"] == "A"}
    assert names == {f"{name}.only1mcp.internal." for nodes in planned["nodes"].values() for name in nodes}, names
    assert copy in str(s3.get_bucket_replication(Bucket=trail)["ReplicationConfiguration"])
    assert s3.get_bucket_lifecycle_configuration(Bucket=copy)["Rules"][0]["Expiration"]["Days"] == 2555
    assert s3.get_bucket_versioning(Bucket=history)["Status"] == "Enabled"
    [rule] = s3.get_bucket_lifecycle_configuration(Bucket=history)["Rules"]
    assert rule["NoncurrentVersionExpiration"]["NoncurrentDays"] == 30 and not rule["Expiration"].get("Days"), rule
    iam = aws("iam")
    for role in (one["RoleName"] for one in iam.list_roles()["Roles"] if "-nodes-" in one["RoleName"]):
        names = iam.list_role_policies(RoleName=role)["PolicyNames"]
        assert f"{history}/segments/*" in str([iam.get_role_policy(RoleName=role, PolicyName=name) for name in names])
    print("the account is as planned")


{"serve": serve, "prepare": prepare, "check": check}[sys.argv[1]](*map(Path, sys.argv[2:]))
