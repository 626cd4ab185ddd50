"""Provisions tenants as an operator would, and uses them as their administrators would.

Arguments: the binary; the folder and base port of `dev` with three nodes; those of another with one node in the region eu.
"""

import html
import http.client
import json
import os
import re
import select
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path
from urllib.parse import urlencode, urljoin, urlsplit

BINARY, ROOT = sys.argv[1], Path(__file__).resolve().parents[4]
SAMPLE = (ROOT / "api/admin/client/tenant-provisioning.yaml").read_text()
PATIENCE = 90


class Cluster:
    def __init__(self, folder, port):
        self.folder, self.port = Path(folder), int(port)
        self.key = json.loads((self.folder / "dev.json").read_text())["root_key"]
        self.url, self.endpoint = f"http://127.0.0.1:{self.port + 10}", f"https://127.0.0.1:{self.port + 12}"
        self.ca = str(self.folder / "pki/ca.pem")

    def start(self, line, key=None):
        env = {"PATH": os.environ["PATH"], "ONLY1MCP_ENDPOINT": self.endpoint, "ONLY1MCP_CA": self.ca}
        env |= {"ONLY1MCP_KEY": key or self.key, "ONLY1MCP_MAIL_PASSWORD": "hush"}
        command = [BINARY, "ctl", "--output", "json", *line.split()]
        return subprocess.Popen(command, env=env, cwd=WORK, text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def ctl(self, line, key=None):
        process = self.start(line, key)
        printed, said = process.communicate(timeout=PATIENCE)
        assert process.returncode == 0, f"{line}\n{said}"
        return json.loads(printed)

    def refuses(self, line, *words, key=None):
        return fails(self.start(line, key), *words)

    def ids(self, kind, tenant="system"):
        return [one["id"] for one in self.ctl(f"get {kind} --tenant {tenant}")]


def fails(process, *words):
    printed, said = process.communicate(timeout=PATIENCE)
    assert process.returncode == 1 and all(word in said for word in words), f"{process.args} {words}\n{printed}{said}"
    return printed


def until(holds):
    end = time.monotonic() + PATIENCE
    while not holds():
        assert time.monotonic() < end, "it never comes true"
        time.sleep(0.02)


SHARED, OWN = Cluster(*sys.argv[2:4]), Cluster(*sys.argv[4:6])
WORK = SHARED.folder / "operator"
BY_HOOK = ["allocate_ip_range", "provision_compute", "schedule_onboarding_call"]
NO_HOOKS = "--skip allocate_ip_range,send_welcome_email,schedule_onboarding_call"
QUIET = "--hooks hooks --skip send_welcome_email"


def hooks(**bodies):
    """Hooks that write down their calls, and then do what `bodies` says."""
    shutil.rmtree(WORK, ignore_errors=True)
    (WORK / "hooks").mkdir(0o755, parents=True)
    for name in {*BY_HOOK, *bodies}:
        hook = WORK / "hooks" / name
        hook.write_text(f'#!/bin/sh\ncat > {name}.$1; env > env; echo "$* {name}" >> calls\n{bodies.get(name, "")}\n')
        hook.chmod(0o755)


def calls():
    """The calls since the last look, as `do:allocate undo:allocate`."""
    file = WORK / "calls"
    lines = file.read_text().splitlines() if file.exists() else []
    file.unlink(missing_ok=True)
    return " ".join(line.split("_")[0].replace(" ", ":") for line in lines)


def answers(**fields):
    return f"echo '{json.dumps(fields)}'"


def is_absent(tenant):
    return tenant not in SHARED.ids("tenant") and f"provisioning/{tenant}" not in SHARED.ids("note")


def fetch(url, body=None, headers={}):
    parts = urlsplit(url)
    connection = http.client.HTTPConnection(parts.netloc, timeout=PATIENCE)
    connection.request("POST" if body else "GET", url.split(parts.netloc, 1)[1], body, headers)
    answer = connection.getresponse()
    return answer.headers, answer.read().decode()


def accept(invitation):
    headers, page = fetch(invitation)
    form = {name: html.unescape(value) for name, value in re.findall(r'type="hidden" name="(\w+)" value="([^"]*)"', page)}
    sent = {"Cookie": headers["Set-Cookie"].split(";")[0], "Content-Type": "application/x-www-form-urlencoded"}
    headers, page = fetch(invitation.split("?")[0], urlencode(form | {"password": "seven green lanterns"}), sent)
    cookies = "; ".join(cookie.split(";")[0] for cookie in headers.get_all("Set-Cookie", []))
    assert headers["Location"], page
    page = fetch(urljoin(invitation, headers["Location"]), None, {"Cookie": cookies})[1]
    assert "You are logged in" in page, page
    assert "was used" in fetch(invitation)[1]


def call(made):
    """Calls a tool with the administrator's key."""
    sent = {"Authorization": f"Bearer {made['key']}", "Content-Type": "application/json"}
    sent["Accept"] = "application/json, text/event-stream"

    def ask(method, params):
        return fetch(made["url"], json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}), sent)

    client = {"name": "test", "version": "1"}
    headers, text = ask("initialize", {"protocolVersion": "2025-11-25", "capabilities": {}, "clientInfo": client})
    assert headers["Mcp-Session-Id"], text
    sent["Mcp-Session-Id"] = headers["Mcp-Session-Id"]
    text = ask("tools/call", {"name": "demo__echo", "arguments": {"text": "first call"}})[1]
    assert "first call" in text and '"error"' not in text, text


def refuses_before_it_begins():
    hooks()
    line = "tenant provision initech --template professional"
    SHARED.refuses(line, "HOOK_MISSING", "--skip allocate_ip_range,provision_compute,send_welcome_email,schedule_onb")
    plan = json.loads(SHARED.refuses(f"{line} --hooks hooks --dry-run", "HOOK_MISSING"))
    assert [row["action"] for row in plan] == re.findall(r"^        - (\w+)", SAMPLE, re.M)
    others = {row["action"]: row["by"] for row in plan if row["by"] != "only1mcp"}
    assert others == dict.fromkeys(BY_HOOK, "hook") | {"send_welcome_email": "missing"}, others
    SHARED.ctl(f"{line} {QUIET} --dry-run")
    SHARED.refuses(f"{line} {QUIET} --custom-domain mcp.initech.example", "setup_dns_records", "HOOK_MISSING")
    SHARED.refuses(f"{line} {QUIET} --network nowhere", "ip_allowlist", "PROVISIONING_REFUSED")
    mail = f"--admin-email a@b.example --mail-from c@d.example --mail-server smtp://127.0.0.1:{SHARED.port + 99}"
    SHARED.refuses(f"{line} --hooks hooks {mail}", "does not answer", "PROVISIONING_REFUSED")
    SHARED.refuses(f"{line} {NO_HOOKS} --dedicated-node 9", "node 9 is not a member")
    SHARED.refuses(f"{line} {NO_HOOKS} --dedicated-node 1,2,3", "no node would be left")
    SHARED.refuses(f"tenant provision acme --template starter {QUIET}", "ALREADY_EXISTS")
    administrator = json.loads((SHARED.folder / "dev.json").read_text())["tenants"][0]["keys"]["admin"]
    SHARED.refuses(f"{line} {QUIET}", key=administrator)
    for mode in (0o644, 0o757):
        (WORK / "hooks/provision_compute").chmod(mode)
        SHARED.refuses(f"{line} {QUIET}", "HOOK_UNFIT")

    def with_actions(count):
        return SAMPLE + "".join(f"        - {'a' * 30}{number:02}\n" for number in range(count - 12))

    for text, *words in [
        (with_actions(24), "HOOK_MISSING"),
        (with_actions(25), "more than 24", "PROVISIONING_FILE"),
        (SAMPLE + f"        - {'a' * 33}\n", "is not a valid name"),
        (SAMPLE + "        - ../escape\n", "is not a valid name"),
        (SAMPLE + "        - setup_monitoring\n", "twice"),
        (SAMPLE + "        - {action: slow, timeout: 61m}\n", "1h"),
        (SAMPLE.replace("cpu_cores: 4", "cpu_cores: -4"), "template professional: quota cpu_cores"),
        (SAMPLE.replace("isolation: hybrid", "isolaton: hybrid"), "isolaton", "line"),
    ]:
        (WORK / "own.yaml").write_text(text)
        SHARED.refuses(f"{line} -f own.yaml", *words)
    assert calls() == "" and is_absent("initech")


def failures_are_undone():
    line = f"tenant provision vandelay --template professional {QUIET}"
    (two, back) = ("do:allocate do:provision", "undo:provision undo:allocate")
    three = f"{two} do:schedule undo:schedule {back}"
    for body, words, expected in [
        ("echo no capacity >&2; exit 3", "no capacity", f"{two} {back}"),
        ("head -c 65537 /dev/zero", "more than 64 KiB", f"{two} {back}"),
        (answers(nodes=[3]), "unknown field `nodes`", f"{two} {back}"),
        ("printf '%65536s' {}", "--dedicated-node", three),
        (answers(dedicated_nodes=[3], networks=["nowhere"]), "ip_allowlist", three),
    ]:
        hooks(provision_compute=f'[ "$1" = undo ] || {{ {body}; }}')
        SHARED.refuses(line, words, "PROVISIONING_UNDONE")
        assert calls() == expected, body
    hooks(provision_compute='[ "$1" = undo ] || sleep 600')
    (WORK / "own.yaml").write_text(SAMPLE.replace("- provision_compute", "- {action: provision_compute, timeout: 1s}"))
    # On a busy machine its undo may be late, too.
    SHARED.refuses(f"{line} -f own.yaml", "took longer than its `timeout` of 1s")
    SHARED.ctl("tenant provision vandelay --undo --hooks hooks")
    assert is_absent("vandelay")

    hooks(provision_compute="[ -e mended ]")
    SHARED.refuses(line, "Left: [allocate_ip_range, provision_compute]", "PROVISIONING_UNFINISHED")
    assert calls() == f"{two} undo:provision"
    SHARED.refuses(line.replace("professional", "starter"), "--undo", "PROVISIONING_REFUSED")
    SHARED.refuses("tenant provision vandelay --undo", "provision_compute is missing")
    (WORK / "mended").touch()
    SHARED.ctl("tenant provision vandelay --undo --hooks hooks")
    assert calls() == back and is_absent("vandelay")


def interrupted_runs_are_ended():
    line = f"tenant provision hooli --template starter {QUIET}"
    hooks(provision_compute='if [ "$1" = do ] && mkdir first; then sleep 600 & echo $! > pid.new; mv pid.new pid; wait; fi')

    def hanging():
        shutil.rmtree(WORK / "first", ignore_errors=True)
        (WORK / "pid").unlink(missing_ok=True)
        process = SHARED.start(line)
        until((WORK / "pid").exists)
        return process, int((WORK / "pid").read_text())

    def has_ended(pid):
        state = subprocess.run(["cat", f"/proc/{pid}/stat"], capture_output=True, text=True).stdout
        return state == "" or ") Z" in state

    process, sleeper = hanging()
    process.send_signal(signal.SIGINT)
    fails(process, "was interrupted", "PROVISIONING_UNDONE")
    until(lambda: has_ended(sleeper))
    assert calls() == "do:allocate do:provision undo:provision undo:allocate" and is_absent("hooli")

    # A run that is taken over while it lives stops, and undoes nothing of the other's.
    process, sleeper = hanging()
    SHARED.refuses(line, "PROVISIONING_RUNS")
    SHARED.ctl("tenant provision hooli --undo --hooks hooks --take-over")
    calls()
    os.kill(sleeper, signal.SIGKILL)
    fails(process, "has taken", "PROVISIONING_RUNS")
    assert calls() == "" and is_absent("hooli")

    process, sleeper = hanging()
    process.kill()
    process.wait()
    os.kill(sleeper, signal.SIGKILL)
    assert "provisioning/hooli" in SHARED.ids("note") and "hooli" not in SHARED.ids("tenant")
    calls()
    made = SHARED.ctl(f"{line} --take-over --admin-key 1h")
    assert calls() == "do:allocate do:provision do:schedule" and "provisioning/hooli" not in SHARED.ids("note")
    accept(made["invitation"])
    call(made)
    quotas = SHARED.ctl("tenant show hooli")["quotas"]
    assert (quotas["cpu_millicores"], quotas["memory_mib"], quotas["max_users"]) == (500, 1024, 10), quotas


def hybrid_with_mail(mailbox, port):
    def letter():
        assert select.select([mailbox.stdout], [], [], PATIENCE)[0], "no mail comes"
        return json.loads(mailbox.stdout.readline())

    hooks(
        allocate_ip_range=answers(networks=["127.0.0.0/8"], facts={"subnet": "s-1"}),
        provision_compute=answers(dedicated_nodes=[3]),
        seed="[ -e mended ]",
    )
    own = SAMPLE + "        - {action: seed, afterwards: true}\n"
    (WORK / "own.yaml").write_bytes(own.replace("\n", "\r\n").encode("utf-16"))
    line = "tenant provision initech --template professional -f own.yaml --hooks hooks --name Initech --admin-key 1h"
    line += f" --admin-email ann@initech.example --mail-server smtp://127.0.0.1:{port} --mail-from mcp@example.com"
    line += " --mail-user operator"
    SHARED.refuses(line, "tenant initech is created", "seed failed", "PROVISIONING_UNFINISHED")
    assert calls() == "do:allocate do:provision do:schedule do:seed"
    SHARED.refuses("tenant provision initech --undo --hooks hooks", "tenant close")
    (WORK / "mended").touch()
    SHARED.refuses(line.replace("operator", "nobody"), "refuses the login", "PROVISIONING_UNFINISHED")
    made = SHARED.ctl(line)
    mail = letter()
    assert made["mailed"] and made["invitation"] is None and mail["to"] == "ann@initech.example"
    assert "Initech" in mail["subject"] and made["url"] in mail["text"] and made["key"] not in mail["text"]
    accept(mail["text"].split()[-1])
    call(made)
    told = json.loads((WORK / "seed.do").read_text())
    assert told["facts"] == {"subnet": "s-1"} and told["settings"]["isolation"]["dedicated_nodes"] == [3], told
    assert SHARED.key not in (WORK / "env").read_text() and "hush" not in (WORK / "env").read_text()
    shown = SHARED.ctl("tenant show", made["key"])
    assert (shown["id"], shown["tier"], shown["networks"]) == ("initech", "professional", ["127.0.0.0/8"]), shown
    assert shown["isolation"]["dedicated_nodes"] == [3] and shown["not_enforced"] == [], shown
    assert SHARED.ids("alert", "initech") == ["budgets", "refusals"] and SHARED.ids("sender", "initech") == []

    calls()
    assert SHARED.ctl(line) == {"tenant": "initech", "changed": False} and calls() == ""
    SHARED.refuses(line.replace("professional", "starter"), "tier", "ALREADY_EXISTS")
    assert SHARED.ctl("tenant show initech")["revision"] == shown["revision"]
    assert not select.select([mailbox.stdout], [], [], 0)[0], "a second mail has come"
    other = f"tenant provision umbrella --template professional {NO_HOOKS} --admin-key 1h --dedicated-node"
    SHARED.refuses(f"{other} 3", "dedicated to initech")
    call(SHARED.ctl(f"{other} 2"))


def physical():
    for cluster in (SHARED, OWN):
        (cluster.folder / "operator.key").write_text(cluster.key)

    def flags(cluster):
        access = f"--dedicated-ca {cluster.ca} --dedicated-key-file {cluster.folder / 'operator.key'}"
        return f"--dedicated-cluster {cluster.url} --dedicated-endpoint {cluster.endpoint} {access}"

    line = f"tenant provision stark --template enterprise {NO_HOOKS} --admin-key 1h"
    SHARED.refuses(f"{line} {flags(SHARED)}", "belongs to this cluster")
    by_flags = SHARED.ctl(f"{line} {flags(OWN)}")
    accept(by_flags["invitation"])

    key = json.loads((OWN.folder / "keys/tenants.json").read_text())["current"]
    access = {"dedicated_ca": OWN.ca, "dedicated_key_file": str(OWN.folder / "operator.key")}
    hooks(
        generate_encryption_keys=answers(data_region="eu", encryption_key=key),
        provision_compute=answers(dedicated_cluster=OWN.url, dedicated_endpoint=OWN.endpoint, **access),
        send_welcome_email="",
    )
    by_hooks = SHARED.ctl("tenant provision wayne --template enterprise --hooks hooks --admin-key 1h --admin-email b@w.example")
    assert calls() == "do:generate do:allocate do:provision do:schedule do:send"
    accept(json.loads((WORK / "send_welcome_email.do").read_text())["invitation"])
    for made in (by_flags, by_hooks):
        tenant = made["tenant"]
        assert made["url"].startswith(SHARED.url)
        call(made)
        here, there = SHARED.ctl(f"tenant show {tenant}"), OWN.ctl("tenant show", made["key"])
        assert here["isolation"]["dedicated_cluster"] == OWN.url and there["isolation"]["mode"] == "logical"
        assert here["not_enforced"] == there["not_enforced"] == [] and SHARED.ids("principal", tenant) == []
    assert (here["data_region"], there["data_region"]) == ("", "eu")
    call(OWN.ctl(f"tenant provision resident --template starter {NO_HOOKS} --admin-key 1h --data-region eu --encryption-key {key}"))


def beside(folder, *parts):
    """Runs parts in a process and a folder of their own."""
    global WORK
    if child := os.fork():
        return child
    WORK = SHARED.folder / folder
    for part in parts:
        part()
    sys.exit()


children = [beside("one", refuses_before_it_begins, physical), beside("two", failures_are_undone)]
children.append(beside("three", interrupted_runs_are_ended))
assert [os.waitpid(child, 0)[1] for child in children] == [0, 0, 0]
# This one moves the other tenants off its nodes, so it comes alone.
command = [sys.executable, ROOT / "api/delivery/senders/tests/it/mailbox.py", "0", "--login", "operator:hush"]
with subprocess.Popen(command, stdout=subprocess.PIPE, bufsize=0) as server:
    try:
        hybrid_with_mail(server, int(server.stdout.readline().split()[1]))
    finally:
        server.kill()
