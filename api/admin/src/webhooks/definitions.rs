//! Webhook definitions: put, get, list, delete. The signing secret is returned once, when it is made.

use only1mcp_domain::command::{RecordCommand, Secret32};
use only1mcp_domain::limits;
use only1mcp_domain::model::{AnyRecord, JobId, Permission, Webhook, WebhookEvent};
use only1mcp_domain::redact;
use only1mcp_domain::secret;
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;
use crate::records::Addresses;
use crate::records::{RecordContext, delete_handler, get_handler, list_handler};
use crate::wire;

/// Builds the webhook that a request describes. `key` takes effect only if the write makes a new secret.
pub(crate) fn from_wire(
    call: &AdminCall,
    webhook: Option<pb::Webhook>,
    key: Secret32,
) -> Result<Webhook, AdminError> {
    let webhook = webhook.ok_or_else(|| AdminError::invalid("webhook", "is missing"))?;
    let tenant = call.tenant(&webhook.tenant)?;
    let event = |number: i32| {
        let event = m::WebhookEvent::try_from(number).ok();
        let event = event.and_then(|event| WebhookEvent::try_from(event).ok());
        event.ok_or_else(|| AdminError::invalid("webhook.events", format!("{number} is not a kind of event")))
    };
    let events = match webhook.events.as_slice() {
        [] => WebhookEvent::ALL.to_vec(),
        named => named.iter().copied().map(event).collect::<Result<_, _>>()?,
    };
    Ok(Webhook {
        tenant,
        id: wire::id("webhook.id", &webhook.id)?,
        url: webhook.url,
        key,
        events,
        enabled: !webhook.disabled,
        description: webhook.description,
        created_at: TimestampMs(0),
        created_by: String::new(),
        key_reference: String::new(),
        old_keys: Vec::new(),
        disabled: None,
    })
}

/// Returns how long replaced secrets keep signing.
fn overlap_ms(requested: Option<u64>, replaces: bool) -> Result<Option<u64>, AdminError> {
    if requested.is_some_and(|ms| ms > limits::WEBHOOK_OVERLAP_MS_MAX) {
        return Err(AdminError::invalid("overlap_ms", format!("at most {}", limits::WEBHOOK_OVERLAP_MS_MAX)));
    }
    Ok(requested.or(replaces.then_some(limits::WEBHOOK_OVERLAP_MS_DEFAULT)))
}

pub(crate) async fn put(
    core: &Core,
    call: &AdminCall,
    message: pb::PutWebhookRequest,
) -> Result<pb::PutWebhookResponse, AdminError> {
    let parse = |given| from_wire(call, given, Secret32(core.random()));
    let name = AnyRecord::from(parse(message.webhook.clone())?).name();
    let (mut secret_text, mut old_secret_ends_ms) = (String::new(), None);
    let write =
        core.replace_record(call, &message, (name, message.webhook.clone()), |context, given, draft| {
            let (view, mut webhook) = (context.view, parse(given)?);
            let exists = view.state.webhooks.contains_key(&(webhook.tenant.clone(), webhook.id.clone()));
            let keep_key = exists && !message.new_secret;
            if !keep_key {
                secret_text = secret::format_webhook_secret(&webhook.key);
            }
            let replaces = exists && message.new_secret;
            let overlap_ms = overlap_ms(message.overlap_ms, replaces)?;
            old_secret_ends_ms = replaces.then(|| draft.now.plus_ms(overlap_ms.unwrap_or(0)).0);
            restore_url(&mut webhook, view)?;
            let webhook = context.complete(webhook)?;
            // Of two concurrent requests that create the webhook, only one succeeds and gets a secret.
            let if_revision = draft.if_revision.or_else(|| (!exists).then_some(0));
            Ok(RecordCommand::PutWebhook { webhook: Box::new(webhook), keep_key, if_revision, overlap_ms })
        });
    let result = write.await?;
    Ok(pb::PutWebhookResponse { result, secret: secret_text, old_secret_ends_ms })
}

pub(crate) fn to_wire(view: &View, record: &Versioned<Webhook>) -> pb::WebhookRecord {
    let webhook = &record.value;
    let job = JobId::Webhook { tenant: webhook.tenant.clone(), webhook: webhook.id.clone() };
    let head = view.state.chain.index.0;
    let delivery = view.state.singleton_jobs.get(&job).map(|job| pb::WebhookDelivery {
        node: job.node.map(|node| node.0),
        assigned_at: job.assigned_at,
        cursor: job.cursor.0,
        lag: head.saturating_sub(job.cursor.0),
        attempts: job.attempts,
        last_error: job.last_error.clone(),
        told_at_ms: job.reported_at.0,
    });
    let disabled = webhook.disabled.as_ref();
    let disabled = disabled
        .map(|disabled| pb::WebhookDisabled { since_ms: disabled.since.0, why: disabled.why.clone() });
    let old_secrets =
        webhook.old_keys.iter().map(|old| old.until).filter(|until| *until > view.state.log_time);
    let old_secrets_end_ms = old_secrets.map(|until| until.0).collect();
    let webhook = pb::Webhook {
        tenant: webhook.tenant.to_string(),
        id: webhook.id.to_string(),
        url: webhook.url.clone(),
        events: webhook.events.iter().map(|event| m::WebhookEvent::from(*event).into()).collect(),
        disabled: !webhook.enabled,
        description: webhook.description.clone(),
        secret: None,
        created_at_ms: webhook.created_at.0,
        created_by: webhook.created_by.clone(),
    };
    pb::WebhookRecord {
        webhook: Some(webhook),
        revision: record.revision,
        delivery,
        disabled,
        old_secrets_end_ms,
    }
}

/// Returns the record without the secrets in its URL.
pub(crate) fn redacted(context: &RecordContext<'_>, record: &Versioned<Webhook>) -> pb::WebhookRecord {
    let mut shown = readable(context, record);
    shown.webhook.iter_mut().for_each(Addresses::hide_secrets);
    shown
}

/// Gives a webhook that was read and is written back its whole URL.
pub(crate) fn restore_url(webhook: &mut Webhook, view: &View) -> Result<(), AdminError> {
    let with_url = |webhook: &Webhook| pb::Webhook { url: webhook.url.clone(), ..Default::default() };
    let stored = view.state.webhooks.get(&(webhook.tenant.clone(), webhook.id.clone()));
    let mut message = with_url(webhook);
    message.restore_secrets("webhook.url", stored.map(|stored| with_url(&stored.value)))?;
    webhook.url = message.url;
    Ok(())
}

/// Redacts the URL unless the caller may change the webhook, because many receivers expect their key in the URL.
pub(crate) fn readable(context: &RecordContext<'_>, record: &Versioned<Webhook>) -> pb::WebhookRecord {
    let RecordContext { core, call, view } = context;
    let mut shown = to_wire(view, record);
    // Later pages come from an older state, but the newest one decides what the caller may see.
    let newest = core.ports.cluster.view();
    if !core.decide(call, &newest, &record.value.tenant, &Permission::CostBudgetSet).is_allow()
        && let Some(webhook) = &mut shown.webhook
    {
        webhook.url = redact::address(&webhook.url);
    }
    shown
}

get_handler! { get(GetWebhookRequest) -> GetWebhookResponse, webhook in webhooks, |context, record| redacted(context, record) }

list_handler! { list(ListWebhooksRequest) -> ListWebhooksResponse, webhooks, |context, record| redacted(context, record) }

delete_handler! { delete(DeleteWebhookRequest) -> DeleteWebhookResponse, DeleteWebhook { webhook } }
