"""Clients of the MCP SDK for Python, version 1 or 2: one for each connection to a port, because Python starts slowly.

A connection sends lines of JSON: the URLs of the server and the callback, and then a text for each call. It gets
`text`, `error`, or `open` with a URL for the browser, to which it replies with the callback's parameters.
"""

import asyncio
import json
import sys
from contextlib import AsyncExitStack
from importlib.metadata import version
from typing import Any

import mcp
from mcp.client.auth import OAuthClientProvider
from mcp.client.streamable_http import create_mcp_http_client, streamable_http_client
from mcp.shared import auth

IS_FIRST_SDK = version("mcp").startswith("1.")
Json = dict[str, Any]


class Storage:
    tokens: auth.OAuthToken | None = None
    client: auth.OAuthClientInformationFull | None = None

    async def get_tokens(self) -> auth.OAuthToken | None:
        return self.tokens

    async def set_tokens(self, tokens: auth.OAuthToken) -> None:
        self.tokens = tokens

    async def get_client_info(self) -> auth.OAuthClientInformationFull | None:
        return self.client

    async def set_client_info(self, client: auth.OAuthClientInformationFull) -> None:
        self.client = client


async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    async def read() -> Json:
        return json.loads(await reader.readline() or "{}")

    def write(**message: str) -> None:
        writer.write(json.dumps(message).encode() + b"\n")

    async def open_browser(url: str) -> None:
        write(open=url)

    async def callback() -> object:
        found = await read()
        return (found["code"], found["state"]) if IS_FIRST_SDK else auth.AuthorizationCodeResult(**found)

    urls = await read()
    metadata = auth.OAuthClientMetadata(
        redirect_uris=[urls["callback"]], token_endpoint_auth_method="client_secret_post"
    )
    provider = OAuthClientProvider(urls["server"], metadata, Storage(), open_browser, callback)
    try:
        async with AsyncExitStack() as stack:
            request = await read()
            http = await stack.enter_async_context(create_mcp_http_client(auth=provider))
            transport = streamable_http_client(urls["server"], http_client=http)
            if IS_FIRST_SDK:
                incoming, outgoing, _ = await stack.enter_async_context(transport)
                client = await stack.enter_async_context(mcp.ClientSession(incoming, outgoing))
                await client.initialize()
            else:
                client = await stack.enter_async_context(mcp.Client(transport))
            while request:
                write(text=(await client.call_tool("echo", request)).content[0].text)
                request = await read()
    except Exception as error:
        write(error=repr(error))
    writer.close()


async def main() -> None:
    server = await asyncio.start_server(serve, "127.0.0.1", int(sys.argv[1]))
    await server.serve_forever()


asyncio.run(main())
