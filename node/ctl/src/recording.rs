//! `ctl recording`.

use std::io::Write as _;

use anyhow::{bail, ensure};
use clap::{Args, Subcommand, ValueEnum};
use only1mcp_proto::admin as pb;
use only1mcp_text::{Layout, visible, visible_json};

use crate::client::session::Session;
use crate::output::line;
use crate::parse::time_text;

const EXAMPLE: &str = "It needs the permission RecordingView, and each read is an audit event. The records `recording_rules` say which tools are
recorded; `ctl audit query` finds the ids of calls.

Examples:
  only1mcp ctl recording show 690a90d3… --tenant acme
  only1mcp ctl recording show 690a90d3… --tenant acme --raw arguments > arguments.json";

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Shows the arguments and the result of a call, and whether the audit chain confirms them.
    #[command(after_help = EXAMPLE)]
    Show(ShowArgs),
}

#[derive(ValueEnum, Clone, Copy, Debug)]
enum Part {
    Arguments,
    Result,
}

#[derive(Args, Debug)]
pub(crate) struct ShowArgs {
    /// The id of the call, as in its receipt and its events.
    call: String,
    #[arg(long, default_value = "")]
    tenant: String,
    /// The audit index of the call's admission, as in its receipt. It saves a search of the trail.
    #[arg(long)]
    index: Option<u64>,
    /// Print only the exact bytes of one part. Nothing is escaped, so send them to a file or a program.
    #[arg(long, value_enum, value_name = "PART")]
    raw: Option<Part>,
}

pub(crate) async fn run(session: &Session, Command::Show(args): Command) -> anyhow::Result<()> {
    let request = pb::ReadRecordingRequest {
        consistency: session.consistency(),
        tenant: args.tenant,
        call: args.call,
        admission_index: args.index.unwrap_or(0),
    };
    let found = session.call(request).await?;
    let (arguments, result) =
        (found.arguments.clone().unwrap_or_default(), found.result.clone().unwrap_or_default());
    match args.raw {
        Some(Part::Arguments) => print_raw("arguments", &arguments)?,
        Some(Part::Result) => print_raw("result", &result)?,
        None if session.printer.is_table() => {
            let (item, time) = (visible(&found.item), time_text(found.admitted_at_ms));
            line(&format!("{}/{} called {item} at {time}", found.principal_tenant, found.principal))?;
            line(&section("arguments", &arguments))?;
            line(&section("result", &result))?;
        }
        None => session.printer.record(&only1mcp_privacy::json::recording(&found))?,
    }
    ensure!(
        arguments.proof != "differs" && result.proof != "differs",
        "a recording of this call does not match the digest in the audit chain (DIGEST_DIFFERS)"
    );
    Ok(())
}

fn section(name: &str, content: &pb::RecordedContent) -> String {
    let pb::RecordedContent { status, text, bytes, proof, expires_at_ms, explanation, .. } = content;
    if status != "recorded" {
        return format!("\n{name}: {status}. {explanation}");
    }
    // A streamed answer is not JSON.
    let shown = if text.trim_start().starts_with(['{', '[']) {
        visible_json(text, Layout { indented: true, ascii: false })
    } else {
        text.lines().map(visible).collect::<Vec<_>>().join("\n")
    };
    format!("\n{name}: {proof}, {bytes} bytes, expires {}. {explanation}\n{shown}", time_text(*expires_at_ms))
}

fn print_raw(name: &str, content: &pb::RecordedContent) -> anyhow::Result<()> {
    if content.status != "recorded" {
        bail!("{name}: {}. {} (RECORDING_ABSENT)", content.status, content.explanation);
    }
    if content.proof != "verified" {
        eprintln!("warning: {}", content.explanation);
    }
    let mut out = std::io::stdout();
    match out.write_all(content.text.as_bytes()).and_then(|()| out.flush()) {
        Err(error) if error.kind() == std::io::ErrorKind::BrokenPipe => Ok(()),
        written => Ok(written?),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hidden_characters_are_escaped_for_the_terminal() {
        let text = "{\"to\":\"a\u{202e}b\u{9b}\"}".to_owned();
        let content = pb::RecordedContent { status: "recorded".into(), text, ..Default::default() };
        assert!(section("arguments", &content).ends_with("{\n  \"to\": \"a\\u202eb\\u009b\"\n}"));
    }
}
