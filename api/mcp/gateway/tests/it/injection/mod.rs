//! Fault injection. A client works through a whole session, and the upstream fails, restarts or changes its version at
//! one of the messages that it receives. Afterwards everything must work again, or the client must have been asked to
//! reconnect.
//!
//! `cases.rs` builds the matrix, and `session.rs` has the steps and what is expected of them. To run only the cases whose
//! names contain all of some comma-separated texts:
//!
//! ```console
//! $ ONLY1MCP_TEST_CASES='client 2026,tasks/get #1,Restart' cargo nextest run -p only1mcp-gateway \
//!     --profile extended -E 'test(injection::)'
//! ```
//!
//! With `ONLY1MCP_TEST_TRACE=1`, the upstream prints each message that it receives.

mod cases;
mod client;
mod faults;
mod login;
mod server;
mod session;
mod upstream;
