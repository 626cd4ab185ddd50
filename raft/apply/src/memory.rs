//! Remembers `command_id`s and closed MCP sessions for a bounded span of log time.

use only1mcp_domain::command::{Command, Entry, RecordCommand};
use only1mcp_domain::ids::{ApiKeyId, CommandId};
use only1mcp_domain::limits;
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_domain::state::CommandSeen;

use crate::change::Change;

/// How much longer than its session a tombstone is kept. The end of a session is determined by its node's clock, which may
/// be late.
const TOMBSTONE_MARGIN_MS: u64 = limits::TOMBSTONE_AGE_MS - limits::MCP_SESSION_MS_MAX;

/// Returns the id under which a retry of the command must be recognized. A node's own messages need none: they are safe
/// to repeat.
pub(super) fn id_to_remember(entry: &Entry) -> Option<CommandId> {
    match entry.command {
        Command::Activity(_) | Command::Tick { .. } => None,
        _ => entry.command_id,
    }
}

/// Returns the response to a command that was applied before; `None` if it was not. INVARIANT: P8
pub(super) fn recall(change: &Change<'_>, id: CommandId) -> Option<Result<Outcome, Rejection>> {
    let seen = change.state.commands_seen.get(&id)?;
    if seen.request_digest != change.entry.request_digest {
        return Some(Err(Rejection::CommandIdConflict {}));
    }
    Some(seen.outcome.clone())
}

/// Remembers the outcome for retries of the command. An outcome that holds a secret is not kept: a retry gets
/// `SecretNotRecoverable`.
pub(super) fn remember(change: &mut Change<'_>, id: CommandId, outcome: &Result<Outcome, Rejection>) {
    let outcome = match (outcome, secret_of(&change.entry.command)) {
        (Ok(_), Some(secret)) => Err(Rejection::SecretNotRecoverable { id: secret.as_str().to_owned() }),
        _ => outcome.clone(),
    };
    let seen = CommandSeen {
        request_digest: change.entry.request_digest,
        log_time: change.now(),
        log_index: change.log_index,
        outcome,
    };
    change.put_command(id, seen);
}

/// Returns the id of the key or token whose secret the command's first response shows.
fn secret_of(command: &Command) -> Option<&ApiKeyId> {
    match command {
        Command::FormCluster(form) => Some(&form.administrator_key.id),
        Command::CreateJoinToken(token) => Some(&token.id),
        Command::Record(RecordCommand::CreateApiKey(key)) | Command::RecoverAdmin { key } => Some(&key.id),
        Command::ResetCredential(reset) => reset.invitation.as_ref().map(|(id, _)| id),
        Command::RotateApiKey { new, .. } => Some(&new.id),
        _ => None,
    }
}

/// Forgets commands and sessions that are old enough, a bounded number for each entry.
pub(super) fn forget_expired(change: &mut Change<'_>) {
    let now = change.state.return_limit();
    for _ in 0..limits::FORGET_PER_ENTRY_MAX {
        let state = &*change.state;
        let spare = state.commands_seen.len() > limits::COMMAND_IDS_MIN;
        let Some((_, id)) = state.commands_by_index.get_min().copied().filter(|_| spare) else { break };
        // A time from before a rewind must not keep all later commands.
        let seen = state.commands_seen.get(&id).filter(|seen| seen.log_time <= state.log_time);
        let age_ms = seen.map_or(u64::MAX, |seen| now.since_ms(seen.log_time));
        if age_ms <= limits::COMMAND_ID_AGE_MS {
            break;
        }
        change.remove_command(id);
    }
    for _ in 0..limits::FORGET_PER_ENTRY_MAX {
        let Some((at, id)) = change.state.closed_by_expiry.get_min().copied() else { break };
        if at.plus_ms(TOMBSTONE_MARGIN_MS) >= now {
            break;
        }
        change.remove_closed_session(id);
    }
}
