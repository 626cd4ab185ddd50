"""Writes records in the formats that tools return."""

import base64
import csv
import html
import io
import json
from collections.abc import Callable
from xml.etree import ElementTree

from values import Record

Writer = Callable[[list[Record]], str]


def one_line(value: str) -> str:
    return value.replace("\n", "\\n")


def quoted(value: str) -> str:
    return f'"{value}"' if " " in value or "#" in value else value


def title(label: str) -> str:
    return label.upper() if len(label) == 3 else label.replace("_", " ").capitalize()


def camel(label: str) -> str:
    return label[0] + label.title().replace("_", "")[1:]


def fields(field: Callable[[str, str], str], record: str = "{}\n\n", between: str = "\n", whole: str = "{}") -> Writer:
    return lambda rows: whole.format(
        "".join(record.format(between.join(map(field, row, row.values()))) for row in rows)
    )


def compact(value: object) -> str:
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False)


def delimited(rows: list[Record], delimiter: str = ",") -> str:
    out = io.StringIO()
    csv.writer(out, delimiter=delimiter).writerows([rows[0], *(row.values() for row in rows)])
    return out.getvalue()


def padded(rows: list[Record]) -> list[list[str]]:
    """Returns the header, a rule and the rows, with the cells of each column equally wide."""
    lines = [list(rows[0]), *([one_line(value) for value in row.values()] for row in rows)]
    widths = [max(map(len, column)) for column in zip(*lines, strict=True)]
    lines.insert(1, ["-" * width for width in widths])
    return [list(map(str.ljust, line, widths)) for line in lines]


def html_table(rows: list[Record]) -> str:
    header = "".join(f"<th>{title(label)}</th>" for label in rows[0])
    body = fields(lambda _, value: f"<td>{html.escape(value)}</td>", "<tr>{}</tr>\n", "")(rows)
    return f"<table>\n<tr>{header}</tr>\n{body}</table>\n"


def yaml_field(label: str, value: str) -> str:
    return f"{label}: " + (f"|\n{value}".replace("\n", "\n    ") if "\n" in value else value)


def sql(rows: list[Record]) -> str:
    statement = f"INSERT INTO records ({', '.join(rows[0])}) VALUES ({{}});\n"
    return fields(lambda _, value: f"'{value}'", statement, ", ")(rows)


def fhir(patients: list[Record]) -> str:
    def resource(row: Record) -> object:
        labeled = zip(["SS", "MR", "MB"], list(row.items())[1:4], strict=True)
        system = "http://terminology.hl7.org/CodeSystem/v2-0203"
        identifiers = [
            {"type": {"coding": [{"system": system, "code": code}], "text": title(label)}, "value": value}
            for code, (label, value) in labeled
        ]
        return {"resource": {"resourceType": "Patient", "identifier": identifiers, "active": True}}

    return json.dumps({"resourceType": "Bundle", "entry": [resource(row) for row in patients]}, indent=2)


env = fields(lambda label, value: f"{label.upper()}={quoted(value)}")
yaml = fields(yaml_field, "- {}\n", "\n  ")

# By the end of the file's name.
FORMATS: dict[str, Writer] = {
    "env": env,
    "crlf.env": lambda rows: env(rows).replace("\n", "\r\n"),
    "sh": fields(lambda label, value: f"export {label.upper()}='{value}'"),
    "properties": fields(lambda label, value: f"app.{label}={one_line(value)}"),
    "toml": fields(lambda label, value: f"{label} = {compact(value)}", "[[record]]\n{}\n\n"),
    "yaml": yaml,
    "pod.yaml": fields(
        lambda label, value: f"- name: {label.upper()}\n  {yaml_field('value', value)}", "---\nenv:\n{}\n"
    ),
    "base64.yaml": fields(
        lambda label, value: f"  {label}: {base64.b64encode(value.encode()).decode()}", "---\nkind: Secret\ndata:\n{}\n"
    ),
    "indented.json": lambda rows: json.dumps(rows, indent=2, ensure_ascii=False),
    "compact.json": lambda rows: compact([{camel(label): value for label, value in row.items()} for row in rows]),
    "nested.json": lambda rows: compact({"status": 200, "body": compact(rows)}),
    "ascii.json": lambda rows: json.dumps(rows, separators=(",", ":")).replace("/", "\\/"),
    "base64.json": lambda rows: compact(
        {"encoding": "base64", "content": base64.b64encode(env(rows).encode()).decode()}
    ),
    "jsonl": lambda rows: "".join(compact(row) + "\n" for row in rows),
    "py": lambda rows: f"RECORDS = {rows!r}\n",
    "csv": delimited,
    "semicolons.csv": lambda rows: "\ufeff" + delimited(rows, ";"),
    "tsv": lambda rows: delimited(rows, "\t"),
    "md": lambda rows: "".join(f"| {' | '.join(line)} |\n" for line in padded(rows)),
    "columns.txt": lambda rows: "".join("  ".join(line).rstrip() + "\n" for line in padded(rows)),
    "html": html_table,
    "elements.xml": fields(
        lambda label, value: f"  <{label}>{html.escape(value)}</{label}>",
        "<row>\n{}\n</row>\n",
        whole="<rows>\n{}</rows>\n",
    ),
    "attributes.xml": fields(
        lambda label, value: f'{camel(label)}="{html.escape(value)}"'.replace("\n", "&#10;"),
        "<row {}/>\n",
        " ",
        "<rows>\n{}</rows>\n",
    ),
    "sql": sql,
    "log": fields(lambda label, value: f"{label}={quoted(one_line(value))}", "2026-03-02T10:15:00Z INFO {}\n", " "),
    "colors.log": fields(lambda label, value: f"\x1b[1;34m{label}\x1b[0m: \x1b[32m{value}\x1b[0m"),
    "numbered.txt": lambda rows: "".join(f"{n:6}\t{line}\n" for n, line in enumerate(yaml(rows).splitlines(), 1)),
    "letter.txt": fields(lambda label, value: f"• {title(label)}: “{value}”".replace(": ", ":\u00a0")),
}


def shape(suffix: str, text: str) -> object:
    """Returns what masking must keep of a file: its keys, tags or cells. `None` for a format without a parser here."""

    def keys(value: object) -> object:
        if isinstance(value, dict):
            return {key: keys(inner) for key, inner in value.items()}
        return list(map(keys, value)) if isinstance(value, list) else None

    try:
        if suffix.endswith("json"):
            return keys(json.loads(text))
        if suffix.endswith(("xml", "html")):
            return [(element.tag, list(element.attrib)) for element in ElementTree.fromstring(text).iter()]
    except (ValueError, ElementTree.ParseError) as error:
        return error
    if delimiter := {"csv": ",", "semicolons.csv": ";", "tsv": "\t"}.get(suffix):
        header, *rows = csv.reader(io.StringIO(text), delimiter=delimiter)
        return header, list(map(len, rows))
    return None
