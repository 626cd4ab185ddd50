//! Shows when an alert would have fired in a past period.

use std::time::Duration;

use maud::{Markup, html};
use only1mcp_design::{Empty, Field, Table, Tone, badge, callout, format, icons};
use only1mcp_domain::model::AlertSource;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::Alert;
use only1mcp_text::visible;

use super::alerts::{WATCHES, create_button};
use super::period;
use crate::context::{Context, FRAGMENT_PARAM};
use crate::error::ConsoleError;
use crate::names::Names;
use crate::page::Page;
use crate::reply::{Outcome, Reply};
use crate::widgets::{ctl_command, deferred, panel};

/// Load balancers usually wait a minute.
const REPLAY_TIMEOUT: Duration = Duration::from_secs(45);
const PERIOD_DEFAULT: &str = "7d";

/// Replays the stored alert `alert`, or else the watch `watch` with its default settings.
pub(super) async fn show(ctx: &Context) -> Outcome {
    let alert = ctx.query.get("alert");
    let watch = AlertSource::parse(ctx.query.get("watch")).unwrap_or(AlertSource::Decoy);
    let (from_ms, _) = period::parse(&ctx.calendar, &ctx.query, PERIOD_DEFAULT, ctx.now_ms)?;
    let from_ms = from_ms.max(1);
    if ctx.is_fragment() {
        let result = Box::pin(result(ctx, alert, watch, from_ms)).await;
        return Ok(Reply::Fragment(result.unwrap_or_else(|error| error.callout())));
    }
    let filters = ctx.filters(html! {
        @if alert.is_empty() {
            (Field::select("watch", "Watch", WATCHES.map(|(watch, title, _)| (watch.name(), title))).value(watch.name()))
        } @else {
            input type="hidden" name="alert" value=(alert);
        }
        (period::recent_presets(&ctx.query, PERIOD_DEFAULT))
    });
    let from = only1mcp_text::time::rfc3339_seconds(from_ms);
    let mut command = vec!["alert", "replay"];
    let mut page = Page::new(&format!("Replay of {}", if alert.is_empty() { watch.name() } else { alert }))
        .description("When the alert would have fired. A replay notifies nobody and revokes nothing.");
    if let Some(url) = ctx.link("alerts", &[]) {
        page = page.parent("Alerts", url);
    }
    if alert.is_empty() {
        command.extend(["--watch", watch.name()]);
        page = page.action(create_button(ctx, watch, "primary"));
    } else {
        command.push(alert);
    }
    command.extend(["--from", from.as_str(), "--tenant", ctx.tenant.as_str()]);
    let result = deferred("the replay", &ctx.here_with(&[(FRAGMENT_PARAM, "replay")]));
    page.add(filters).add(result).add(ctl_command(&command)).reply()
}

async fn result(
    ctx: &Context,
    alert: &str,
    watch: AlertSource,
    from_ms: u64,
) -> Result<Markup, ConsoleError> {
    let name = watch.name().to_owned();
    let mut request = tonic::Request::new(pb::ReplayAlertRequest {
        tenant: ctx.tenant.clone(),
        alert: alert.to_owned(),
        definition: alert.is_empty().then(|| Alert { id: name.clone(), watch: name, ..Default::default() }),
        from_ms,
    });
    request.set_timeout(REPLAY_TIMEOUT);
    let replay = ctx.admin.call_once(request).await?;
    let own = replay.firings.iter().filter(|firing| firing.tenant == ctx.tenant);
    let names = Names::load(ctx, own.map(|firing| firing.principal.clone()).collect()).await;
    let empty = if replay.complete && replay.unreadable == 0 {
        Empty::new(icons::LuCircleCheck, "It would not have fired", "Try a longer period.")
    } else {
        Empty::new(icons::LuBell, "No firing found", "Some events of the period were not evaluated.")
    };
    let mut table =
        Table::new("Firings").column("Time").column("Caller").column("Evidence").number("Count").empty(empty);
    for firing in &replay.firings {
        table.push(cells(ctx, &names, firing));
    }
    Ok(html! { div.stack { (summary(&replay)) (panel(table)) } })
}

fn cells(ctx: &Context, names: &Names, firing: &pb::AlertFiring) -> [Markup; 4] {
    let (time, is_own) = (format::time(firing.at_ms), firing.tenant == ctx.tenant);
    let is_known = is_own && names.text(&firing.principal) != firing.principal;
    [
        if is_own { ctx.anchor(&format!("audit/events/{}/story", firing.index), time) } else { time },
        if is_known {
            names.link(ctx, &firing.principal)
        } else {
            html! { (firing.principal) }
        },
        html! {
            bdi { (visible(&firing.evidence)) }
            @if firing.revokes_key { " " (badge(Tone::Danger, "Key would be revoked")) }
        },
        html! { (format::count(firing.count)) },
    ]
}

fn summary(replay: &pb::ReplayAlertResponse) -> Markup {
    html! {
        @if !replay.complete {
            (callout(Tone::Warning, html! {
                "The replay ran out of time at " (format::time(replay.reached_ms)) ". Choose a shorter period, or use the command line, which waits longer."
            }))
        }
        @if replay.unreadable > 0 {
            (callout(Tone::Warning, html! {
                "This node cannot decrypt the addresses of " (format::quantity(replay.unreadable, "event", "events")) ". Ask a node in the tenant’s data region."
            }))
        }
        @if replay.total > 0 {
            p {
                "It would have fired " (format::quantity(replay.total, "time", "times"))
                @if replay.keys_revoked > 0 { " and revoked " (format::quantity(replay.keys_revoked, "key", "keys")) }
                "."
                @if replay.total > replay.firings.len() as u64 { " The first " (replay.firings.len()) " are shown." }
            }
        }
    }
}
