"""What the release check needs to run commands, call tools and report results."""

import json
import subprocess
import time
import traceback
from collections.abc import Callable
from urllib.error import HTTPError
from urllib.request import Request, urlopen

GATEWAY = "http://127.0.0.1:7400"
failures: list[str] = []


def sh(command: str) -> str:
    done = subprocess.run(command, shell=True, capture_output=True, text=True, timeout=900)
    assert done.returncode == 0, f"`{command}` exited with {done.returncode}: {done.stdout}{done.stderr}"
    return done.stdout.strip()


def expect(claim: str, found: str, wanted: str, *, exactly: bool = True) -> None:
    """Reports a result and continues, because a run takes minutes."""
    if (found == wanted) if exactly else (wanted in found):
        print(f"ok      {claim}")
    else:
        print(f"FAILED  {claim}: expected {wanted!r}, got {found!r}")
        failures.append(claim)


def wait_for(what: str, condition: Callable[[], object]) -> None:
    for _ in range(600):
        try:
            if condition():
                return
        except OSError:
            pass
        time.sleep(0.3)
    raise AssertionError(f"timed out waiting for {what}")


def wait_until_ready() -> None:
    wait_for("the node to be ready", lambda: urlopen(f"{GATEWAY}/health/ready", timeout=30).status == 200)


def ctl(arguments: str) -> str:
    return sh(f"only1mcp ctl {arguments} --tenant acme")


def create_tenant() -> str:
    """Registers the demo server, and returns the API key of a sample user."""
    sh("only1mcp ctl tenant create acme")
    ctl("upstream add demo --command /usr/bin/only1mcp --arg demo --arg=--stdio")
    ctl("principal create sample")
    ctl("role put all-tools --permission 'ToolExecute(*)'")
    ctl("grant create --principal sample --role all-tools")
    return ctl("key create --principal sample --wait")


def run_checks(*checks: tuple[Callable[[], None], str]) -> None:
    """Runs each check, and its command for logs if it fails. `machine.sh` looks for the last line."""
    for check, logs in checks:
        earlier = len(failures)
        try:
            check()
        except Exception:
            traceback.print_exc()
            failures.append(check.__name__)
        if len(failures) > earlier:
            print(sh(f"{logs} || true"))
    print(f"the release check failed: {failures}" if failures else "the release check passed")


class Session:
    def __init__(self, key: str, gateway: str = GATEWAY) -> None:
        self.url = f"{gateway}/mcp"
        self.headers = {
            "Authorization": f"Bearer {key}",
            "Content-Type": "application/json",
            "Accept": "application/json, text/event-stream",
            "MCP-Protocol-Version": "2025-11-25",
        }
        client = {"name": "release-check", "version": "1"}
        params = {"protocolVersion": "2025-11-25", "capabilities": {}, "clientInfo": client}
        self.post(id=0, method="initialize", params=params)
        self.post(method="notifications/initialized")

    def post(self, **message: object) -> str:
        request = Request(self.url, json.dumps({"jsonrpc": "2.0", **message}).encode(), self.headers)
        try:
            response = urlopen(request, timeout=300)
        except HTTPError as error:
            return error.read().decode()
        if session := response.headers["Mcp-Session-Id"]:
            self.headers["Mcp-Session-Id"] = session
        return response.read().decode()

    def call(self, tool: str, **arguments: object) -> str:
        """Returns the text of the result, or else the whole response."""
        body = self.post(id=str(time.time_ns()), method="tools/call", params={"name": tool, "arguments": arguments})
        message = [line.removeprefix("data:") for line in body.splitlines() if '"jsonrpc"' in line][-1]
        result = json.loads(message).get("result")
        return result["content"][0]["text"] if result and not result.get("isError") else message
