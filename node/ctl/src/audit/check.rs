//! `ctl audit check`: verifies that given arguments or a result belong to a call. Only digests leave this host.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail, ensure};
use clap::{ArgGroup, Args};
use only1mcp_domain::activity::CALL_ACTIONS;
use only1mcp_domain::hash::Sha3;
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};

use super::command::find;
use crate::client::session::Session;

const EXAMPLE: &str = "Example:
  only1mcp ctl audit check --tenant acme --call 5f0c… --arguments arguments.json";

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("value").args(["arguments", "result"]).required(true), after_help = EXAMPLE)]
pub(crate) struct CheckArgs {
    /// The id of the call, as in its receipt and its events.
    #[arg(long)]
    call: String,
    /// A file with the JSON of the call's arguments.
    #[arg(long, value_name = "FILE")]
    arguments: Option<PathBuf>,
    /// A file with the JSON of the result, as the upstream sent it.
    #[arg(long, value_name = "FILE")]
    result: Option<PathBuf>,
    #[arg(long, default_value = "")]
    tenant: String,
}

pub(crate) async fn run(session: &Session, args: CheckArgs) -> anyhow::Result<()> {
    let what = if args.result.is_some() { "result" } else { "arguments" };
    let file = args.result.as_ref().or(args.arguments.as_ref()).context("give --arguments or --result")?;
    let digests = spellings(file)?.iter().map(|text| Sha3::digest(text).0.to_vec().into()).collect();
    let index_of = async |event: &str, action: &str| {
        let fields = [("call", args.call.as_str()), ("action", action)]
            .map(|(name, pattern)| (name.to_owned(), pattern.to_owned()));
        let filter =
            pb::AuditFilter { tenant: args.tenant.clone(), fields: fields.into(), ..Default::default() };
        let index =
            find(session, filter, false, 1).await?.pop().and_then(|event| event.get("index")?.as_u64());
        index.with_context(|| {
            format!(
                "the trail has no {event} of call {}; to look in another tenant, pass --tenant",
                args.call
            )
        })
    };
    let admission_index = index_of("admission", CALL_ACTIONS).await?;
    let completion_index =
        if args.result.is_some() { index_of("completion", "call.complete").await? } else { 0 };
    let request =
        pb::CheckDigestRequest { tenant: args.tenant.clone(), admission_index, completion_index, digests };
    let answer = session.call_once(request).await?;
    let (matches, index) = (answer.position.is_some(), admission_index.max(completion_index));
    if matches || !session.printer.is_table() {
        let record = json!({"call": args.call, "checked": what, "index": index, "matches": matches, "key_unavailable": answer.key_unavailable});
        session
            .printer
            .done(&format!("match: event {index} has the digest of {}", file.display()), &record)?;
    }
    if !answer.key_unavailable.is_empty() {
        bail!(
            "it cannot be checked: the key of the caller is {} (DIGEST_KEY_UNAVAILABLE)",
            answer.key_unavailable
        );
    }
    ensure!(
        matches,
        "no match: the digest of the {what} in event {index} differs from that of {} (DIGEST_DIFFERS)",
        file.display()
    );
    Ok(())
}

/// The digest is of the bytes that were sent. Returns the file's text, and its JSON as common clients write it.
fn spellings(file: &Path) -> anyhow::Result<Vec<String>> {
    let text = only1mcp_text::read_large_file(file)?.trim().to_owned();
    if serde_json::from_str::<Value>(&text).is_err() {
        return Ok(vec![text]);
    }
    let (mut compact, mut spaced, mut rest) = (String::new(), String::new(), text.as_str());
    while let Some((token, after)) =
        rest.split_at_checked(only1mcp_text::next_json_token(rest).len()).filter(|_| !rest.is_empty())
    {
        compact += token.trim_ascii();
        spaced += token.trim_ascii();
        spaced.extend(matches!(token, "," | ":").then_some(' '));
        rest = after;
    }
    let ascii = |json: &String| -> String {
        let escape = |unit| {
            char::from_u32(u32::from(unit))
                .filter(char::is_ascii)
                .map_or_else(|| format!("\\u{unit:04x}"), String::from)
        };
        json.encode_utf16().map(escape).collect()
    };
    Ok(vec![ascii(&compact), ascii(&spaced), compact, spaced, text])
}
