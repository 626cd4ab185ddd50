//! The commands of `only1`, and their dispatch.

use std::process::ExitCode;

use clap::{Parser, Subcommand};

use crate::caller::Options;
use crate::login::{self, Audience, LoginArgs};
use crate::output::{Output, Printer, print_error};
use crate::{status, token};

const EXAMPLES: &str = "\
Examples:
  only1 login https://mcp.example.com/t/acme
  only1 connect
  only1 run --budget 5USD -- claude -p 'Fix the failing test'

In a pipeline, set ONLY1MCP_URL and ONLY1MCP_KEY instead of logging in.";

/// Use your company's tools and models from your agents, through its Only1MCP gateway.
#[derive(Parser, Debug)]
#[command(name = "only1", version, after_help = EXAMPLES)]
pub struct Cli {
    #[command(flatten)]
    options: Options,
    /// Output format.
    #[arg(short, long, global = true, value_enum, default_value_t, help_heading = "Connection")]
    output: Output,
    /// The directory of saved logins, for agents that hide the variable that moves it.
    #[arg(long, global = true, hide = true)]
    directory: Option<std::path::PathBuf>,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Log in to a gateway through your company's identity provider.
    Login(LoginArgs),
    /// End your login, and delete it from this machine.
    Logout,
    /// Show who you are at the gateway, and your saved logins.
    #[command(alias = "whoami")]
    Status,
    /// Run a command with its own budget, and only some of your tools and models.
    Run(crate::run::TaskArgs),
    /// Set up your agents for the gateway's tools and models.
    ///
    /// It shows what it changes in their settings, and keeps everything else.
    Connect(crate::connect::ConnectArgs),
    /// Serve the gateway's tools on standard input and output, for an agent that cannot run `only1 token`.
    Mcp,
    /// Print a short-lived token for tools and models.
    ///
    /// Agents run this command. A login's token cannot administer. Inside a run, it prints the run's credential, and with
    /// ONLY1MCP_URL and ONLY1MCP_KEY, that key.
    Token(token::TokenArgs),
    #[command(flatten)]
    Own(crate::own::Command),
}

pub fn main() -> ExitCode {
    let cli = Cli::parse();
    let output = cli.output;
    dispatch(cli).map(ExitCode::from).unwrap_or_else(|error| {
        print_error(&error, output);
        ExitCode::FAILURE
    })
}

/// Returns the exit status.
fn dispatch(Cli { options, output, directory, command }: Cli) -> anyhow::Result<u8> {
    if let Some(directory) = directory {
        crate::files::GIVEN_DIRECTORY.get_or_init(|| directory);
    }
    let printer = Printer::new(output);
    match command {
        Command::Login(args) => login::login(&options, &printer, &args, Audience::Calls, Vec::new())?,
        Command::Connect(args) => crate::connect::run(&options, &printer, &args)?,
        Command::Mcp => crate::connect::relay(&options)?,
        Command::Logout => login::logout(&options, &printer)?,
        Command::Own(command) => crate::own::run(&options, &printer, command)?,
        Command::Status => status::print(&options, &printer)?,
        Command::Run(args) => return crate::run::run(&options, &printer, &args, &["run"]),
        Command::Token(args) => token::print(&options, &printer, &args)?,
    }
    Ok(0)
}
