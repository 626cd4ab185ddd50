//! Prints errors of commands: what is wrong, the code to search for, and a hint what to do.

pub(super) use only1mcp_client::error_code as code;
use tonic::Status;
use tonic_types::StatusExt as _;

use crate::output::{Output, print_error};

pub(super) fn print(failure: &anyhow::Error) {
    match failure.downcast_ref::<Status>() {
        Some(status) => eprintln!("{}", describe(status)),
        None => print_error(failure, Output::Table),
    }
}

fn describe(status: &Status) -> String {
    let details = status.get_error_details();
    let info = details.error_info();
    let code = code(status);
    let exists =
        info.and_then(|info| info.metadata.get("expected_revision")).is_some_and(|revision| revision == "0");
    let message = if exists { "the record already exists" } else { status.message() };
    let mut text = format!("error: {message} ({code})");
    for name in ["decision", "command_id", "expected_revision", "found_revision"] {
        if let Some(value) = info.and_then(|info| info.metadata.get(name)) {
            text.push_str(&format!("\n  {name}: {value}"));
        }
    }
    let searched = info.is_some_and(|info| code == "NOT_FOUND" && info.metadata.contains_key("tenant"));
    let taken = exists.then_some("choose another id, or change the record with `set` or `edit`");
    if let Some(hint) =
        taken.or(hint(&code)).or(searched.then_some("to look in another tenant, pass `--tenant`"))
    {
        text.push_str(&format!("\n  hint: {hint}"));
    }
    text
}

fn hint(code: &str) -> Option<&'static str> {
    Some(match code {
        "NO_CREDENTIALS" => "set ONLY1MCP_KEY, or use --key-file, or --cert with --cert-key",
        "ADMIN_PORT_ONLY" => {
            "set --endpoint and --ca, or ONLY1MCP_ENDPOINT and ONLY1MCP_CA, to a running node's admin port"
        }
        "OUTCOME_UNKNOWN" => {
            "the change may have been made: repeat the command with --command-id and the id above, which makes it at most \
             once, or look for it with `ctl audit query`"
        }
        "UNAVAILABLE" => "nothing was changed; `ctl cluster status` shows which nodes are reachable",
        "STALE" => "ask another node, allow more with --staleness-max, or use --consistency linearizable",
        "REVISION_MISMATCH" => "show the record again, then repeat with its current revision",
        "NO_PERMISSION" => "`ctl decide explain --permission NAME` says what would have to be granted",
        "NOT_APPROVER" => "`ctl approval show ID` names the approvers",
        "NOT_OFFERED" => "`ctl approval offers` lists what you may ask for",
        "COMMAND_ID_CONFLICT" => "use a new --command-id for another request",
        "LAST_ADMINISTRATOR" => {
            "create another administrator with a key first; `ctl key rotate` replaces a key at once"
        }
        "SECRET_NOT_RECOVERABLE" => "`ctl key rotate` creates a new secret",
        "RECORD_OUTSIDE" => {
            "set `--to-index` to the event in the message, or omit it to include the newest event"
        }
        "SEGMENT_REPLACED" => "run `ctl backup create` again, without --command-id",
        "NOT_READ" => "run the command again with its output in a file, and read that",
        "SQL_INVALID" => "`ctl sql --tables` describes the tables and their columns",
        "SQL_TIMEOUT" => "read a shorter period, or allow up to ten minutes with --timeout 10m",
        "Unimplemented" => "the node's version lacks this request: upgrade the cluster first",
        "PAGE_TOKEN_STALE" => "the list took too long to read: run the command again",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use tonic_types::ErrorDetails;

    use super::*;

    #[test]
    fn an_error_shows_code_message_and_hint() {
        let facts = [("command_id".to_owned(), "ab".repeat(16))];
        let details = ErrorDetails::with_error_info("OUTCOME_UNKNOWN", "only1mcp", facts);
        let status =
            Status::with_error_details(tonic::Code::DeadlineExceeded, "the outcome is unknown", details);
        let text = describe(&status);
        assert!(text.starts_with("error: the outcome is unknown (OUTCOME_UNKNOWN)"), "{text}");
        assert!(text.contains("command_id: abab") && text.contains("--command-id"), "{text}");
        assert!(describe(&Status::unimplemented("")).contains("upgrade the cluster"));
        let not_found = |facts: &[(&str, &str)]| {
            let facts = facts.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
            let details = ErrorDetails::with_error_info(
                "NOT_FOUND",
                "only1mcp",
                facts.collect::<std::collections::HashMap<_, _>>(),
            );
            describe(&Status::with_error_details(tonic::Code::NotFound, "there is no such thing", details))
        };
        assert!(
            not_found(&[("tenant", "acme")]).contains("--tenant") && !not_found(&[]).contains("--tenant")
        );
    }
}
