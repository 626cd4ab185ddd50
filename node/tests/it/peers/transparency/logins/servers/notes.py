"""A server with the authorization server of the MCP SDK for Python, version 1 or 2, or with FastMCP's."""

import json
import secrets
import sys
import time
from typing import Any

from mcp.server.auth.provider import (
    AccessToken,
    AuthorizationCode,
    AuthorizationParams,
    RefreshToken,
    construct_redirect_uri,
)
from mcp.server.auth.settings import AuthSettings, ClientRegistrationOptions
from mcp.shared.auth import OAuthClientInformationFull as Client
from mcp.shared.auth import OAuthToken

LIFETIME_S = 3600


class Provider:
    """The storage that the SDK leaves to its users. It agrees to every login, and rotates refresh tokens."""

    def __init__(self) -> None:
        self.clients: dict[str, Client] = {}
        self.codes: dict[str, AuthorizationCode] = {}
        self.access_tokens: dict[str, AccessToken] = {}
        self.refresh_tokens: dict[str, RefreshToken] = {}

    async def get_client(self, client_id: str) -> Client | None:
        return self.clients.get(client_id)

    async def register_client(self, client: Client) -> None:
        self.clients[client.client_id] = client

    async def authorize(self, client: Client, params: AuthorizationParams) -> str:
        code = secrets.token_hex()
        grant = {**dict(params), "scopes": params.scopes or [], "client_id": client.client_id}
        self.codes[code] = AuthorizationCode(code=code, expires_at=time.time() + LIFETIME_S, **grant)
        return construct_redirect_uri(str(params.redirect_uri), code=code, state=params.state)

    async def load_authorization_code(self, _client: Client, code: str) -> AuthorizationCode | None:
        return self.codes.get(code)

    async def exchange_authorization_code(self, _client: Client, code: AuthorizationCode) -> OAuthToken:
        return self.issue(self.codes.pop(code.code))

    async def load_refresh_token(self, _client: Client, token: str) -> RefreshToken | None:
        return self.refresh_tokens.get(token)

    async def exchange_refresh_token(self, _client: Client, token: RefreshToken, _scopes: list[str]) -> OAuthToken:
        return self.issue(self.refresh_tokens.pop(token.token))

    async def load_access_token(self, token: str) -> AccessToken | None:
        return self.access_tokens.get(token)

    def issue(self, grant: AuthorizationCode | RefreshToken) -> OAuthToken:
        access, refresh = secrets.token_hex(), secrets.token_hex()
        granted = {"client_id": grant.client_id, "scopes": grant.scopes}
        self.access_tokens[access] = AccessToken(token=access, **granted)
        self.refresh_tokens[refresh] = RefreshToken(token=refresh, **granted)
        return OAuthToken(access_token=access, expires_in=LIFETIME_S, refresh_token=refresh)


def echo(text: str) -> str:
    """Returns the text."""
    return text


def main(options: dict[str, Any]) -> None:
    origin, address = options["origin"], {"host": "127.0.0.1", "port": options["port"]}
    shared = {
        "client_registration_options": ClientRegistrationOptions(enabled=True, valid_scopes=options.get("scopes")),
        "required_scopes": options.get("requiredScopes"),
    }
    auth = AuthSettings(issuer_url=origin, resource_server_url=f"{origin}/mcp", **shared)
    if options["sdk"] == "fastmcp":
        from fastmcp import FastMCP
        from fastmcp.server.auth.providers.in_memory import InMemoryOAuthProvider

        FastMCP("notes", tools=[echo], auth=InMemoryOAuthProvider(base_url=origin, **shared)).run("http", **address)
    elif options["sdk"] == "python-1":
        from mcp.server.fastmcp import FastMCP

        server = FastMCP("notes", auth_server_provider=Provider(), auth=auth, **address)
        server.add_tool(echo)
        server.run("streamable-http")
    else:
        from mcp.server.mcpserver import MCPServer

        server = MCPServer("notes", auth_server_provider=Provider(), auth=auth)
        server.add_tool(echo)
        server.run("streamable-http", **address)


main(json.loads(sys.argv[1]))
