"""A stdio MCP server whose tools do what ordinary servers do to the machine around them."""

import json
import multiprocessing
import os
import socket
import subprocess
import sys
import time
from pathlib import Path


def pool() -> object:
    with multiprocessing.Pool(2) as workers:
        return sum(workers.map(abs, [-1, -2, -3]))


def interfaces() -> object:
    return socket.if_nameindex()


def read(path: str) -> object:
    return len(Path(path.replace("PARENT", str(os.getppid()))).read_bytes())


def slow() -> object:
    Path.home().joinpath("slow-call").touch()
    time.sleep(4)
    return "finished"


def orphan() -> object:
    return subprocess.run([sys.executable, "-c", "import os; os.fork()"], check=True).returncode


def allocate(processes: int, mib: int) -> object:
    code = f"import time; held = [b'x' * (1 << 20) for _ in range({mib})]; time.sleep(20)"
    children = [subprocess.Popen([sys.executable, "-c", code]) for _ in range(processes)]
    return [child.wait() for child in children]


TOOLS = {tool.__name__: tool for tool in (pool, interfaces, read, slow, orphan, allocate)}


def answer(method: str, params: dict) -> dict:
    if method == "initialize":
        info = {"name": "guest", "version": "1"}
        return {"result": {"protocolVersion": "2025-11-25", "capabilities": {"tools": {}}, "serverInfo": info}}
    if method == "tools/list":
        return {"result": {"tools": [{"name": name, "inputSchema": {"type": "object"}} for name in TOOLS]}}
    if method == "tools/call":
        try:
            text = str(TOOLS[params["name"]](**params["arguments"]))
        except OSError as error:
            text = repr(error)
        return {"result": {"content": [{"type": "text", "text": text}]}}
    return {"result": {}} if method == "ping" else {"error": {"code": -32601, "message": "unknown method"}}


for request in map(json.loads, sys.stdin):
    if "id" in request:
        response = answer(request["method"], request.get("params", {}))
        print(json.dumps({"jsonrpc": "2.0", "id": request["id"], **response}), flush=True)
