//! `ctl upstream tools`.

use anyhow::{Context as _, ensure};
use clap::Subcommand;
use only1mcp_client::tool_changes::{ChangeState, Difference, ToolChange, approval, fingerprint};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::plain_record::Kind;
use only1mcp_proto::model::{PlainRecord, ToolPin};
use serde_json::{Value, json};

use super::command::UpstreamRef;
use super::trial::try_upstream;
use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::output::line;
use crate::records;

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Asks the upstream for its tools, and shows those that are new, changed, or marked as suspicious.
    Diff(UpstreamRef),
    /// Takes over new and changed tools as they were last seen.
    Approve {
        #[command(flatten)]
        which: UpstreamRef,
        /// Only these, by their names at the upstream; all by default.
        tools: Vec<String>,
        /// Only if what waits is still what `diff` showed with this fingerprint.
        #[arg(long, value_name = "FINGERPRINT")]
        seen: Option<String>,
        #[command(flatten)]
        write: WriteArgs,
    },
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    let (which, tools, seen, write) = match command {
        Command::Diff(which) => return diff(session, &which).await,
        Command::Approve { which, tools, seen, write } => (which, tools, seen, write),
    };
    let (_, mut pins) = pins(session, &which).await?;
    ensure!(
        seen.is_none_or(|seen| seen == fingerprint(&pins)),
        "the tools have changed again: see `ctl upstream tools diff {}`",
        which.id
    );
    pins.retain(|pin| !pin.seen.is_empty() && (tools.is_empty() || tools.contains(&pin.tool)));
    let names: Vec<String> = pins.iter().map(|pin| pin.tool.clone()).collect();
    for tool in &tools {
        ensure!(
            names.contains(tool),
            "{tool} does not wait for approval: see `ctl upstream tools diff {}`",
            which.id
        );
    }
    let record = json!({"upstream": which.id, "approved": names});
    if pins.is_empty() {
        return if session.printer.is_table() {
            line("no tool waits for approval")
        } else {
            session.printer.record(&record)
        };
    }
    let request = pb::ApplyRequest {
        options: write.options(),
        records: pins.into_iter().map(approval).collect(),
        ..Default::default()
    };
    let result = session.send(|| async { session.records().apply(request.clone()).await }).await?.result;
    session.report_write(&format!("approved: {}", visible(&names.join(", "))), result, record)
}

/// Returns the upstream's owner, and its pins by name.
async fn pins(
    session: &Session,
    UpstreamRef { id, tenant }: &UpstreamRef,
) -> anyhow::Result<(String, Vec<ToolPin>)> {
    let request = pb::GetUpstreamRequest {
        consistency: session.consistency(),
        tenant: tenant.clone(),
        upstream: id.clone(),
        ..Default::default()
    };
    let found = session
        .upstreams()
        .get_upstream(request)
        .await?
        .into_inner()
        .record
        .and_then(|record| record.upstream);
    let owner = found.context("the server's answer is incomplete")?.tenant;
    let pin = |known: pb::KnownRecord| match known.record?.kind? {
        pb::record::Kind::Plain(PlainRecord { kind: Some(Kind::ToolPin(pin)) }) if pin.upstream == *id => {
            Some(pin)
        }
        _ => None,
    };
    let mut pins: Vec<_> =
        records::list(session, "tool_pin", &owner).await?.into_iter().filter_map(pin).collect();
    ensure!(
        !pins.is_empty(),
        "{id} has no pinned tools: it was never listed, or the catalogue of {owner} does not say pin_tools"
    );
    pins.sort_by(|a, b| a.tool.cmp(&b.tool));
    Ok((owner, pins))
}

async fn diff(session: &Session, which: &UpstreamRef) -> anyhow::Result<()> {
    if let Some(why) =
        try_upstream(session, &which.tenant, &which.id).await.record().get("error").and_then(Value::as_str)
    {
        eprintln!("this is what was last seen, because {} could not be asked: {}", which.id, visible(why));
    }
    let (owner, pins) = pins(session, which).await?;
    let (mut text, mut tools) = (Vec::new(), Vec::new());
    for pin in pins.iter().filter(|pin| !pin.seen.is_empty() || !pin.marks.is_empty()) {
        let ToolChange { state, approved, seen, differences } = ToolChange::of(pin);
        let (state, meaning) = match state {
            ChangeState::Approved => ("approved", "clients get it"),
            ChangeState::New => ("new", "held back"),
            ChangeState::Reworded => ("reworded", "clients get the approved text"),
            ChangeState::Changed => ("changed", "held back"),
        };
        text.push(format!("{}: {state}, {meaning}", pin.tool));
        text.extend(pin.marks.iter().map(|mark| format!("  ! {mark}")));
        for Difference { pointer, before, now } in differences {
            let sides = [('-', before), ('+', now)].into_iter();
            text.extend(sides.filter_map(|(sign, value)| Some(format!("  {sign} {pointer}: {}", value?))));
        }
        tools.push(
            json!({"tool": pin.tool, "state": state, "marks": pin.marks, "approved": approved, "seen": seen}),
        );
    }
    if !session.printer.is_table() {
        return session
            .printer
            .record(&json!({"upstream": which.id, "fingerprint": fingerprint(&pins), "tools": tools}));
    }
    text.push(if pins.iter().all(|pin| pin.seen.is_empty()) {
        "no tool waits for approval".to_owned()
    } else {
        format!(
            "to take these over: only1mcp ctl upstream tools approve {} --tenant {owner} --seen {}",
            which.id,
            fingerprint(&pins)
        )
    });
    text.iter().try_for_each(|one| line(&visible(one)))
}

/// Spells out the characters that a person would not see.
fn visible(text: &str) -> String {
    text.chars()
        .map(|c| if c.is_ascii_graphic() { c.to_string() } else { c.escape_debug().to_string() })
        .collect()
}
