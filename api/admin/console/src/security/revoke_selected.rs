//! Revokes the selected keys, and offboards, disables or enables the selected people. One refusal does not stop the others.

use futures_util::future::{BoxFuture, join_all};
use maud::html;
use only1mcp_domain::secret::without_secret;
use only1mcp_proto::admin as pb;
use tonic::Code;

use super::keys::{VALID, label};
use super::revoke::{ends_successors, successors_field};
use crate::bulk::{self, BATCH, BulkAction, Item, Progress};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::names::Names;
use crate::people;
use crate::reply::Outcome;

const REVOKE: BulkAction<'static> = BulkAction {
    verb: "Revoke",
    participle: "revoked",
    nouns: ("key", "keys"),
    effect: "They stop working on every node, and their open sessions are closed. This cannot be undone.",
    is_destructive: true,
};
const DISABLE: BulkAction<'static> = BulkAction {
    verb: "Disable",
    participle: "disabled",
    nouns: ("person", "people"),
    effect: "They are refused on every node, with every key and login. Their roles are kept.",
    is_destructive: true,
};
const OFFBOARD: BulkAction<'static> = BulkAction {
    verb: "Offboard",
    participle: "offboarded",
    nouns: ("person", "people"),
    effect: "Their logins, keys and runs end on every node. They cannot log in again, even if their account at the \
             identity provider stays active. The audit trail and cost reports keep finding them by name.",
    is_destructive: true,
};
const ENABLE: BulkAction<'static> = BulkAction {
    verb: "Enable",
    participle: "enabled",
    nouns: ("person", "people"),
    effect: "They regain all roles, and keys that are still valid work again.",
    is_destructive: false,
};

/// The write for an item. Nothing is sent until it is awaited.
struct PendingWrite<'v> {
    position: usize,
    /// It may end the caller's own session, so it comes last.
    is_own: bool,
    send: BoxFuture<'v, Progress>,
}

async fn send_all(items: &mut [Item<'_>], mut writes: Vec<PendingWrite<'_>>) {
    writes.sort_by_key(|write| write.is_own);
    let mut is_responding = true;
    while !writes.is_empty() {
        let count = writes.iter().take(BATCH).filter(|write| !write.is_own).count().max(1);
        let (positions, sends): (Vec<_>, Vec<_>) =
            writes.drain(..count).map(|write| (write.position, write.send)).unzip();
        let results = match is_responding {
            true => join_all(sends).await,
            false => vec![
                Progress::Unchanged("Not tried, because the cluster stopped responding.".to_owned());
                count
            ],
        };
        for (position, progress) in positions.into_iter().zip(results) {
            is_responding &= !matches!(progress, Progress::Unknown);
            if let Some(item) = items.get_mut(position) {
                item.progress = progress;
            }
        }
    }
}

fn is_caller(ctx: &Context, principal: &str) -> bool {
    ctx.caller.tenant == ctx.tenant && ctx.caller.principal == principal
}

pub(super) async fn keys(ctx: &Context) -> Outcome {
    let mut ids: Vec<&str> =
        bulk::selected(ctx)?.into_iter().map(without_secret).filter(|id| !id.is_empty()).collect();
    ids.sort_by_key(|id| *id == ctx.caller.key_id);
    let mut found = Vec::new();
    for id in &ids {
        let request = pb::ListKeysRequest {
            tenant: ctx.tenant.clone(),
            key_id: (*id).to_owned(),
            ..Default::default()
        };
        found.push(ctx.admin.call_once(request).await?.records.pop());
    }
    let owners =
        found.iter().filter_map(|record| Some(record.as_ref()?.key.as_ref()?.principal.clone())).collect();
    let names = Names::load(ctx, owners).await;
    let choice = html! { @if found.iter().flatten().any(|record| record.status == "rotating") { (successors_field()) } };
    let (mut items, mut writes, mut warnings) = (Vec::new(), Vec::new(), Vec::new());
    for (id, record) in ids.into_iter().zip(found) {
        // Skipped keys take a command id too, so that a resubmitted form gives each key the same one.
        let options = Some(pb::WriteOptions { wait: true, ..ctx.write_options() });
        let Some(record) = record else {
            items.push(Item::missing(id));
            continue;
        };
        let owner = record.key.as_ref().map_or("", |key| key.principal.as_str());
        let name = format!("{} ({})", label(&record), names.text(owner));
        if !VALID.contains(&record.status.as_str()) {
            items.push(Item {
                id,
                name,
                progress: Progress::Unchanged(format!("It is already {}.", record.status)),
            });
            continue;
        }
        if id == ctx.caller.key_id {
            warnings.push("You are logged in with one of these keys, so you will be logged out.".to_owned());
        }
        let request = pb::RevokeKeyRequest {
            options,
            tenant: ctx.tenant.clone(),
            key_id: id.to_owned(),
            end_successors: ends_successors(ctx),
            ..Default::default()
        };
        let send = Box::pin(async move {
            Progress::after_write(ctx.admin.call(request).await.map(|response| response.result))
        });
        writes.push(PendingWrite { position: items.len(), is_own: is_caller(ctx, owner), send });
        items.push(Item { id, name, progress: Progress::Ready });
    }
    if !bulk::is_confirmed(ctx) {
        return REVOKE.confirmation(ctx, &items, &warnings, &choice);
    }
    send_all(&mut items, writes).await;
    REVOKE.report(ctx, &items)
}

pub(super) async fn accounts(ctx: &Context) -> Outcome {
    let (action, is_enabled) = match ctx.form.get("action") {
        "enable" => (ENABLE, true),
        "disable" => (DISABLE, false),
        "offboard" => (OFFBOARD, false),
        _ => {
            return Err(ConsoleError::Invalid(
                "Choose whether to enable, disable or offboard them.".to_owned(),
            ));
        }
    };
    let (mut items, mut writes, mut records) = (Vec::new(), Vec::new(), Vec::new());
    for id in bulk::selected(ctx)? {
        let options = ctx.write_options();
        let request = pb::GetPrincipalRequest {
            consistency: None,
            tenant: ctx.tenant.clone(),
            principal: id.to_owned(),
        };
        let record = match ctx.admin.call_once(request).await {
            Err(status) if status.code() == Code::NotFound => None,
            response => response?.record,
        };
        let Some(pb::PrincipalRecord { principal: Some(mut principal), revision, .. }) = record else {
            items.push(Item::missing(id));
            continue;
        };
        let name = people::name(&principal);
        let offboards = action.verb == OFFBOARD.verb;
        if principal.enabled == is_enabled && !offboards {
            items.push(Item {
                id,
                name,
                progress: Progress::Unchanged(format!("It is already {}.", action.participle)),
            });
            continue;
        }
        principal.enabled = is_enabled;
        let record = Some(pb::Record { kind: Some(pb::record::Kind::Principal(principal.clone())) });
        records.push(pb::WantedRecord { record, ..Default::default() });
        let options = Some(pb::WriteOptions { wait: true, if_revision: Some(revision), ..options });
        let request = pb::UpdatePrincipalRequest { options, principal: Some(principal) };
        let send = Box::pin(async move {
            Progress::after_write(match offboards {
                true => Box::pin(ctx.admin.offboard(&ctx.tenant, id)).await.map(|done| done.result),
                false => ctx.admin.call(request).await.map(|response| response.result),
            })
        });
        writes.push(PendingWrite { position: items.len(), is_own: is_caller(ctx, id), send });
        items.push(Item { id, name, progress: Progress::Ready });
    }
    if bulk::is_confirmed(ctx) {
        send_all(&mut items, writes).await;
        return action.report(ctx, &items);
    }
    let dry_run = pb::ApplyRequest { records, dry_run: true, ..Default::default() };
    let mut warnings = match ctx.admin.call_once(dry_run).await {
        Ok(response) => response.warnings,
        Err(status) => {
            vec![format!("Some of these changes may be refused. {}", ConsoleError::from(status).sentence())]
        }
    };
    if writes.iter().any(|write| write.is_own) {
        warnings.push("You are among them. Only another administrator could enable you again.".to_owned());
    }
    action.confirmation(
        ctx,
        &items,
        &warnings,
        &html! { input type="hidden" name="action" value=(ctx.form.get("action")); },
    )
}
