"""Serves sample people over stdio, in each form that a tool can return them. Usage: people.py sdk1|sdk2|fastmcp"""

import json
import sys
from typing import Any

from pydantic import BaseModel


class Person(BaseModel):
    name: str
    ssn: str


PEOPLE = [{"name": "Ann", "ssn": "SECRET-1"}, {"name": "Bob", "ssn": "SECRET-2"}]


def as_text() -> str:
    return json.dumps({"people": PEOPLE})


def as_dict() -> dict[str, Any]:
    return {"people": PEOPLE}


def as_list() -> list[dict[str, str]]:
    return PEOPLE


def as_untyped_list() -> list:
    return PEOPLE


def as_texts() -> list[str]:
    return [json.dumps(person) for person in PEOPLE]


def as_models() -> list[Person]:
    return [Person(**person) for person in PEOPLE]


def as_optional() -> Person | None:
    return Person(**PEOPLE[0])


def as_prose() -> str:
    return "The number of Ann is SECRET-1."


if sys.argv[1] == "sdk1":
    from mcp.server.fastmcp import FastMCP as Server
elif sys.argv[1] == "sdk2":
    from mcp.server.mcpserver import MCPServer as Server
else:
    import fastmcp

    # Its banner would ask PyPI for a newer version.
    fastmcp.settings.show_server_banner = False
    fastmcp.settings.check_for_updates = "off"
    Server = fastmcp.FastMCP

server = Server("people")
for tool in (as_text, as_dict, as_list, as_untyped_list, as_texts, as_models, as_optional, as_prose):
    server.tool()(tool)
server.run()
