"""Helm lints and renders the chart, Kubernetes' schemas take its objects, and the program takes each configuration."""

import json
import shutil

import certificates
import helm
import kubernetes_validate
from api import Api
from aws import Aws
from controllers import pod_of
from kit import DEPLOY, FOLDER, RELEASE, only1mcp, say
from pod import Pod

# The schemas of these are not Kubernetes' own.
EXTENSIONS = {"cert-manager.io/v1", "monitoring.coreos.com/v1"}
PEERS = [f"{RELEASE}-{ordinal}.{region}.example:7401" for region in ["eu", "us"] for ordinal in range(2)]
SMALL = {"replicas": 2, "voters": 1}
BACKUP = {"enabled": True, "claim": "backups"}
REFUSED = [
    ({"replica": 3}, "replica"),
    ({"replicas": 17}, "replicas"),
    ({"voters": 0}, "must vote"),
    ({"peers": PEERS}, f"peers lacks {RELEASE}-0"),
    (SMALL | {"peers": PEERS, "peerDomain": "eu.example", "tls": {"source": "certManager"}}, "one authority"),
    ({"domains": [{"name": "mcp.acme.example"}]}, "secretName"),
    ({"backup": {"enabled": True}}, "backups need a place"),
    ({"backup": BACKUP | {"keyTableClaim": "table"}}, "needs keys.recoveryPublicKey"),
    ({"backup": BACKUP | {"intervalMinutes": 1}}, "one of backup.keyTableClaim"),
    ({"keys": {"recoveryPublicKey": "-----BEGIN PRIVATE KEY-----"}}, "holds a private key"),
    ({"apply": {"files": {"a.yaml": ""}, "configMap": "own"}}, "give one of"),
    ({"config": {"data_dir": "/data"}}, "config.data_dir follows"),
    ({"maintenance": {"args": ["restore"]}}, "give the values of backup"),
    ({"maintenance": {"ordinal": 5}}, "names no pod"),
    ({"trustedProxies": {"http": {"xForwardedFor": ["0.0.0.0/0"]}}}, "xForwardedFor"),
]
validated = set()


def render(values):
    helm.lint(values)
    objects = helm.render(values)
    for found in objects:
        text = json.dumps(found)
        if found["apiVersion"] not in EXTENSIONS and text not in validated:
            kubernetes_validate.validate(found, helm.KUBERNETES, strict=True)
            validated.add(text)
    return objects


def check(values, secrets):
    """Runs `serve --check` in each pod, and returns the last."""
    api = Api()
    api.apply(render(values))
    certificates.issue_all(api)
    for name, files in secrets.items():
        api.put_secret(f"{RELEASE}-{name}", files)
    stateful_set = api.get("StatefulSet", RELEASE)
    for ordinal in range(stateful_set["spec"]["replicas"]):
        shutil.rmtree(FOLDER / "claims", ignore_errors=True)
        pod = Pod(api, pod_of(stateful_set, ordinal), "127.21.0.2").prepare()
        report = pod.complete(*pod.spec["containers"], "--check")
        assert "WRONG" not in report and "looks for its cluster" in report, report
    return pod


def plain_manifests_are_the_charts():
    by_name = lambda objects: {(found["kind"], found["metadata"]["name"]): found for found in objects}
    for name, values in [("basic", {}), ("full", helm.example("full"))]:
        plain = helm.documents((DEPLOY / f"kubernetes/{name}.yaml").read_text())
        assert by_name(plain) == by_name(helm.render(values)), f"{name}.yaml differs: run deploy/kubernetes/render.sh"
    (namespace,) = helm.documents((DEPLOY / "kubernetes/namespace.yaml").read_text())
    kubernetes_validate.validate(namespace, helm.KUBERNETES, strict=True)
    (chart,) = helm.documents((helm.CHART / "Chart.yaml").read_text())
    assert chart["appVersion"] in only1mcp("--version").split(), "Chart.yaml names another version"


def wrong_values_are_refused():
    for values, words in REFUSED:
        try:
            helm.render(values)
        except helm.Refused as refusal:
            assert words in str(refusal), refusal
        else:
            raise AssertionError(f"{values} is taken")
    assert helm.render({"replicas": 16})


def own_authority():
    pki = FOLDER / "pki"
    only1mcp("pki", "ca", "--dir", pki)
    for ordinal in range(2):
        only1mcp("pki", "node", f"{RELEASE}-{ordinal}", "--dns", "localhost", "--dir", pki)
    return {file.name: file.read_text() for file in pki.glob("*.pem") if file.name != "ca-key.pem"}


def domains_are_bounded(pod):
    folder, issued = pod.folder / "domains", certificates.issue({"dnsNames": ["*.example"]}, certificates.PUBLIC)
    for number in range(1001):
        if number == 1000:
            pod.complete(*pod.spec["containers"], "--check")
        (folder / f"{number}.example.pem").write_text(issued["tls.crt"])
        (folder / f"{number}.example-key.pem").write_text(issued["tls.key"])
    try:
        pod.complete(*pod.spec["containers"], "--check")
    except AssertionError as refusal:
        assert "more than 1000 domains" in str(refusal), refusal
    else:
        raise AssertionError("1001 domains are taken")


with Aws() as aws:
    plain_manifests_are_the_charts()
    wrong_values_are_refused()
    say("the plain manifests are the chart's, and wrong values are refused")
    join = {"join": {"secret": only1mcp("pki", "secret")}}
    domains_are_bounded(check({}, join))
    only1mcp("keys", "init", "--file", FOLDER / "tenants.keys")
    own = {
        "tls": {"source": "secret"},
        "keys": {"tenantsSecret": f"{RELEASE}-tenants"},
        "backup": BACKUP,
        "antiAffinity": "preferred",
        "networkPolicy": {"adminFrom": [{"ipBlock": {"cidr": "10.0.0.0/8"}}]},
        "tolerations": [{"key": "gateway", "operator": "Exists"}],
        "config": {"http": {"sessions_max": 5}},
        "trustedProxies": {"http": {"xForwardedFor": ["10.1.0.0/28"]}, "admin": {"proxyProtocol": ["10.1.0.9"]}},
    }
    check(SMALL | own, {"tls": own_authority(), "tenants": {"keys": (FOLDER / "tenants.keys").read_text()}})
    far = {"peers": PEERS, "peerDomain": "us.example", "voters": 0, "timing": "regions", "region": "us", "zones": ["a"]}
    check(SMALL | far, join)
    render({"backup": BACKUP, "maintenance": {"args": ["restore", "--from=/backups/only1mcp"]}})
    imports = render({"backup": BACKUP, "maintenance": {"args": ["cluster", "import-segments"]}})
    assert any(found["kind"] == "Job" and "ONLY1MCP_BACKUP_KEYS" in json.dumps(found) for found in imports)
    scheduled = {"backup": BACKUP | {"intervalMinutes": 1, "keyTableClaim": "table"}, "keys": {"recoveryPublicKey": "x"}}
    render(scheduled | {"maintenance": {"args": ["restore", "--from=/backups/only1mcp"]}})
    say("defaults, an own authority, and a second region are taken")
    check(aws.values() | SMALL, {"apply": {"key": "unused"}})
    say("cert-manager's certificates, and KMS by the pod's identity, are taken")
