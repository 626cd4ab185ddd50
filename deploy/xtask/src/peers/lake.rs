//! Installs the engines that read exported Parquet files. They are large, and only extended tests and a benchmark use
//! them.

use anyhow::Result;

use super::kit::Kit;
use super::{Peer, python};

const NAME: &str = "lake-python";
/// chDB is ClickHouse as a library. DuckDB reaches S3 through s3fs, because its own extension is a download.
const PACKAGES: &str = "duckdb==2.0.1 chdb-core==26.11.1 s3fs==2026.9.0";

/// Installs `bin/lake-python`, which can import `duckdb` and `chdb`.
pub fn ensure(kit: &Kit) -> Result<Peer> {
    let python = python::environment(kit, NAME, PACKAGES)?.join("bin/python");
    kit.starter(NAME, &python, &[])?;
    Ok(Peer { name: NAME, version: python::version(&python, "duckdb")?, origin: "PyPI, duckdb".to_owned() })
}
