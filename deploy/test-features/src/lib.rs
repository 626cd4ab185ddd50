//! Lets `cargo run` and the tests share one build. This crate has no code, and nothing depends on it.
//!
//! Tests enable more features of some dependencies, so cargo would compile those, and everything above them, twice.
//! This manifest enables the same features, and applies to `cargo run` because it is a default member of the workspace.
//! A build with `-p only1mcp`, such as `cargo xtask dist`, does not get them.
