//! The tenant's alerts, what is firing, and the intrusion watches that can be tried.

use maud::{Markup, html};
use only1mcp_client::PAGE_SIZE;
use only1mcp_design::{Card, Empty, Table, Tone, badge, callout, format, icons};
use only1mcp_domain::model::AlertSource;
use only1mcp_proto::model::plain_record::Kind;
use only1mcp_proto::model::{Alert, AlertInstance};
use only1mcp_proto::{admin as pb, model as m};
use only1mcp_text::visible;

use crate::context::Context;
use crate::error::ConsoleError;
use crate::notify;
use crate::page::Page;
use crate::params::segment;
use crate::reply::Outcome;
use crate::task::{self, Task};
use crate::widgets::{PAGE_PARAM, PAGE_ROWS, ctl_command};

/// More than a tenant can have.
const ALERT_ROWS: u32 = 100;
/// The pages of instances that one request reads to get past the memory of `first_use` alerts.
const READS_MAX: usize = 20;

/// The intrusion watches, each with its title and what fires it by default.
pub(super) const WATCHES: [(AlertSource, &str, &str); 6] = [
    (AlertSource::Decoy, "Decoys", "A decoy tool is called, or a decoy key is presented."),
    (AlertSource::RevokedKey, "Revoked keys", "A key is presented after its revocation."),
    (AlertSource::DormantKey, "Dormant keys", "A key is used after 30 days without use."),
    (AlertSource::RefusedTools, "Refused tools", "A key is refused 10 distinct tools within 10 minutes."),
    (AlertSource::NewNetwork, "New networks", "A key is used from a network for the first time."),
    (
        AlertSource::ResultVolume,
        "Result volume",
        "In one day, a caller receives 5 times as much as on its busiest recent day, and at least 50 MB.",
    ),
];

pub(super) async fn show(ctx: &Context) -> Outcome {
    let (alerts, _) = Box::pin(list(ctx, "alert", ALERT_ROWS, "")).await?;
    let alerts: Vec<Alert> = alerts
        .into_iter()
        .filter_map(|kind| if let Kind::Alert(alert) = kind { Some(alert) } else { None })
        .collect();
    let (instances, next_page_token) = Box::pin(firing_instances(ctx, &alerts)).await?;
    let firing = Card::new("Firing").flush(
        ctx.list(firing_table(ctx, &alerts, &instances, !next_page_token.is_empty()))
            .nouns("firing alert", "firing alerts")
            .named("firing")
            .next(&next_page_token),
    );
    let sinks = Box::pin(notify::sinks(ctx)).await?;
    Page::new("Alerts")
        .description(
            "Alerts watch the audit trail and notify sinks. Replay one over the past before you enable it.",
        )
        .action(ctx.advanced("alert", ""))
        .add(unheard(ctx, &alerts, &sinks))
        .add(firing)
        .add(Card::new("Alerts").flush(ctx.list(alert_table(ctx, &alerts, &sinks)).nouns("alert", "alerts")))
        .add(Card::new("Intrusion watches").action(ctx.advanced("decoy", "")).flush(watch_table(ctx)))
        .add(ctl_command(&["alert", "list", "--tenant", &ctx.tenant]))
        .reply()
}

/// Returns a page of instances, and the token of the next one. Those of `first_use` alerts are only their memory.
async fn firing_instances(
    ctx: &Context,
    alerts: &[Alert],
) -> Result<(Vec<AlertInstance>, String), ConsoleError> {
    let first_uses: Vec<&String> =
        alerts.iter().filter(|alert| source(alert) == AlertSource::FirstUse).map(|alert| &alert.id).collect();
    let page_size = if first_uses.is_empty() { PAGE_ROWS } else { PAGE_SIZE };
    let (mut firing, mut token) = (Vec::new(), ctx.query.get(PAGE_PARAM).to_owned());
    for _ in 0..READS_MAX {
        let (records, next) = Box::pin(list(ctx, "matter", page_size, &token)).await?;
        token = next;
        for record in records {
            if let Kind::AlertInstance(instance) = record
                && !first_uses.contains(&&instance.alert)
            {
                firing.push(instance);
            }
        }
        if token.is_empty() || firing.len() >= PAGE_ROWS as usize {
            break;
        }
    }
    Ok((firing, token))
}

/// Returns a page of records, and the token of the next one.
async fn list(
    ctx: &Context,
    kind: &str,
    page_size: u32,
    token: &str,
) -> Result<(Vec<Kind>, String), ConsoleError> {
    let request = pb::ListRecordsRequest {
        tenant: ctx.tenant.clone(),
        kind: kind.to_owned(),
        page_size,
        page_token: token.to_owned(),
        ..Default::default()
    };
    let page = ctx.admin.call_once(request).await?;
    let content = |known: pb::KnownRecord| match known.record?.kind? {
        pb::record::Kind::Plain(plain) => plain.kind,
        _ => None,
    };
    Ok((page.records.into_iter().filter_map(content).collect(), page.next_page_token))
}

fn source(alert: &Alert) -> AlertSource {
    AlertSource::parse(&alert.watch).unwrap_or(AlertSource::Events)
}

fn alert_link(ctx: &Context, id: &str) -> Markup {
    ctx.anchor(&format!("records/alert/{}", segment(id)), id)
}

/// A notification's command becomes a link to the page that does the same.
fn text_line(ctx: &Context, line: &str) -> Markup {
    let Some((before, command)) = line.split_once("only1mcp ctl ") else { return html! { (line) } };
    let story = command.strip_prefix(&format!("audit story --tenant {} --index ", ctx.tenant));
    match story.and_then(|index| index.parse::<u64>().ok()) {
        Some(index) => {
            html! { (before) (ctx.anchor(&format!("audit/events/{index}/story"), "Show the event")) }
        }
        None => html! { (before) (crate::advice::render(ctx, &format!("Run `only1mcp ctl {command}`."))) },
    }
}

fn firing_table(ctx: &Context, alerts: &[Alert], instances: &[AlertInstance], has_more: bool) -> Table {
    let empty = if has_more {
        Empty::new(icons::LuBell, "None found so far", "Select Next to look at the remaining alerts.")
    } else {
        Empty::new(icons::LuCircleCheck, "Nothing is firing", "Earlier notifications are in the audit trail.")
    };
    let mut table = Table::new("Firing alerts")
        .column("Alert")
        .column("What happened")
        .number("Value")
        .column("Since")
        .empty(empty);
    for instance in instances {
        let counted = |text: &str| visible(&text.replace("{count}", &instance.count.to_string()));
        table.push([
            alert_link(ctx, &instance.alert),
            html! {
                bdi { (counted(&instance.title)) }
                @for line in instance.text.lines() { bdi.subtext { (text_line(ctx, &counted(line))) } }
            },
            html! {
                @if let Some(alert) = alerts.iter().find(|alert| alert.id == instance.alert) {
                    (super::alert_count::with_unit(alert, &instance.subject, instance.count))
                }
            },
            format::relative(instance.opened_at_ms, ctx.now_ms),
        ]);
    }
    table
}

fn unheard(ctx: &Context, alerts: &[Alert], sinks: &[pb::SinkStatus]) -> Markup {
    let count = alerts.iter().filter(|alert| notify::notifies_nobody(alert, sinks)).count() as u64;
    let content = html! {
        strong { (format::quantity(count, "enabled alert notifies", "enabled alerts notify")) " nobody. " }
        @if let Some(url) = ctx.link("notify", &[]) { a href=(url) { "Choose where to send alerts" } "." }
    };
    html! { @if count > 0 { (callout(Tone::Warning, content)) } }
}

fn status(alert: &Alert, sinks: &[pb::SinkStatus]) -> Markup {
    let is_failing =
        |sink: &pb::SinkStatus| sink.enabled && sink.attempts > 0 && alert.sinks.contains(&sink.id);
    match alert.enabled {
        false => badge(Tone::Neutral, "Disabled"),
        true if notify::notifies_nobody(alert, sinks) => badge(Tone::Warning, "Notifies nobody"),
        true if sinks.iter().any(is_failing) => badge(Tone::Danger, "Sink failing"),
        true => badge(Tone::Success, "Enabled"),
    }
}

fn alert_table(ctx: &Context, alerts: &[Alert], sinks: &[pb::SinkStatus]) -> Table {
    let empty =
        Empty::new(icons::LuBell, "No alerts yet", "Create one to be notified by chat, email or pager.");
    let columns = ["Alert", "Watch", "Status", "Sinks"];
    let mut table = columns.into_iter().fold(Table::new("Alert rules"), Table::column).actions().empty(empty);
    for alert in alerts {
        table.push([
            alert_link(ctx, &alert.id),
            html! { code { (source(alert).name()) } @if alert.revoke_key { span.subtext { "Revokes the key" } } },
            status(alert, sinks),
            html! { @if alert.sinks.is_empty() { span.muted { "None" } } @else { (alert.sinks.join(", ")) } },
            html! { @if source(alert).can_be_replayed() { (replay_button(ctx, "alert", &alert.id)) } },
        ]);
    }
    table
}

fn watch_table(ctx: &Context) -> Table {
    let mut table = Table::new("Available watches").column("Watch").column("Fires by default when").actions();
    for (watch, title, rule) in WATCHES {
        table.push([
            html! { (title) span.subtext.mono { (watch.name()) } },
            html! { (rule) },
            html! { (replay_button(ctx, "watch", watch.name())) (create_button(ctx, watch, "small")) },
        ]);
    }
    table
}

fn replay_button(ctx: &Context, parameter: &str, name: &str) -> Markup {
    let url = ctx.link("alerts/replay", &[(parameter, name)]);
    html! { @if let Some(url) = url { a.button.small href=(url) aria-label={ "Replay " (name) } { "Replay" } } }
}

/// A button that creates an alert with this watch and its default settings.
pub(super) fn create_button(ctx: &Context, watch: AlertSource, class: &str) -> Markup {
    ctx.post_form(
        "alerts",
        html! { button class={ "button " (class) } name="watch" value=(watch.name()) { "Create alert" } },
    )
}

pub(super) async fn create(ctx: &Context) -> Outcome {
    let watch = ctx.form.get("watch").to_owned();
    let id = Box::pin(task::free_id(ctx, "alert", &watch)).await?;
    let alert = m::Alert { tenant: ctx.tenant.clone(), id, watch, enabled: true, ..Default::default() };
    let mut task = Task::new(ctx, "Create the alert?");
    task.create(task::plain(m::plain_record::Kind::Alert(alert)));
    task.save(&[]).await?.or_page(
        ctx,
        "alerts",
        "The alert was created. Choose under Send alerts whom it notifies.",
    )
}
