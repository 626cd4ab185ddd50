//! Tests of the stores through their interfaces: the same suites for files and for memory, then damage that only files
//! can have.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::cast_possible_truncation,
    reason = "tests may fail loudly"
)]

mod bounds;
mod calls;
mod compressed;
mod damage_compressed;
mod damage_journal;
mod damage_log;
mod damage_rows;
mod defragment;
mod directory;
mod encrypted_suites;
mod encrypted_tamper;
mod engine_suite;
mod faults;
mod formats;
mod journal_suite;
mod log_suite;
mod object;
mod open_files;
mod preallocated_log;
mod reencrypted;
mod released_log;
mod segments;
mod sled_garbage;
mod support;
mod torn_log;
mod truncated_log;
