"""Uses Connect's Python client with its defaults, which are binary messages and gzip."""

import os
from collections.abc import Callable
from pathlib import Path

from connectrpc.code import Code
from connectrpc.errors import ConnectError
from gen.admin_records_connect import RecordsClientSync
from gen.admin_records_pb import WatchRecordsRequest
from gen.admin_roles_connect import RolesClientSync
from gen.admin_roles_pb import GetRoleRequest, PutRoleRequest
from gen.admin_sql_connect import SqlClientSync
from gen.admin_sql_pb import RunQueryRequest
from gen.model_pb import Role
from pyqwest import SyncClient, SyncHTTPTransport

HTTP = SyncClient(SyncHTTPTransport(tls_ca_cert=Path(os.environ["ONLY1MCP_CA"]).read_bytes()))
KEY = {"authorization": f"Bearer {os.environ['ONLY1MCP_KEY']}"}
RECORDS, ROLES, SQL = (
    client(f"https://{os.environ['NODE']}", http_client=HTTP)
    for client in (RecordsClientSync, RolesClientSync, SqlClientSync)
)


def code_of(action: Callable[[], object]) -> Code | None:
    """Returns the code with which a call fails."""
    try:
        action()
    except ConnectError as error:
        return error.code
    return None


def query(text: str, headers: dict[str, str]) -> list:
    """Returns all messages of a stream that ends."""
    return list(SQL.run_query(RunQueryRequest(query=text), headers=headers))


def main() -> None:
    """Watches its own write, and provokes errors in unary calls and in streams."""
    request = WatchRecordsRequest(kinds=["role"])
    watch = RECORDS.watch_records(request, headers=KEY)
    next(watch)
    ROLES.put_role(PutRoleRequest(role=Role(id="connect-py", name="日本")), headers=KEY, timeout_ms=30_000)
    assert next(watch).changed[0].name.name == "connect-py"
    watch.close()
    assert ROLES.get_role(GetRoleRequest(role="connect-py"), headers=KEY).record.role.name == "日本"
    assert "4242" in str(query("SELECT 4200 + 42", KEY))

    # It is small until it is decompressed.
    large = "a" * (5 << 20)
    for expected, action in [
        (Code.NOT_FOUND, lambda: ROLES.get_role(GetRoleRequest(role="nobody"), headers=KEY)),
        (Code.UNAUTHENTICATED, lambda: ROLES.get_role(GetRoleRequest(role="viewer"))),
        (Code.OUT_OF_RANGE, lambda: ROLES.get_role(GetRoleRequest(role=large), headers=KEY)),
        (Code.INVALID_ARGUMENT, lambda: query("SELEKT", KEY)),
        (Code.UNAUTHENTICATED, lambda: query("SELECT 1", {})),
        (Code.OUT_OF_RANGE, lambda: query(large, KEY)),
        (Code.DEADLINE_EXCEEDED, lambda: list(RECORDS.watch_records(request, headers=KEY, timeout_ms=1000))),
    ]:
        code = code_of(action)
        assert code == expected, (code, expected)


main()
