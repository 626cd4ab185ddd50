"""Compares what the real Presidio finds through the gateway in `structuredContent` and in text of several formats."""

import json
import subprocess
import sys
from pathlib import Path

from formats import FORMATS, compact, shape
from kit import PEERS, SEED, Tenant, percent, print_table, share, stdio
from people import contacts
from values import Record

HERE = Path(__file__).resolve().parent
ANALYZER = HERE.parents[4] / "api/mcp/gateway/tests/it/presidio.py"
ENTITIES = {"name": "PERSON", "email": "EMAIL_ADDRESS", "phone": "PHONE_NUMBER"}
STRUCTURED = "structuredContent"
TEXTS = "indented.json compact.json nested.json ascii.json py csv tsv md elements.xml attributes.xml yaml"
GAP_POINTS_MAX = 5


def delivered(tenant: Tenant, form: str, rows: list[Record]) -> str:
    if form == STRUCTURED:
        return compact(tenant.result("up__echo", {"content": [], form: {"rows": rows}})[form])
    return tenant.result("up__echo", {"content": [{"type": "text", "text": FORMATS[form](rows)}]})["content"][0]["text"]


def is_hidden(value: str, text: str) -> bool:
    last_word = value.rpartition(" ")[2]
    return last_word not in text and json.dumps(last_word)[1:-1] not in text


def main(port: int) -> None:
    tenant = Tenant("recall", [stdio("up", [sys.executable, str(HERE / "echo.py")])])
    checker = {"id": "names", "type": "presidio", "url": f"http://127.0.0.1:{port}/analyze", "timeout": "1m"}
    tenant.apply(
        checkers=[{**checker, "entities": list(ENTITIES.values()), "score_percent_min": 50}],
        inspection_rules=[{"id": "names", "tools": "*", "checker": "names", "places": ["results"], "action": "mask"}],
    )
    lists, found, damaged = [contacts(SEED + offset) for offset in range(3)], {}, set()
    for form in [STRUCTURED, *TEXTS.split()]:
        texts = [(rows, delivered(tenant, form, rows)) for rows in lists]
        found[form] = [[is_hidden(row[field], text) for rows, text in texts for row in rows] for field in ENTITIES]
        for rows, text in texts:
            if form != STRUCTURED and shape(form, text) != shape(form, FORMATS[form](rows)):
                damaged.add(form)
    print_table(["form", *ENTITIES.values()], ([form, *map(share, columns)] for form, columns in found.items()))
    assert not damaged, f"the structure changed: {damaged}"
    for form, columns in found.items():
        for own, structured in zip(columns, found[STRUCTURED], strict=True):
            assert percent(structured) > 50 and percent(own) >= percent(structured) - GAP_POINTS_MAX, form


with subprocess.Popen(
    [PEERS / "bin/presidio-python", ANALYZER, PEERS / "spacy/model"], stdout=subprocess.PIPE
) as server:
    try:
        assert server.stdout
        main(int(server.stdout.readline()))
    finally:
        server.kill()
