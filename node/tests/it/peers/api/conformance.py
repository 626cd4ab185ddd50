"""Validates the OpenAPI document, and compares JSON responses with it and with protobuf's own JSON parser.

It runs in a directory with openapi.json and descriptors.bin, with the variables of the admin API's guide.
"""

import json
import os
import ssl
import urllib.error
import urllib.request
from pathlib import Path

from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from jsonschema import Draft202012Validator
from openapi_spec_validator import validate

TLS = ssl.create_default_context(cafile=os.environ["ONLY1MCP_CA"])
HEADERS = {"Authorization": f"Bearer {os.environ['ONLY1MCP_KEY']}", "Content-Type": "application/json"}
READS = ("Get", "List", "Status", "WhoAmI", "Query", "Describe", "Report", "Verify")


def request(path: str, body: bytes | None) -> tuple[int, dict]:
    """Returns the status and the JSON of a response."""
    sent = urllib.request.Request(f"https://{os.environ['NODE']}{path}", body, HEADERS)
    try:
        with urllib.request.urlopen(sent, context=TLS) as response:
            return response.status, json.load(response)
    except urllib.error.HTTPError as error:
        return error.code, json.load(error)


def main() -> None:
    """Calls every unary method that only reads."""
    document = json.loads(Path("openapi.json").read_text())
    assert request("/openapi.json", None) == (200, document)
    validate(document)
    pool = descriptor_pool.DescriptorPool()
    for file in descriptor_pb2.FileDescriptorSet.FromString(Path("descriptors.bin").read_bytes()).file:
        pool.Add(file)
    succeeded = 0
    for path in document["paths"]:
        method = pool.FindMethodByName(path[1:].replace("/", "."))
        if method.server_streaming or not method.name.startswith(READS):
            continue
        field = method.input_type.fields_by_name.get("tenant")
        status, response = request(path, b'{"tenant": "acme"}' if field else b"{}")
        name = method.output_type.name if status == 200 else "Error"
        schema = {"$ref": f"#/components/schemas/{name}", "components": document["components"]}
        Draft202012Validator(schema).validate(response)
        if status == 200:
            # The one field whose JSON differs on purpose.
            text = json.dumps(response)
            standard = json.loads(text, object_hook=lambda o: {k: v for k, v in o.items() if k != "costLimitDailyUsd"})
            json_format.ParseDict(standard, message_factory.GetMessageClass(method.output_type)())
            succeeded += 1
    assert succeeded >= 30, succeeded
    print(succeeded, "methods conform")


main()
