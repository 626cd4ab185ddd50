//! The process that runs one SQL query. The node starts it through `confine`, which limits its memory and priority
//! and puts it into a sandbox. Before it reads the query it also gives up the ability to open files and sockets, and to
//! write to any file, which needs no Landlock.

use std::fs::File;
use std::io;
use std::os::fd::AsFd as _;
use std::process::ExitCode;

use only1mcp_domain::limits::{SQL_MEMORY_BYTES_MAX, SQL_ROW_BYTES_MAX};
use rustix::process::{Resource, Rlimit, setrlimit};

const STACK_BYTES: usize = 32 << 20;

#[derive(Debug, clap::Args)]
pub(crate) struct EngineArgs {
    /// Ends the process if its node did not.
    #[arg(long)]
    cpu_seconds: u64,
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
    restrict(args.cpu_seconds)?;
    // The rest is for the stack and for memory that the engine does not account for.
    let tracked_bytes = usize::try_from(SQL_MEMORY_BYTES_MAX / 4 * 3).map_err(io::Error::other)?;
    let query =
        move || only1mcp_sql::run(Box::new(input), Box::new(output), tracked_bytes, SQL_ROW_BYTES_MAX);
    let thread = std::thread::Builder::new().stack_size(STACK_BYTES).spawn(query)?;
    thread.join().map_err(|_| io::Error::other("the SQL engine panicked"))?
}

fn restrict(cpu_seconds: u64) -> io::Result<()> {
    // A core dump would put rows on the disk unencrypted.
    only1mcp_platform::current().forbid_core_dumps()?;
    for (resource, max) in [(Resource::Fsize, 0), (Resource::Nofile, 0), (Resource::Cpu, cpu_seconds)] {
        setrlimit(resource, Rlimit { current: Some(max), maximum: Some(max) })?;
    }
    Ok(())
}
