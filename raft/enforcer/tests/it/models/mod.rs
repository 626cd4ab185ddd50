//! Requests to models under limits. Money is written in micro-USD: a token of input costs 3, and one of output 15.

mod crashes;
mod holds;
mod preview;
mod queue;
mod settlement;
mod setup;
mod tool_loops;
