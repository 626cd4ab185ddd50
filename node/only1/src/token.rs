//! `only1 token`: the command from which agents get their credential.

use clap::Args;
use serde_json::json;

use crate::connect::Agent;
use crate::login::{SavedLogin, now_ms};
use crate::output::{Printer, line, warn};
use crate::run::diverting_file;
use crate::{Caller, Failure, Options, enclosing_run, value_of};

#[derive(Args, Debug)]
pub struct TokenArgs {
    /// Print it as HTTP headers in JSON, as the header helper of an MCP client does.
    #[arg(long)]
    headers: bool,
    /// The variable with the URL to which the agent sends the token. If that is another gateway, no token is printed.
    #[arg(long, value_name = "VARIABLE", default_value = "CLAUDE_CODE_MCP_SERVER_URL")]
    sent_to: String,
}

pub fn print(options: &Options, printer: &Printer, args: &TokenArgs) -> anyhow::Result<()> {
    let destination = value_of(&args.sent_to);
    let url = options.url.clone().or_else(|| destination.as_deref()?.parse().ok());
    let caller = match find(&Options { url, ..options.clone() }) {
        Ok(caller) => caller,
        Err(error) if args.headers => return print_placeholder(&error.downcast()?),
        Err(error) => return Err(error),
    };
    let address = caller.address();
    // Claude Code passes the URL of an MCP server, and Codex passes nothing.
    let agent = match args.sent_to.starts_with("ANTHROPIC_") {
        true => Some(Agent::ClaudeCode),
        false => destination.is_none().then_some(Agent::Codex),
    };
    let file = agent.and_then(|agent| diverting_file(agent, address)).map(|file| file.display().to_string());
    if let Some(place) = destination.filter(|url| !address.covers(url)).map(|_| args.sent_to.clone()).or(file)
    {
        Err(Failure::new(
            "OTHER_GATEWAY",
            format!("{place} names another server than {address}, so it gets no token"),
        ))?;
    }
    if args.headers {
        return line(&json!({"Authorization": format!("Bearer {}", caller.credential)}).to_string());
    }
    printer.done(&caller.credential, &json!({"token": caller.credential}))
}

/// Agents hide why a header helper failed. The gateway returns this header's text as the error of their requests.
fn print_placeholder(failure: &Failure) -> anyhow::Result<()> {
    if !matches!(&*failure.code, "LOGIN_ENDED" | "NOT_LOGGED_IN") {
        return Err(failure.clone().into());
    }
    warn([&failure.to_string()]);
    let mut text = failure.message.replace(|c: char| !c.is_ascii_graphic(), " ");
    // Claude Code redacts the tenant in its list of servers.
    if failure.code == "LOGIN_ENDED" && SavedLogin::all()?.len() == 1 {
        text.push_str(" (the address is optional)");
    }
    line(
        &json!({"Authorization": format!("Bearer no-login-{}", now_ms()), "X-Only1MCP-Login-Error": text})
            .to_string(),
    )
}

/// The output goes to whichever server the agent has in its settings, so nothing is guessed.
pub(crate) fn find(options: &Options) -> anyhow::Result<Caller> {
    if let Some(credential) = enclosing_run()? {
        return Caller::find(&Options { key: Some(credential), ..options.clone() });
    }
    if options.has_key_for_url() {
        return Caller::find(options);
    }
    if options.url.is_none() && SavedLogin::all()?.len() > 1 {
        let why = "you have logins at several gateways: pass --url, or run `only1 connect` to update the agent's settings";
        Err(Failure::new("NO_ADDRESS", why))?;
    }
    Caller::of_login(&SavedLogin::find(options.url.as_ref())?, options)
}
