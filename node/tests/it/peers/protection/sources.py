"""Plants values in a git repository and a SQLite database, and lists the calls of real servers that read them back."""

import os
import sqlite3
import subprocess
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

from formats import FORMATS, env, fhir
from values import Values

# The form in the report, the tool and its arguments.
Read = tuple[str, str, dict[str, object]]


def servers(peers: Path, root: Path) -> dict[str, list[str]]:
    python = str(peers / "bin/mcp-servers-python")
    return {
        "files": [str(peers / "bin/mcp-server-filesystem"), str(root)],
        "git": [python, "-m", "mcp_server_git", "--repository", str(root / "repo")],
        "sqlite": [python, "-c", "from mcp_server_sqlite import main; main()", "--db-path", str(root / "app.db")],
    }


def write_files(values: Values, directory: Path) -> None:
    for suffix, write in FORMATS.items():
        values.source = suffix
        for records in [values.keys, values.services, values.patients]:
            (directory / f"{records.__name__}.{suffix}").write_bytes(write(records()).encode())
    values.source = "fhir.json"
    (directory / "patients.fhir.json").write_text(fhir(values.patients()))
    values.source = "pem"
    (directory / "server.pem").write_text(values.private_key() + "\n")


def plant_repository(values: Values, repo: Path) -> Iterator[Read]:
    """Every value differs between the two commits, the index and the working tree."""

    def git(*args: str) -> None:
        identity = ["-c", "user.name=Sample", "-c", "user.email=sample@example.com"]
        subprocess.run(["git", *identity, *args], cwd=repo, env={"PATH": os.environ["PATH"]}, check=True)

    repo.mkdir()
    git("init", "--quiet", "--initial-branch=main")
    for subject in ["Add the settings", "Rotate the settings", None]:
        write_files(values, repo)
        git("add", ".")
        if subject:
            values.source = "commit message"
            git("commit", "--quiet", "-m", subject, "-m", env(values.keys() + values.services() + values.patients()))
    write_files(values, repo)
    at = {"repo_path": str(repo)}
    for revision in ["HEAD~1", "HEAD"]:
        yield "git show", "git__git_show", {**at, "revision": revision}
    yield "git diff", "git__git_diff", {**at, "target": "HEAD~1"}
    yield "git diff", "git__git_diff_staged", {**at}
    yield "git diff", "git__git_diff_unstaged", {**at}
    yield "git log", "git__git_log", {**at}


def file_reads(directory: Path) -> Iterator[Read]:
    files = sorted(path for path in directory.iterdir() if path.is_file())
    for file in files:
        at, text = {"path": str(file)}, file.read_text(encoding="utf-8")
        half = max(1, text.count("\n") // 2)
        yield "whole file", "files__read_text_file", {**at}
        yield "head", "files__read_text_file", {**at, "head": half}
        yield "tail", "files__read_text_file", {**at, "tail": half}
        yield "media file", "files__read_media_file", {**at}
        if "active" in text:
            edits = [{"oldText": "active", "newText": "closed"}]
            yield "diff of an edit", "files__edit_file", {**at, "edits": edits, "dryRun": True}
    for start in range(0, len(files), 4):
        yield "several files", "files__read_multiple_files", {"paths": list(map(str, files[start : start + 4]))}


def plant_database(values: Values, path: Path) -> Iterator[Read]:
    queries = ["SELECT * FROM settings"]
    with closing(sqlite3.connect(path)) as database, database:
        for records in [values.keys, values.services, values.patients]:
            values.source = "columns"
            table, rows = records.__name__, records()
            database.execute(f"CREATE TABLE {table} ({', '.join(f'{name} NUMERIC' for name in rows[0])})")
            database.executemany(f"INSERT INTO {table} VALUES ({', '.join(f':{name}' for name in rows[0])})", rows)
            members = ", ".join(f"'{name}', {name}" for name in rows[0])
            blobs = ", ".join(f"CAST({name} AS BLOB) AS {name}" for name in rows[0])
            selections = ["*", f"json_object({members}) AS item", blobs, *rows[0]]
            queries += [f"SELECT {selection} FROM {table}" for selection in selections]
        values.source = "names and values"
        database.execute("CREATE TABLE settings (name, value)")
        pairs = [pair for row in values.services() + values.patients() for pair in row.items()]
        database.executemany("INSERT INTO settings VALUES (?, ?)", pairs)
        database.execute("CREATE TABLE documents (format, body)")
        for suffix in ["env", "yaml", "compact.json", "csv", "elements.xml"]:
            values.source = suffix
            for rows in [values.services(), values.patients()]:
                database.execute("INSERT INTO documents VALUES (?, ?)", [suffix, FORMATS[suffix](rows)])
            queries.append(f"SELECT body FROM documents WHERE format = '{suffix}'")
    for query in queries:
        yield "SQL query", "sqlite__read_query", {"query": query}


def plant(values: Values, root: Path) -> list[Read]:
    return [
        *plant_repository(values, root / "repo"),
        *file_reads(root / "repo"),
        *plant_database(values, root / "app.db"),
    ]
