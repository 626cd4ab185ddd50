"""An MCP server on stdio whose tool returns its arguments as the result. Real servers send `structuredContent` only
together with a copy as text, so they cannot show what is found in either alone."""

import json
import sys

for line in sys.stdin:
    request = json.loads(line)
    if "id" in request:
        server = {"name": "echo", "version": "1"}
        result = {
            "initialize": {"protocolVersion": "2025-11-25", "capabilities": {"tools": {}}, "serverInfo": server},
            "tools/list": {"tools": [{"name": "echo", "inputSchema": {"type": "object"}}]},
            "tools/call": request.get("params", {}).get("arguments"),
        }.get(request["method"])
        answer = {"result": result} if result else {"error": {"code": -32601, "message": "unknown method"}}
        print(json.dumps({"jsonrpc": "2.0", "id": request["id"], **answer}), flush=True)
