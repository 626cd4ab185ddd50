//! Limits the memory and CPUs of a child process, and puts it into its sandbox. The process restricts itself and then
//! executes the command, because nothing can be set between fork and exec without `unsafe`. Stdio upstreams and SQL
//! queries are started through it.
//!
//! Memory is limited as data (heap, stacks, private writable mappings), not as address space: runtimes reserve far more
//! address space than they use. Both limits hold for each process, and for each process that it starts.

use std::ffi::{OsStr, OsString};
use std::os::unix::process::CommandExt as _;
use std::process::{Command, ExitCode};

use only1mcp_gateway::ports::Confinement;
use only1mcp_sandbox::{Launch, Policy, kernel_abi, kernel_warning};
use rustix::process::setpriority_process;

use crate::config::test_setting;

/// The shell's exit code for a command that exists but cannot be executed.
const NOT_RUN: u8 = 126;
/// The lowest priority: however many busy processes a tenant has, the node goes first. INVARIANT: P7
const NICE: i32 = 19;

#[derive(Debug, clap::Args)]
pub(crate) struct ConfineArgs {
    /// Units: MiB.
    #[arg(long)]
    memory_mib: Option<u64>,
    /// Number of CPUs that the command may use, at least one.
    #[arg(long)]
    cpus: Option<usize>,
    /// Does not lower the priority of a command that has limits.
    #[arg(long)]
    keep_priority: bool,
    /// What the command may access, as JSON.
    #[arg(long, value_parser = parse_policy)]
    sandbox: Option<Box<Policy>>,
    /// Only reports, by the exit code, whether a process can get its own shared memory.
    #[arg(long)]
    probe: bool,
    /// The command and its arguments.
    #[arg(required_unless_present = "probe", last = true)]
    command: Vec<OsString>,
}

/// Returns the arguments with which a node starts every confined process.
///
/// Tests run several clusters that saturate the CPUs, where a process at the lowest priority needs minutes to start.
pub(crate) fn base_args() -> Vec<String> {
    let keeps_priority = test_setting("ONLY1MCP_TEST_KEEP_PRIORITY") == Some(true);
    ["confine"].into_iter().chain(keeps_priority.then_some("--keep-priority")).map(str::to_owned).collect()
}

/// Describes each restriction that this system cannot enforce.
pub(crate) fn warnings() -> impl Iterator<Item = &'static str> {
    let sandbox = (!kernel_abi().is_available()).then_some(
        "this system has no sandbox, which needs Linux with Landlock; to run a stdio upstream without one, use \
         `only1mcp ctl upstream sandbox ID --sandbox best-effort`",
    );
    let limits = (!only1mcp_platform::current().enforces_limits())
        .then_some("this system may not enforce memory and CPU limits on stdio upstreams and SQL queries");
    sandbox.into_iter().chain(limits).chain(kernel_warning(kernel_abi()))
}

fn parse_policy(text: &str) -> Result<Box<Policy>, serde_json::Error> {
    serde_json::from_str(text)
}

/// Executes the command. Returns only on failure, so the command never runs without its limits and its sandbox.
pub(crate) fn run(args: &ConfineArgs) -> ExitCode {
    if args.probe {
        let isolated = only1mcp_platform::current().isolate_shared_memory();
        return isolated.map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS);
    }
    let why = match restrict(args) {
        Ok(Launch { command, variables, .. }) => match command.split_first() {
            Some((binary, rest)) => {
                with_deferred_variables(binary).args(rest).envs(variables).exec().to_string()
            }
            None => "no command given".to_owned(),
        },
        Err(why) => why,
    };
    eprintln!("{}: {why}", args.command.first().map(|binary| binary.to_string_lossy()).unwrap_or_default());
    ExitCode::from(NOT_RUN)
}

fn with_deferred_variables(binary: &OsStr) -> Command {
    let mut command = Command::new(binary);
    for (deferred, value) in std::env::vars_os() {
        if let Some(name) = deferred.to_str().and_then(|name| name.strip_prefix(Confinement::DEFERRED_PREFIX))
        {
            command.env_remove(&deferred).env(name, value);
        }
    }
    command
}

fn can_isolate_shared_memory() -> bool {
    let probe = |binary| Command::new(binary).args(["confine", "--probe"]).output();
    only1mcp_platform::current().own_binary().and_then(probe).is_ok_and(|output| output.status.success())
}

fn restrict(args: &ConfineArgs) -> Result<Launch, String> {
    only1mcp_platform::current().raise_oom_score();
    let can_isolate = args.sandbox.as_deref().is_some_and(Policy::has_home) && can_isolate_shared_memory();
    // A process without limits keeps its priority.
    if args.memory_mib.is_some() || args.cpus.is_some() {
        set_limits(args).map_err(|error| format!("cannot set resource limits: {error}"))?;
    }
    let Some(policy) = &args.sandbox else {
        return Ok(Launch { command: args.command.clone(), ..Launch::default() });
    };
    let launch = policy.enter(&args.command, can_isolate).map_err(|error| error.to_string())?;
    launch.notes.iter().for_each(|note| eprintln!("sandbox: {note}"));
    Ok(launch)
}

fn set_limits(args: &ConfineArgs) -> std::io::Result<()> {
    if !args.keep_priority {
        only1mcp_platform::current().run_when_idle();
        setpriority_process(None, NICE)?;
    }
    if let Some(mib) = args.memory_mib {
        only1mcp_platform::current().limit_memory(mib.saturating_mul(1 << 20))?;
    }
    if let Some(count) = args.cpus {
        only1mcp_platform::current().limit_cpus(count)?;
    }
    Ok(())
}
