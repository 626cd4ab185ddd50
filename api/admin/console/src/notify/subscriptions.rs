//! The alerts that a destination can receive: the tenant's own, and the usual ones that it lacks.

use only1mcp_client::PAGE_SIZE;
use only1mcp_proto::{admin as pb, model as m};

use crate::context::Context;
use crate::error::ConsoleError;
use crate::task::{self, Task};

/// The watch, id, label and description of each usual alert.
const USUAL: [(&str, &str, &str, &str); 3] = [
    ("approval", "approvals", "Approval requests", "Each request with its link, and then the decision."),
    ("budget", "budgets", "Budgets", "A budget is nearly used up."),
    ("break_glass", "break-glass", "Emergency access", "Somebody takes a role without approval."),
];

pub(super) struct Subscription {
    /// The name of its checkbox.
    pub(super) field: String,
    pub(super) label: String,
    pub(super) hint: String,
    pub(super) is_suggested: bool,
    alert: m::Alert,
    /// 0 if the alert does not exist yet.
    revision: u64,
}

pub(crate) async fn sinks(ctx: &Context) -> Result<Vec<pb::SinkStatus>, ConsoleError> {
    let request = pb::ListSinksRequest { consistency: ctx.admin.consistency(), tenant: ctx.tenant.clone() };
    Ok(ctx.admin.call_once(request).await?.sinks)
}

/// Whether the alert is enabled, but none of its sinks is.
pub(crate) fn notifies_nobody(alert: &m::Alert, sinks: &[pb::SinkStatus]) -> bool {
    alert.enabled && !sinks.iter().any(|sink| sink.enabled && alert.sinks.contains(&sink.id))
}

impl Subscription {
    pub(super) async fn all(ctx: &Context, sinks: &[pb::SinkStatus]) -> Result<Vec<Self>, ConsoleError> {
        let (tenant, kind) = (ctx.tenant.clone(), "alert".to_owned());
        // One page has more than a tenant can have.
        let request = pb::ListRecordsRequest { tenant, kind, page_size: PAGE_SIZE, ..Default::default() };
        let records = ctx.admin.call_once(request).await?.records;
        let mut all: Vec<Self> = records.into_iter().filter_map(|known| Self::stored(known, sinks)).collect();
        for (watch, id, label, hint) in USUAL {
            let like = || all.iter().map(|one| &one.alert).filter(|alert| alert.watch == watch);
            if like().any(|alert| alert.enabled && alert.filter.is_empty()) {
                continue;
            }
            // Somebody has disabled or narrowed the others on purpose.
            let is_suggested = like().next().is_none();
            let alert = m::Alert {
                tenant: ctx.tenant.clone(),
                id: id.to_owned(),
                watch: watch.to_owned(),
                enabled: true,
                ..Default::default()
            };
            let (field, label, hint) = (format!("new.{watch}"), label.to_owned(), hint.to_owned());
            all.push(Self { field, label, hint, is_suggested, alert, revision: 0 });
        }
        all.retain(|one| one.alert.enabled);
        all.sort_by_cached_key(|one| only1mcp_text::sort_key(&one.label));
        Ok(all)
    }

    fn stored(known: pb::KnownRecord, sinks: &[pb::SinkStatus]) -> Option<Self> {
        let pb::record::Kind::Plain(plain) = known.record?.kind? else { return None };
        let m::plain_record::Kind::Alert(alert) = plain.kind? else { return None };
        let usual = USUAL.into_iter().find(|(watch, id, ..)| alert.watch == *watch && alert.id == *id);
        let label =
            usual.map_or_else(|| crate::text::capitalized(&alert.id), |(_, _, label, _)| label.to_owned());
        let is_suggested = notifies_nobody(&alert, sinks);
        let hint = match is_suggested {
            true => "Notifies nobody so far.".to_owned(),
            false => format!("Already goes to {}.", alert.sinks.join(", ")),
        };
        Some(Self {
            field: format!("alert.{}", alert.id),
            label,
            hint,
            is_suggested,
            alert,
            revision: known.revision,
        })
    }

    /// The alert keeps its other sinks.
    pub(super) async fn add_to(
        &self,
        ctx: &Context,
        task: &mut Task<'_>,
        sink: &String,
    ) -> Result<(), ConsoleError> {
        let mut alert = self.alert.clone();
        if self.revision == 0 {
            alert.id = Box::pin(task::free_id(ctx, "alert", &self.alert.id)).await?;
        }
        if !alert.sinks.contains(sink) {
            alert.sinks.push(sink.clone());
            task.put(task::plain(m::plain_record::Kind::Alert(alert)), self.revision);
        }
        Ok(())
    }
}
