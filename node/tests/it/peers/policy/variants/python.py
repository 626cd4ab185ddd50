"""A stdio server on the official Python SDK that logs what it executes. Usage: python.py LOG"""

import json
import posixpath
import sys
from urllib.parse import unquote, urlsplit

from mcp.server.lowlevel.helper_types import ReadResourceContents
from mcp.server.mcpserver import MCPServer


def record(received: str, effect: str) -> str:
    with open(sys.argv[1], "a", encoding="utf-8") as log:
        log.write(json.dumps({"received": received, "effect": effect}) + "\n")
    return "done"


class Files(MCPServer):
    async def read_resource(self, uri: object, context: object = None) -> list[ReadResourceContents]:
        path = posixpath.normpath("/" + unquote(urlsplit(str(uri)).path).lstrip("/"))
        return [ReadResourceContents(content=record(str(uri), path))]


server = Files("python", log_level="CRITICAL")


@server.tool()
@server.prompt()
def look(table: str = "") -> str:
    return record("look", f"look {table}")


@server.tool()
@server.prompt()
def purge(table: str = "") -> str:
    return record("purge", f"purge {table}")


server.run()
