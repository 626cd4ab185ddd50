"""A stdio MCP server that keeps a note in its home directory, as memory servers and browsers keep their data."""

import json
import os
import signal
import sys
import threading
import time
from pathlib import Path
from typing import Any

Json = dict[str, Any]
NOTE = Path.home() / "note"
capabilities: Json = {}
unsaved: list[str] = []


def call(name: str, text: str) -> str:
    if name == "store":
        NOTE.write_text(text)
    if name == "remember":
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
        unsaved.append(text)
    if name == "defer":
        threading.Timer(0.5, NOTE.write_text, [text]).start()
    if name == "read":
        try:
            return Path(text).read_text()
        except OSError as error:
            return type(error).__name__
    answers = {"home": str(Path.home()), "pid": str(os.getpid()), "capabilities": " ".join(capabilities)}
    return answers.get(name) or (NOTE.read_text() if NOTE.exists() else "nothing")


def result(method: str, params: Json) -> Json:
    if method == "initialize":
        time.sleep(float(os.environ.get("START_SECONDS", "0")))
        capabilities.update(params["capabilities"])
        offers: Json = {"tools": {}, "resources": {}}
        return {"protocolVersion": "2025-06-18", "capabilities": offers, "serverInfo": {"name": "notes"}}
    if method == "tools/list":
        names = ["store", "remember", "defer", "recall", "read", "home", "pid", "capabilities"]
        return {"tools": [{"name": name, "inputSchema": {"type": "object"}} for name in names]}
    if method == "resources/list":
        return {"resources": [{"uri": "note://1", "name": NOTE.read_text()}] if NOTE.exists() else []}
    if method == "tools/call":
        text = call(params["name"], params["arguments"].get("text", ""))
        return {"content": [{"type": "text", "text": text}]}
    return {}


for line in sys.stdin:
    message = json.loads(line)
    if "id" in message and "method" in message:
        answer = result(message["method"], message.get("params", {}))
        print(json.dumps({"jsonrpc": "2.0", "id": message["id"], "result": answer}), flush=True)

if unsaved:
    if unsaved[-1] == "on SIGTERM":
        signal.sigwait([signal.SIGTERM])
    time.sleep(1)
    print("saving", file=sys.stderr, flush=True)
    NOTE.write_text(unsaved[-1])
