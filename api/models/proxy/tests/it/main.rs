//! Tests of the model formats in the real pipeline, with a test double of the node.
#![allow(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing, reason = "tests may fail loudly")]

mod content;
