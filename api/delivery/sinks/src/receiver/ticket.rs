//! One ticket per alert instance: looked up by the instance key, commented on, and closed when the instance resolves.

use std::collections::BTreeMap;

use only1mcp_domain::model::AlertStep;
use serde_json::Value;

use super::Connector;
use super::connect::word;
use crate::attempt::AttemptResult;
use crate::form::{Notice, parsed};

/// How long a new ticket may be missing from search results.
const SEARCH_LAG_MS: u64 = 30_000;
const REMEMBERED_MAX: usize = 1_000;

/// A ticket system. Tickets are identified by the system's own ids.
pub(super) trait TicketSystem {
    async fn find(&self, key: &str) -> AttemptResult<Option<String>>;
    async fn create(&self, notice: &Notice) -> AttemptResult<String>;
    async fn comment(&self, id: &str, text: &str) -> AttemptResult;
    /// Does nothing to one that is closed already.
    async fn close(&self, id: &str, text: &str) -> AttemptResult;
}

/// The id is used in URL paths.
pub(super) fn id(text: &str) -> AttemptResult<String> {
    Some(word(text).to_owned())
        .filter(|id| !id.is_empty())
        .ok_or_else(|| "answered without a ticket's id: check the address".into())
}

/// Reads the fields that a sink adds: objects and lists as JSON, all else as text.
pub(super) fn fields(given: &BTreeMap<String, String>) -> Value {
    let value = |text: &String| {
        Some(parsed(text))
            .filter(|value| value.is_object() || value.is_array())
            .unwrap_or_else(|| text.clone().into())
    };
    given.iter().map(|(name, text)| (name, value(text))).collect()
}

pub(super) async fn notify(link: &Connector, system: impl TicketSystem, notice: Notice) -> AttemptResult {
    let known = link.memory().tickets.get(&notice.key).cloned();
    let found = if known.is_some() { known } else { system.find(&notice.key).await? };
    let Some(id) = found else { return open(link, system, notice).await };
    link.memory().unconfirmed_ms = 0;
    let text = format!("{}\n{}", notice.title, notice.text);
    let tried = match notice.step {
        AlertStep::Raise => Ok(()),
        AlertStep::Repeat => system.comment(&id, &text).await,
        AlertStep::Resolve => system.close(&id, &text).await,
    };
    match tried {
        // A ticket that was deleted, or that its workflow keeps open, must not hold up new ones.
        Err(failure) if [400, 403, 404].contains(&failure.status) => {
            link.remark(format!("ticket {id}: {}", failure.why))
        }
        tried => tried?,
    }
    Ok(())
}

async fn open(link: &Connector, system: impl TicketSystem, notice: Notice) -> AttemptResult {
    let unconfirmed_ms =
        link.memory().unconfirmed_ms.max(if notice.at_ms <= link.began_ms { link.began_ms } else { 0 });
    if link.now_ms() < unconfirmed_ms + SEARCH_LAG_MS {
        return Err("may have the ticket already: waiting for its search to show it".into());
    }
    if notice.step == AlertStep::Resolve {
        return Ok(());
    }
    link.memory().unconfirmed_ms = link.now_ms();
    let made = system.create(&notice).await;
    let mut memory = link.memory();
    if made.as_ref().err().is_none_or(|failure| (400..500).contains(&failure.status)) {
        memory.unconfirmed_ms = 0;
    }
    if memory.tickets.len() >= REMEMBERED_MAX {
        memory.tickets.pop_first();
    }
    memory.tickets.insert(notice.key, made?);
    Ok(())
}
