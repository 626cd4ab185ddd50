//! `ctl webhook`: addresses that receive events about budgets.

use clap::{Args, Subcommand, ValueEnum};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use serde_json::{Value, json};

use crate::client::session::Session;
use crate::client::write::{ClearArgs, ConditionalArgs};
use crate::conventions::verbs::create_only;
use crate::parse::{duration_or_seconds, time_text};
use crate::record::{DeleteArgs, RecordArgs, TenantArgs};

const SET_EXAMPLE: &str = "Each event is a POST of JSON with the headers webhook-id, webhook-timestamp and webhook-signature, as the \
Standard Webhooks specification defines them; libraries in most languages check them with the secret that is shown here, once. It is sent \
again until the answer is a 2xx, after 1 second at first and 5 minutes at most, or after the pause that `Retry-After` asks for (one \
hour at most), so it may arrive twice: always under the same webhook-id, so the receiver can deduplicate it. An answer of 410 disables \
the webhook; setting it again enables it, and delivery resumes at that event. Redirects are not followed.

Examples:
  All events about budgets:
    only1mcp ctl webhook set alerts --url https://hooks.example.com/budgets
  Only calls that used more than was held for them:
    only1mcp ctl webhook set overruns --url https://hooks.example.com/overruns --event overrun
  A new secret. For a day, each event is signed with both secrets, so that the receiver has time to change:
    only1mcp ctl webhook set alerts --url https://hooks.example.com/budgets --new-secret
  A new secret that replaces the old one at once, because the old one has leaked:
    only1mcp ctl webhook set alerts --url https://hooks.example.com/budgets --new-secret --overlap 0s";
const LIST_EXAMPLE: &str = "Example:
  only1mcp ctl webhook list";
const SHOW_EXAMPLE: &str =
    "`delivery.node` sends, `delivery.cursor` is the audit index up to which everything is delivered, and
`delivery.last_error` says why the next event was rejected. A webhook with nothing to deliver lets its
cursor lag: `delivery.attempts` above 0 indicates that it is stuck. `disabled` says why it delivers
nothing, and since when; `old_secrets_end_at` says until when replaced secrets still sign.

Example:
  only1mcp ctl webhook show alerts";
const DELETE_EXAMPLE: &str = "Example:
  only1mcp ctl webhook delete alerts";

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Creates a webhook, and prints its secret once. Never overwrites an existing one.
    #[command(mut_arg("if_revision", create_only), after_help = SET_EXAMPLE)]
    Create(Box<SetArgs>),
    /// Creates a webhook, whose secret is shown only once, or replaces the settings of an existing one.
    #[command(after_help = SET_EXAMPLE)]
    Set(Box<SetArgs>),
    /// Lists the tenant's webhooks and the state of their delivery.
    #[command(after_help = LIST_EXAMPLE)]
    List(TenantArgs),
    /// Shows one webhook, without its secret.
    #[command(after_help = SHOW_EXAMPLE)]
    Show(RecordArgs),
    /// Deletes a webhook. Events that are not delivered yet are dropped.
    #[command(after_help = DELETE_EXAMPLE)]
    Delete(DeleteArgs),
}

#[derive(ValueEnum, Clone, Copy, Debug)]
enum Event {
    /// A budget passed 75, 90 or 100 % of its amount.
    #[value(name = "budget_level")]
    BudgetLevel,
    /// A call used more than was held for it.
    Overrun,
}

#[derive(Args, Debug)]
pub(crate) struct SetArgs {
    /// The id of the webhook.
    id: String,
    /// Address that receives the events: https, or http on the node's own host.
    #[arg(long)]
    url: String,
    /// Event to send; all events by default. May be repeated.
    #[arg(long, value_enum)]
    event: Vec<Event>,
    /// Pause the delivery. Events that happen meanwhile are delivered once it is set with `--clear disabled`.
    #[arg(long)]
    disabled: bool,
    /// Replace the secret of an existing webhook. During the overlap, events are also signed with the old secret.
    #[arg(long)]
    new_secret: bool,
    /// How long replaced secrets still sign, from now on, such as 7d; a day by default, and 0s revokes them
    /// immediately.
    #[arg(long, value_parser = duration_or_seconds)]
    overlap: Option<u64>,
    /// A free-text description.
    #[arg(long, default_value = "")]
    description: String,
    #[arg(long, default_value = "")]
    tenant: String,
    #[command(flatten)]
    write: ConditionalArgs,
    #[command(flatten)]
    clear: ClearArgs,
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Create(args) | Command::Set(args) => set(session, *args).await,
        Command::List(TenantArgs { tenant }) => list(session, tenant).await,
        Command::Show(RecordArgs { id, tenant }) => {
            let request = pb::GetWebhookRequest { consistency: session.consistency(), tenant, webhook: id };
            let answer = session.call_once(request).await?;
            session.printer.record(&to_json(&answer.record.unwrap_or_default()))
        }
        Command::Delete(DeleteArgs { record: RecordArgs { id, tenant }, write }) => {
            let request = pb::DeleteWebhookRequest { options: write.options(), tenant, webhook: id.clone() };
            session.write_record(("webhook", &id), "deleted", request).await
        }
    }
}

async fn set(session: &Session, args: SetArgs) -> anyhow::Result<()> {
    let event = |event: &Event| match event {
        Event::BudgetLevel => m::WebhookEvent::BudgetLevel.into(),
        Event::Overrun => m::WebhookEvent::Overrun.into(),
    };
    let (id, new_secret) = (args.id.clone(), args.new_secret);
    let request = pb::PutWebhookRequest {
        options: args.clear.added_to(args.write.options()),
        webhook: Some(pb::Webhook {
            tenant: args.tenant,
            id: args.id,
            url: args.url,
            events: args.event.iter().map(event).collect(),
            disabled: args.disabled,
            description: args.description,
            ..pb::Webhook::default()
        }),
        new_secret: args.new_secret,
        overlap_ms: args.overlap,
    };
    let answer = session.send(request).await?;
    let sentence = match answer.secret.as_str() {
        "" if new_secret => {
            format!(
                "webhook {id} was set before, and its secret cannot be shown again: repeat with --new-secret"
            )
        }
        "" => format!("webhook {id} is set; its secret is not shown again"),
        secret => {
            let old =
                answer.old_secret_ends_ms.map(|ends| format!("; the old one expires at {}", time_text(ends)));
            format!("webhook {id} is set; its secret is shown only once{}\n{secret}", old.unwrap_or_default())
        }
    };
    let secret = Some(answer.secret).filter(|secret| !secret.is_empty());
    let old_ends = answer.old_secret_ends_ms.map(time_text);
    let record = json!({"webhook": id, "secret": secret, "old_secret_ends_at": old_ends});
    session.report_write(&sentence, answer.result, record)
}

async fn list(session: &Session, tenant: String) -> anyhow::Result<()> {
    let request = pb::ListWebhooksRequest { tenant, ..Default::default() };
    let records: Vec<Value> = session.list_all(request).await?.iter().map(row).collect();
    let columns = [
        ("ID", "id"),
        ("URL", "url"),
        ("EVENTS", "events"),
        ("ENABLED", "enabled"),
        ("NODE", "node"),
        ("FAILED ATTEMPTS", "attempts"),
        ("LAST ERROR", "last_error"),
        ("DESCRIPTION", "description"),
    ];
    session.printer.list(&columns, records)
}

/// Returns the JSON of [`to_json`], with the fields of the delivery that the table shows copied to the top level.
fn row(record: &pb::WebhookRecord) -> Value {
    let mut row = to_json(record);
    if let Some(fields) = row.as_object_mut() {
        for name in ["node", "attempts", "last_error"] {
            let value = fields.get("delivery").and_then(|delivery| delivery.get(name)).cloned();
            fields.insert(name.to_owned(), value.unwrap_or_default());
        }
    }
    row
}

fn to_json(record: &pb::WebhookRecord) -> Value {
    let Some(webhook) = &record.webhook else { return Value::Null };
    let delivery = record.delivery.as_ref().map(|delivery| {
        json!({
            "node": delivery.node,
            "assigned_at": delivery.assigned_at,
            "cursor": delivery.cursor,
            "lag": delivery.lag,
            "attempts": delivery.attempts,
            "last_error": delivery.last_error,
            "told_at": time_text(delivery.told_at_ms),
        })
    });
    json!({
        "tenant": webhook.tenant,
        "id": webhook.id,
        "url": webhook.url,
        "events": webhook.events().map(event_name).collect::<Vec<_>>(),
        "enabled": !webhook.disabled,
        "disabled": record.disabled.as_ref().map(|disabled| {
            json!({"why": disabled.why, "since": time_text(disabled.since_ms)})
        }),
        "old_secrets_end_at": record.old_secrets_end_ms.iter().copied().map(time_text).collect::<Vec<_>>(),
        "description": webhook.description,
        "created_at": time_text(webhook.created_at_ms),
        "created_by": webhook.created_by,
        "revision": record.revision,
        "delivery": delivery,
    })
}

fn event_name(event: m::WebhookEvent) -> &'static str {
    match event {
        m::WebhookEvent::Unspecified => "unspecified",
        m::WebhookEvent::BudgetLevel => "budget_level",
        m::WebhookEvent::Overrun => "overrun",
    }
}
