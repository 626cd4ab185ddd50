"""A server without dependencies, whose tool `run` returns the output of a shell command. Usage: shell.py"""

import json
import subprocess
import sys

RESULTS: dict[str, object] = {
    "initialize": {
        "protocolVersion": "2025-06-18",
        "capabilities": {"tools": {}},
        "serverInfo": {"name": "shell", "version": "1"},
    },
    "tools/list": {"tools": [{"name": "run", "inputSchema": {"type": "object"}}]},
}

for line in sys.stdin:
    message = json.loads(line)
    if "id" not in message:
        continue
    result = RESULTS.get(message["method"], {})
    if message["method"] == "tools/call":
        output = subprocess.getoutput("exec < /dev/null; " + message["params"]["arguments"]["command"])
        result = {"content": [{"type": "text", "text": output}]}
    print(json.dumps({"jsonrpc": "2.0", "id": message["id"], "result": result}), flush=True)
