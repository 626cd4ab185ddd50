"""What the measurements share. Their arguments: the directory of peers, the binary, the directory of `dev`, and the MCP
port of a node."""

import json
import os
import subprocess
import sys
import urllib.request
from collections.abc import Iterable
from pathlib import Path
from typing import Any

PEERS, BINARY, DEV = (Path(path).resolve() for path in sys.argv[1:4])
PORT = int(sys.argv[4])
SEED = int(os.environ.get("ONLY1MCP_SEED", "1"))
VERSION = "2025-11-25"

Json = dict[str, Any]


def ctl(*args: str, wait: bool = True) -> Json:
    env = {
        "ONLY1MCP_ENDPOINT": f"https://127.0.0.1:{PORT + 2}",
        "ONLY1MCP_CA": str(DEV / "pki/ca.pem"),
        "ONLY1MCP_KEY": json.loads((DEV / "dev.json").read_text())["root_key"],
    }
    flags = ["--wait"] if wait else []
    return json.loads(subprocess.check_output([BINARY, "ctl", *args, *flags, "--output", "json"], env=env))


class Tenant:
    """A new tenant with these upstreams, and an MCP session of a developer in it."""

    def __init__(self, name: str, upstreams: list[Json]) -> None:
        self.name = name
        ctl("tenant", "create", name, "--name", name, "--tier", "enterprise")
        self.apply(principals=[{"id": "ann"}], grants=[{"principal": "ann", "role": "developer"}], upstreams=upstreams)
        key = ctl("key", "create", "--tenant", name, "--principal", "ann")["key"]
        self.headers = {"authorization": f"Bearer {key}", "content-type": "application/json"}
        client = {"name": "measurement", "version": "1"}
        self.request("initialize", {"protocolVersion": VERSION, "capabilities": {}, "clientInfo": client})

    def apply(self, **records: list[Json]) -> None:
        (DEV / "records.json").write_text(json.dumps(records))
        ctl("apply", "--tenant", self.name, "-f", str(DEV / "records.json"))

    def request(self, method: str, params: Json) -> Json:
        body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}).encode()
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(urllib.request.Request(f"http://127.0.0.1:{PORT}/mcp", body, self.headers)) as response:
            self.headers.setdefault("mcp-session-id", response.headers["mcp-session-id"])
            return json.loads(("\n" + response.read().decode()).split("\ndata: ")[-1])

    def call(self, tool: str, arguments: Json) -> Json:
        return self.request("tools/call", {"name": tool, "arguments": arguments})

    def result(self, tool: str, arguments: Json) -> Json:
        """A call that fails hides its values too, which must not count as finding them."""
        answer = self.call(tool, arguments)
        assert "result" in answer and not answer["result"].get("isError"), (tool, arguments, answer)
        return answer["result"]


def stdio(name: str, command: list[str], **env: str) -> Json:
    transport = {"stdio": {"command": command[0], "args": command[1:], "env": env}}
    return {"id": name, "transport": transport, "call_timeout": "5m", "sandbox": {"mode": "disabled"}}


def percent(found: list[bool]) -> float:
    return 100 * sum(found) / len(found)


def share(found: list[bool]) -> str:
    return f"{percent(found):.1f} % ({sum(found):,} of {len(found):,})"


def print_table(header: list[str], rows: Iterable[list[str]]) -> None:
    lines = [f"| {' | '.join(row)} |" for row in [header, *rows]]
    print("", lines[0], "|---" * len(header) + "|", *lines[1:], sep="\n", flush=True)
