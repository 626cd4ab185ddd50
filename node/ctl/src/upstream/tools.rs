//! `ctl upstream tools`.

use anyhow::{Context as _, ensure};
use clap::Subcommand;
use only1mcp_client::tool_changes::{
    ChangeState, Difference, ToolChange, approval, fingerprint, kind_of, title,
};
use only1mcp_domain::model::PinKind;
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
    /// Asks the upstream for its tools, prompts and instructions, and shows those that are new, changed, or marked as suspicious.
    Diff(UpstreamRef),
    /// Approves new and changed tools, prompts and instructions as they were last seen.
    Approve {
        #[command(flatten)]
        which: UpstreamRef,
        /// Only these tools, by their names at the upstream. By default all pending changes are approved.
        tools: Vec<String>,
        /// Only this prompt, by its name at the upstream. May be repeated.
        #[arg(long, value_name = "NAME")]
        prompt: Vec<String>,
        /// Only the upstream's instructions.
        #[arg(long)]
        instructions: bool,
        /// Approve only if the pending changes still match this fingerprint from `diff`.
        #[arg(long, value_name = "FINGERPRINT")]
        seen: Option<String>,
        #[command(flatten)]
        write: WriteArgs,
    },
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    let (which, chosen, seen, write) = match command {
        Command::Diff(which) => return diff(session, &which).await,
        Command::Approve { which, tools, prompt, instructions, seen, write } => {
            let tools = tools.into_iter().map(|name| (PinKind::Tool, name));
            let prompts = prompt.into_iter().map(|name| (PinKind::Prompt, name));
            let instructions =
                instructions.then(|| (PinKind::Instructions, PinKind::Instructions.name().to_owned()));
            (which, tools.chain(prompts).chain(instructions).collect::<Vec<_>>(), seen, write)
        }
    };
    let (_, mut pins) = pins(session, &which).await?;
    ensure!(
        seen.is_none_or(|seen| seen == fingerprint(&pins)),
        "the tools have changed again: see `ctl upstream tools diff {}`",
        which.id
    );
    let key = |pin: &ToolPin| (kind_of(pin), pin.tool.clone());
    pins.retain(|pin| !pin.seen.is_empty() && (chosen.is_empty() || chosen.contains(&key(pin))));
    for one in &chosen {
        ensure!(
            pins.iter().any(|pin| key(pin) == *one),
            "{} is not waiting for approval: see `ctl upstream tools diff {}`",
            one.1,
            which.id
        );
    }
    let names: Vec<String> = pins.iter().map(title).collect();
    let of_kind = |kind: PinKind| -> Vec<String> {
        pins.iter().filter(|pin| kind_of(pin) == kind).map(|pin| pin.tool.clone()).collect()
    };
    let record = json!({
        "upstream": which.id,
        "approved": of_kind(PinKind::Tool),
        "approved_prompts": of_kind(PinKind::Prompt),
        "approved_instructions": !of_kind(PinKind::Instructions).is_empty(),
    });
    if pins.is_empty() {
        return if session.printer.is_table() {
            line("no tool is waiting for approval")
        } else {
            session.printer.record(&record)
        };
    }
    let request = pb::ApplyRequest {
        options: write.options(),
        records: pins.into_iter().map(approval).collect(),
        ..Default::default()
    };
    let result = session.send(request).await?.result;
    session.report_write(&format!("approved: {}", visible(&names.join(", "))), result, record)
}

/// Returns the upstream's owner, and its pins by kind and name.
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
    let found = session.call_once(request).await?.record.and_then(|record| record.upstream);
    let owner = found.context("the node's answer is incomplete")?.tenant;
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
        "{id} has no pinned tools: it was never listed, or the catalog of {owner} does not set pin_tools"
    );
    pins.sort_by(|a, b| (&a.kind, &a.tool).cmp(&(&b.kind, &b.tool)));
    Ok((owner, pins))
}

async fn diff(session: &Session, which: &UpstreamRef) -> anyhow::Result<()> {
    if let Some(why) =
        try_upstream(session, &which.tenant, &which.id).await.record().get("error").and_then(Value::as_str)
    {
        eprintln!("this is what was last seen, because {} could not be queried: {}", which.id, visible(why));
    }
    let (owner, pins) = pins(session, which).await?;
    let (mut text, mut tools, mut prompts, mut instructions) = (Vec::new(), Vec::new(), Vec::new(), None);
    for pin in pins.iter().filter(|pin| !pin.seen.is_empty() || !pin.marks.is_empty()) {
        let ToolChange { state, approved, seen, differences } = ToolChange::of(pin);
        let (state, meaning) = match state {
            ChangeState::Approved => ("approved", "clients get it"),
            ChangeState::New => ("new", "held back"),
            ChangeState::Reworded => ("reworded", "clients get the approved text"),
            ChangeState::Changed => ("changed", "held back"),
        };
        text.push(format!("{}: {state}, {meaning}", title(pin)));
        text.extend(pin.marks.iter().map(|mark| format!("  ! {mark}")));
        for Difference { pointer, before, now } in differences {
            let sides = [('-', before), ('+', now)].into_iter();
            text.extend(sides.filter_map(|(sign, value)| Some(format!("  {sign} {pointer}: {}", value?))));
        }
        let record = |noun: &str| json!({noun: pin.tool, "state": state, "marks": pin.marks, "approved": approved, "seen": seen});
        match kind_of(pin) {
            PinKind::Tool => tools.push(record("tool")),
            PinKind::Prompt => prompts.push(record("prompt")),
            PinKind::Instructions => instructions = Some(record("name")),
        }
    }
    if !session.printer.is_table() {
        return session
            .printer
            .record(&json!({"upstream": which.id, "fingerprint": fingerprint(&pins), "tools": tools, "prompts": prompts, "instructions": instructions}));
    }
    text.push(if pins.iter().all(|pin| pin.seen.is_empty()) {
        "no tool is waiting for approval".to_owned()
    } else {
        format!(
            "to approve these: only1mcp ctl upstream tools approve {} --tenant {owner} --seen {}",
            which.id,
            fingerprint(&pins)
        )
    });
    text.iter().try_for_each(|one| line(&visible(one)))
}

/// Spells out the characters that a person would not see.
fn visible(text: &str) -> String {
    if only1mcp_text::visible(text) == text {
        return text.to_owned();
    }
    text.chars()
        .map(|c| if c.is_ascii_graphic() { c.to_string() } else { c.escape_debug().to_string() })
        .collect()
}
