"""Runs queries on an S3 server in DuckDB or ClickHouse.

Standard input is JSON with `engine`, `url`, `user`, `secret` and `queries`. Prints the rows of each query as text.
"""

import csv
import io
import json
import os
import sys

import chdb
import duckdb
import s3fs


def run_duckdb(query: str, url: str, user: str, secret: str) -> list[list[str]]:
    database = duckdb.connect(config={"autoinstall_known_extensions": False, "autoload_known_extensions": False})
    database.register_filesystem(s3fs.S3FileSystem(endpoint_url=url, key=user, secret=secret))
    return [[str(value) for value in row] for row in database.execute(query).fetchall()]


def run_clickhouse(query: str, url: str, user: str, secret: str) -> list[list[str]]:
    query = query.replace("https://s3.us-east-1.amazonaws.com", url)
    query = query.replace(", 'Parquet')", f", '{user}', '{secret}', 'Parquet')")
    return list(csv.reader(io.StringIO(chdb.query(query, "CSV").bytes().decode())))


def main() -> None:
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    request = json.load(sys.stdin)
    run = run_duckdb if request["engine"] == "duckdb" else run_clickhouse
    print(json.dumps([run(query, request["url"], request["user"], request["secret"]) for query in request["queries"]]))


if __name__ == "__main__":
    main()
