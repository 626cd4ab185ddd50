//! Tests of the content reader through its public interface.
#![allow(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing, reason = "tests may fail loudly")]

mod bounds;
mod json;
mod pointers;
mod pointers_released;
mod reading;
