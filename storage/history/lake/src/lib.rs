//! The SQL tables as Parquet files, which DuckDB, ClickHouse, Spark and Trino read.
//!
//! This crate only encodes rows. It does no I/O and authorizes nothing. Start at `file.rs`.

mod file;
mod schema;

pub use file::ParquetFile;
pub use schema::exported_columns;
