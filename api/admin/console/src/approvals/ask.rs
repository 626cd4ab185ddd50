//! The form that requests a role or a tool, or takes a role by break-glass.

use maud::{Markup, html};
use only1mcp_design::{Card, Field, Tone, callout, facts};
use only1mcp_domain::model::Glob;
use only1mcp_domain::time::{DAY_MS, HOUR_MS, MINUTE_MS};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use pb::ask_for_access_request::Wanted as Named;
use tonic::{Code, Status};

use super::offers;
use super::words;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::params::{Params, segment};
use crate::people::permission_list;
use crate::rejection::Rejection;
use crate::reply::{Outcome, Reply};
use crate::widgets::ctl_command;

const DURATIONS_MS: [u64; 9] = [
    15 * MINUTE_MS,
    30 * MINUTE_MS,
    HOUR_MS,
    2 * HOUR_MS,
    4 * HOUR_MS,
    8 * HOUR_MS,
    DAY_MS,
    7 * DAY_MS,
    30 * DAY_MS,
];

/// What a link or the form asks for.
#[derive(Clone, Copy)]
pub(super) enum Wanted<'a> {
    /// One tool, or an offer's pattern, for which the form asks to name one.
    Tool(&'a str),
    Role(&'a str),
    BreakGlass(&'a str),
}

impl<'a> Wanted<'a> {
    pub(super) fn of(params: &'a Params) -> Option<Self> {
        let all = [
            Self::Tool(params.get("tool")),
            Self::Role(params.get("role")),
            Self::BreakGlass(params.get("break_glass")),
        ];
        all.into_iter().find(|wanted| !wanted.name().is_empty())
    }

    pub(super) fn param(self) -> &'static str {
        match self {
            Self::Tool(_) => "tool",
            Self::Role(_) => "role",
            Self::BreakGlass(_) => "break_glass",
        }
    }

    pub(super) fn name(self) -> &'a str {
        let (Self::Tool(name) | Self::Role(name) | Self::BreakGlass(name)) = self;
        name
    }

    /// Returns the offers that cover it.
    pub(super) fn offers(self, all: &[pb::OfferInfo]) -> Vec<&pb::OfferInfo> {
        let covers = |offer: &&pb::OfferInfo| match self {
            Self::Tool(tool) => {
                offer.tools.iter().any(|pattern| Glob::new(pattern).is_ok_and(|glob| glob.matches(tool)))
            }
            Self::Role(role) => !offer.break_glass && offer.roles.iter().any(|id| id == role),
            Self::BreakGlass(role) => offer.break_glass && offer.roles.iter().any(|id| id == role),
        };
        all.iter().filter(covers).collect()
    }
}

pub(super) fn approvers(offer: &pb::OfferInfo) -> String {
    words::approvers(&offer.approver_roles, &offer.approver_principals, &offer.names)
}

fn duration_field(ctx: &Context, offers: &[&pb::OfferInfo]) -> Field {
    let longest = offers.iter().map(|offer| offer.for_ms_max).max().unwrap_or_default();
    let choices = DURATIONS_MS.into_iter().filter(|ms| *ms < longest).chain([longest]);
    let chosen = ctx.form.get("duration").parse().unwrap_or(longest.min(HOUR_MS));
    Field::select("duration", "Duration", choices.map(|ms| (ms.to_string(), words::lasting(ms))))
        .value(&chosen.to_string())
}

fn form(ctx: &Context, wanted: Wanted<'_>, offers: &[&pb::OfferInfo], rejection: &Rejection) -> Markup {
    let is_emergency = matches!(wanted, Wanted::BreakGlass(_));
    let tool = wanted.name().split_once('*').map(|(start, _)| {
        let typed = Some(ctx.form.get("name")).filter(|name| !name.is_empty());
        let hint = format!("The full name of one tool that matches {}.", visible(wanted.name()));
        Field::text("name", "Tool")
            .value(typed.unwrap_or(start))
            .hint(&hint)
            .error(rejection.error("name"))
            .code()
            .required()
    });
    let reason = Field::text_area("reason", "Reason", 3)
        .value(ctx.form.get("reason"))
        .hint("Name the task, ticket or incident. The audit trail keeps it.")
        .error(rejection.error("reason"))
        .required();
    let fields = html! {
        input type="hidden" name=(wanted.param()) value=(wanted.name());
        @if let Some(tool) = tool { (tool) }
        (duration_field(ctx, offers).error(rejection.error("duration")))
        (reason)
        div.actions.decision {
            a.button href=(ctx.url("me/access")) { "Cancel" }
            button.button.primary.danger[is_emergency] { @if is_emergency { "Take the role now" } @else { "Send request" } }
        }
    };
    let command: &[&str] = match wanted {
        Wanted::Tool(_) => &["approval", "ask", "--tool"],
        Wanted::Role(_) => &["approval", "ask", "--role"],
        Wanted::BreakGlass(_) => &["break-glass", "--role"],
    };
    let command = [command, &[wanted.name(), "--reason", "REASON"]].concat();
    html! { (ctx.post_form("me/access", fields)) (ctl_command(&command)) }
}

pub(super) fn page(
    ctx: &Context,
    wanted: Wanted<'_>,
    all: &[pb::OfferInfo],
    rejection: &Rejection,
    advice: Markup,
) -> Outcome {
    let (offers, name) = (wanted.offers(all), visible(wanted.name()));
    let is_emergency = matches!(wanted, Wanted::BreakGlass(_));
    let title = match wanted {
        Wanted::Tool(_) => format!("Request access to {name}"),
        Wanted::Role(_) => format!("Request the role {name}"),
        Wanted::BreakGlass(_) => format!("Break-glass: take the role {name}"),
    };
    let role = offers.iter().flat_map(|offer| &offer.role_summaries).find(|role| role.id == wanted.name());
    let role = role.filter(|_| !matches!(wanted, Wanted::Tool(_)));
    let terms = offers.iter().map(|offer| {
        facts([
            ("Offer", html! { (offer.id) span.subtext { (visible(&offer.description)) } }),
            ("Approvers", html! { @if !is_emergency { (approvers(offer)) } }),
            ("For up to", html! { (words::lasting(offer.for_ms_max)) }),
        ])
    });
    let warning = "Nobody approves this. You get the role at once, and a critical security event records your name and reason.";
    let content = html! {
        div.with-aside {
            (Card::new("").body(form(ctx, wanted, &offers, rejection)))
            div.stack {
                (terms.fold(Card::new("Terms"), |card, terms| card.body(terms)))
                @if let Some(role) = role {
                    (Card::new("What the role allows").note(&visible(&role.description)).body(permission_list(&role.permissions)))
                }
            }
        }
    };
    offers::frame(ctx, &title)
        .status(rejection.status)
        .parent("Request access", ctx.url("me/access"))
        .add(&rejection.callout)
        .add(html! { @if is_emergency { (callout(Tone::Warning, warning)) } @else { (advice) } })
        .add(content)
        .reply()
}

pub(super) async fn submit(ctx: &Context) -> Outcome {
    let shown =
        Wanted::of(&ctx.form).ok_or_else(|| ConsoleError::Invalid("Choose a role or a tool.".to_owned()))?;
    let wanted = match shown {
        Wanted::Tool(pattern) if pattern.contains('*') => Wanted::Tool(ctx.form.get("name")),
        named => named,
    };
    let offers = offers::load(ctx).await?;
    if shown.offers(&offers).is_empty() {
        return Err(ConsoleError::Invalid(format!(
            "{} is not offered to you.",
            words::title(shown.param(), shown.name())
        )));
    }
    let rejection = match ctx.form.get("duration").parse() {
        _ if wanted.offers(&offers).is_empty() => Rejection::at("name", "This tool is not offered to you."),
        _ if ctx.form.get("reason").is_empty() => Rejection::at("reason", "Say why you need this access."),
        Err(_) => Rejection::at("duration", "Choose one of the durations."),
        Ok(for_ms) => match Box::pin(send(ctx, wanted, for_ms)).await {
            Ok(id) => {
                let notice = if matches!(wanted, Wanted::BreakGlass(_)) {
                    "You have the role. End the access when you are done."
                } else {
                    ""
                };
                return Reply::redirect(ctx.url(&format!("approvals/{}", segment(&id))), notice);
            }
            Err(status) if status.code() == Code::AlreadyExists => Rejection::at(
                "reason",
                "You already have a waiting request for this. Withdraw it under Approvals to ask again.",
            ),
            Err(status) => {
                let tool = matches!(shown, Wanted::Tool(pattern) if pattern.contains('*'))
                    .then_some(("tool", "name"));
                Rejection::of(
                    status,
                    &Vec::from_iter([("reason", "reason"), ("for_ms", "duration")].into_iter().chain(tool)),
                )?
            }
        },
    };
    page(ctx, shown, &offers, &rejection, Markup::default())
}

/// Returns the id of the request.
async fn send(ctx: &Context, wanted: Wanted<'_>, for_ms: u64) -> Result<String, Status> {
    let (options, tenant) = (Some(ctx.write_options()), ctx.tenant.clone());
    let reason = words::one_line(ctx.form.get("reason"));
    let wanted = match wanted {
        Wanted::Tool(tool) => Named::Tool(tool.to_owned()),
        Wanted::Role(role) => Named::Role(role.to_owned()),
        Wanted::BreakGlass(role) => {
            let request = pb::BreakGlassRequest { options, tenant, role: role.to_owned(), for_ms, reason };
            return Ok(ctx.admin.call(request).await?.id);
        }
    };
    let request = pb::AskForAccessRequest { options, tenant, wanted: Some(wanted), for_ms, reason };
    Ok(ctx.admin.call(request).await?.id)
}
