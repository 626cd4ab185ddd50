//! `only1`, the client on a developer's machine: it logs in, sets up agents, and starts runs.
//!
//! It needs only a gateway's public address, and knows nothing of consensus, storage or policy. It is blocking, and is
//! built for Windows, macOS and Linux. `only1mcp ctl` and the console use it as a library. Start at `cli.rs`, then
//! `caller.rs`, which decides which credential goes to which gateway.

mod address;
mod caller;
pub mod cli;
pub mod connect;
mod failure;
pub mod files;
mod gateway;
pub mod login;
pub mod output;
pub mod own;
pub mod run;
mod status;
pub mod token;
mod variable;

pub use address::Address;
pub use caller::{Caller, KEY, Options, RUN, Source, URL};
pub use failure::Failure;
pub use gateway::{Gateway, text_of};
pub use run::enclosing_run;
pub use variable::{value_of, variable};
