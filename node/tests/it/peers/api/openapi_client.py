"""Uses the client that openapi-generator made for Python, as the operator."""

import json
import os
import re
import uuid
from collections.abc import Callable
from pathlib import Path

import only1mcp as api
from pydantic import ValidationError

CLIENT = api.ApiClient(
    api.Configuration(
        host=f"https://{os.environ['NODE']}",
        ssl_ca_cert=os.environ["ONLY1MCP_CA"],
        access_token=os.environ["ONLY1MCP_KEY"],
    ),
)
RECORDS, ROLES = api.RecordsApi(CLIENT), api.RolesApi(CLIENT)
READS = ("Get", "List", "Status", "WhoAmI", "Query", "Describe", "Summarize", "Survey", "Forecast")


def error_of(action: Callable[[], object]) -> Exception | None:
    """Returns the error of the client or the server."""
    try:
        action()
    except (api.ApiException, ValidationError) as error:
        return error
    return None


def write() -> None:
    """Creates records, typed and in both forms of a file."""
    role = api.Role(tenant="acme", id="py", name="Python", constraints=api.Constraints(cost_limit_daily_usd="12.50"))
    request = api.PutRoleRequest(role=role, options=api.WriteOptions(command_id=str(uuid.uuid4()), if_revision="0"))
    assert ROLES.roles_put_role(request).result.log_index == ROLES.roles_put_role(request).result.log_index
    stored = ROLES.roles_get_role(api.GetRoleRequest(tenant="acme", role="py"), connect_timeout_ms=9000).record.role
    assert (str(stored.constraints.cost_limit_daily_usd), stored.created_by) == ("12.5", "system/root"), stored
    for name, file in [("object", {"notes": [{"id": "object"}]}), ("text", "notes: [{id: text}]")]:
        [change] = RECORDS.records_apply(api.ApplyRequest(file=file)).differences
        assert (change.action, change.after.plain.note.id) == ("ACTION_CREATE", name), change


def fail() -> None:
    """Provokes an error in the client, and one in the server."""
    missing = error_of(lambda: api.Budget(id="monthly")).errors()
    assert [error["loc"][0] for error in missing] == ["measure", "period", "amount"], missing
    error = error_of(lambda: ROLES.roles_list_roles(api.ListRolesRequest(page_size=1001)))
    assert (error.status, error.data.reason, error.data.metadata["field"]) == (400, "INVALID", "page_size"), error


def round_trip() -> None:
    """Parses the records of every kind. Sending them back changes nothing."""
    for tenant in ("system", "acme"):
        for kind in RECORDS.records_list_kinds(api.ListKindsRequest(tenant=tenant)).kinds:
            listed = RECORDS.records_list_records(api.ListRecordsRequest(tenant=tenant, kind=kind.name)).records
            if kind.name in ("tenant", "principal", "role", "grant", "upstream", "alert", "price", "provider"):
                wanted = [api.WantedRecord(record=one.record) for one in listed]
                response = RECORDS.records_apply(api.ApplyRequest(records=wanted, dry_run=True))
                assert (response.differences, response.unchanged) == ([], len(listed)), response


def read() -> None:
    """Parses the response of every method that only reads and requires nothing, and receives a stream."""
    document, parsed = json.loads(Path("openapi.json").read_text()), 0
    for path in document["paths"].values():
        service, method = path["post"]["operationId"].split("_")
        name = path["post"]["requestBody"]["content"]["application/json"]["schema"]["$ref"].split("/")[-1]
        if method.startswith(READS) and "required" not in document["components"]["schemas"][name]:
            function = re.sub("(?<=.)(?=[A-Z])", "_", service + method).lower()
            # A request without fields has no class.
            request = getattr(api, name).from_dict({"tenant": "acme"}) if hasattr(api, name) else {}
            getattr(getattr(api, f"{service}Api")(CLIENT), function)(request)
            parsed += 1
    assert parsed >= 40, parsed
    events = api.SqlApi(CLIENT).sql_run_query(api.RunQueryRequest(query="SELECT 1"))
    assert events.endswith("event: end\ndata: {}\n\n"), events


write()
fail()
round_trip()
read()
