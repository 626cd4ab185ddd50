"""Usage: URL DIRECTORY create | download | query SQL. A query prints its median milliseconds and its row count."""

import json
import statistics
import sys
import time

import duckdb
import s3fs

REPETITIONS = 5


def time_query(directory: str, query: str) -> tuple[float, int]:
    database = duckdb.connect(config={"autoinstall_known_extensions": False})
    for table in ("cost_records", "calls", "audit_log"):
        database.read_parquet(f"{directory}/**/{table}/*/*.parquet").create_view(table)
    times: list[float] = []
    rows = 0
    for _ in range(REPETITIONS):
        began = time.perf_counter()
        rows = len(database.execute(query).fetchall())
        times.append((time.perf_counter() - began) * 1000)
    return statistics.median(times), rows


def main() -> None:
    url, directory, action, *rest = sys.argv[1:]
    store = s3fs.S3FileSystem(endpoint_url=url, key="bench", secret="bench")
    if action == "create":
        store.mkdir("lake")
    elif action == "download":
        store.get("lake", directory, recursive=True)
    else:
        print(json.dumps(time_query(directory, rest[0])))


if __name__ == "__main__":
    main()
