//! Tasks of both eras. The call that creates one is admitted and charged; each later request needs the same right, and costs
//! nothing. Start at `requests.rs` for an upstream's tasks, at `parked.rs` and `awaited.rs` for the gateway's own.

mod awaited;
mod parked;
mod requests;
mod results;
mod run;
mod state;

pub(crate) use awaited::TaskCall;
pub(crate) use requests::TaskRequest;
pub(crate) use results::{RESULTS, Results};
pub(crate) use state::TaskHandler;
