"""The MCP SDK for Python, which prefers 2026-07-28. Reads its endpoint and then requests, until `null`."""

import asyncio
import json
import sys
from contextlib import AsyncExitStack
from typing import Any

import mcp_types as types
from mcp import Client, StdioServerParameters
from mcp.client.streamable_http import create_mcp_http_client, streamable_http_client
from mcp.shared.exceptions import MCPError
from pydantic import BaseModel

Json = dict[str, Any]
METHODS = {
    "tools/list": "list_tools",
    "tools/call": "call_tool",
    "prompts/list": "list_prompts",
    "prompts/get": "get_prompt",
    "resources/list": "list_resources",
    "resources/templates/list": "list_resource_templates",
    "resources/read": "read_resource",
}
events: list[Json] = []


def plain(model: BaseModel | None) -> Json | None:
    return model and model.model_dump(mode="json", by_alias=True, exclude_unset=True)


async def read() -> Json | None:
    return json.loads(await asyncio.to_thread(sys.stdin.readline))


def write(value: object) -> None:
    print(json.dumps(value), flush=True)


async def connect(stack: AsyncExitStack, endpoint: Json, answers: Json) -> Client:
    async def elicit(_context: object, params: BaseModel) -> types.ElicitResult:
        events.append({"method": "elicitation/create", "params": plain(params)})
        return types.ElicitResult.model_validate(answers["elicitation"])

    async def sample(_context: object, params: BaseModel) -> types.CreateMessageResult:
        events.append({"method": "sampling/createMessage", "params": plain(params)})
        return types.CreateMessageResult.model_validate(answers["sampling"])

    async def notice(message: BaseModel | Exception) -> None:
        events.append({"complaint": str(message)} if isinstance(message, Exception) else plain(message))

    if "url" in endpoint:
        http = await stack.enter_async_context(create_mcp_http_client(headers=endpoint["headers"]))
        server = streamable_http_client(endpoint["url"], http_client=http)
    else:
        server = StdioServerParameters(**endpoint)
    client = Client(server, elicitation_callback=elicit, sampling_callback=sample, message_handler=notice)
    return await stack.enter_async_context(client)


async def perform(client: Client, request: Json) -> Json:
    async def on_progress(*_: object) -> None:
        if request.get("cancel"):
            call.cancel()

    options = {"progress_callback": on_progress} if request.get("progress") or request.get("cancel") else {}
    call = asyncio.create_task(getattr(client, METHODS[request["method"]])(**request["params"], **options))
    try:
        return {"result": plain(await call)}
    except asyncio.CancelledError:
        return {"canceled": True}
    except MCPError as error:
        return {"error": {"code": error.code, "message": error.message, "data": error.data}}


async def main() -> None:
    async with AsyncExitStack() as stack:
        client = await connect(stack, **await read())
        write({"info": plain(client.server_info), "instructions": client.instructions})
        while request := await read():
            write(await perform(client, request))
        seen = list(events)
    write(seen)


asyncio.run(main())
