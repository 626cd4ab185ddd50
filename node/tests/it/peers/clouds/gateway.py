"""Starts one node, and runs `ctl` against it. The scripts' arguments: BINARY PEERS."""

import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

BINARY, PEERS = sys.argv[1], Path(sys.argv[2])
BASE_PORT = 7100
URL = f"http://127.0.0.1:{BASE_PORT + 10}"


def until(holds: Callable[[], object]) -> None:
    for _ in range(1800):
        if holds():
            return
        time.sleep(0.1)
    raise AssertionError(f"never: {holds}")


class Gateway:
    def __init__(self, directory: Path) -> None:
        self.directory = directory
        keys = json.loads((directory / "dev.json").read_text())
        self.operator, self.key = keys["root_key"], keys["tenants"][0]["keys"]["admin"]

    def run(self, line: str, key: str = "") -> subprocess.CompletedProcess[str]:
        environment = {
            "ONLY1MCP_ENDPOINT": f"https://127.0.0.1:{BASE_PORT + 12}",
            "ONLY1MCP_CA": str(self.directory / "pki/ca.pem"),
            "ONLY1MCP_KEY": key or self.operator,
            "ONLY1MCP_TENANT": "acme",
            "SECRET": "sample-Secret-0123456789",
        }
        command = [BINARY, "ctl", *line.split(), "--output", "json"]
        return subprocess.run(command, env=environment, capture_output=True, text=True, check=False)

    def ctl(self, line: str) -> Any:  # noqa: ANN401
        done = self.run(line)
        assert done.returncode == 0, f"{line}: {done.stdout}{done.stderr}"
        return json.loads(done.stdout)

    def costs(self, count: int) -> list[dict[str, Any]]:
        """Waits for so many cost records."""

        def read() -> list[str]:
            return self.run("cost export --from 1h").stdout.splitlines()

        until(lambda: len(read()) >= count)
        return [json.loads(line) for line in read()]


@contextmanager
def gateway(environment: dict[str, str]) -> Iterator[Gateway]:
    with tempfile.TemporaryDirectory() as scratch:
        directory, log = Path(scratch, "dev"), Path(scratch, "log")
        command = [BINARY, "dev", "--nodes", "1", "--dir", str(directory), "--base-port", str(BASE_PORT)]
        with log.open("w") as output:
            process = subprocess.Popen(command, env={**os.environ, **environment}, stdout=output, stderr=output)
        try:
            until(lambda: process.poll() is not None or "Ctrl-C" in log.read_text())
            assert process.poll() is None, log.read_text()
            started = Gateway(directory)
            started.ctl("tenant update acme --quota max_backends=unlimited --quota max_requests_per_minute=unlimited")
            yield started
        finally:
            process.terminate()
            process.wait()
