//! The process that runs one SQL query. The node starts it through `confine`, which limits its memory and priority
//! and puts it into a sandbox. Before it reads the query it also gives up the ability to open files and sockets, and to
//! write to any file, which needs no Landlock.
//!
//! It may be started long before its query. Its input therefore begins with the limit on its CPU time, in seconds, as a
//! little-endian `u64`. It exits when the input closes, so a waiting process ends with its node.

use std::fs::File;
use std::io::{self, Read as _};
use std::os::fd::AsFd as _;
use std::process::ExitCode;

use only1mcp_domain::limits::{SQL_MEMORY_BYTES_MAX, SQL_ROW_BYTES_MAX};
use rustix::process::{Resource, Rlimit, setrlimit};

const STACK_BYTES: usize = 32 << 20;

#[derive(Debug, clap::Args)]
pub(crate) struct EngineArgs {
    /// Prepares the engine while waiting for the query.
    #[arg(long)]
    warm_up: bool,
}

pub(crate) fn run(args: &EngineArgs) -> ExitCode {
    match serve(args) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => crate::print::failure(&error.into()),
    }
}

fn serve(args: &EngineArgs) -> io::Result<()> {
    // The standard streams are buffered for text, so the pipes are used directly.
    let input = File::from(io::stdin().as_fd().try_clone_to_owned()?);
    let output = File::from(io::stdout().as_fd().try_clone_to_owned()?);
    restrict()?;
    let thread = std::thread::Builder::new().stack_size(STACK_BYTES).spawn(|| run_query(input, output))?;
    // A query that arrives meanwhile does not wait for this, nor depend on it.
    if args.warm_up {
        let _ = only1mcp_sql::warm_up();
    }
    thread.join().map_err(|_| io::Error::other("the SQL engine panicked"))?
}

fn run_query(mut input: File, output: File) -> io::Result<()> {
    let mut seconds = [0; 8];
    input.read_exact(&mut seconds)?;
    let seconds = u64::from_le_bytes(seconds);
    // The soft limit has a signal of its own, which the node can tell from a lack of memory.
    setrlimit(Resource::Cpu, Rlimit { current: Some(seconds), maximum: Some(seconds.saturating_add(1)) })?;
    // The rest is for the stack and for memory that the engine does not account for.
    let tracked_bytes = usize::try_from(SQL_MEMORY_BYTES_MAX / 4 * 3).map_err(io::Error::other)?;
    only1mcp_sql::run(Box::new(input), Box::new(output), tracked_bytes, SQL_ROW_BYTES_MAX)
}

fn restrict() -> io::Result<()> {
    // A core dump would put rows on the disk unencrypted.
    only1mcp_platform::current().forbid_core_dumps()?;
    for resource in [Resource::Fsize, Resource::Nofile] {
        setrlimit(resource, Rlimit { current: Some(0), maximum: Some(0) })?;
    }
    Ok(())
}
