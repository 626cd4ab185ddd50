//! New, changed and suspicious tools, prompts and instructions of a pinned upstream, each as a diff.

use maud::{Markup, html};
use only1mcp_client::tool_changes::{ChangeState, ToolChange, fingerprint, kind_of, title};
use only1mcp_design::{Card, Tone, badge, callout, code_block, diff, format};
use only1mcp_domain::model::PinKind;
use only1mcp_proto::model::ToolPin;
use only1mcp_text::{Layout, visible, visible_json};

use super::detail::Subject;
use super::tools::switch;
use crate::context::Context;
use crate::widgets::ctl_command;

/// Further changes are shown once these are decided.
const SHOWN_MAX: usize = 20;

fn mark_text(mark: &str) -> &str {
    match mark {
        "hidden_characters" => "It contains invisible characters, or text that is pushed out of sight.",
        "names_secrets" => "It names files that usually hold secrets.",
        "conceals" => "It asks the model to hide something from the user.",
        "overrides" => "It tries to override the model's instructions.",
        other => other,
    }
}

/// Returns a definition with one value per line. The stored text is shown, so that nothing can hide.
fn lines(definition: &str) -> String {
    let text = visible_json(definition, Layout { indented: true, ascii: false });
    text.lines().flat_map(|line| [line, "\n"]).collect()
}

fn warnings(pin: &ToolPin) -> Markup {
    let content = html! { strong { "This definition looks suspicious." } ul { @for mark in &pin.marks { li { (mark_text(mark)) } } } };
    html! { @if !pin.marks.is_empty() { (callout(Tone::Danger, content)) } }
}

/// The form field that names a pin to approve.
pub(super) fn field_name(pin: &ToolPin) -> &str {
    if pin.kind.is_empty() { "tool" } else { &pin.kind }
}

fn approve_form(ctx: &Context, subject: &Subject, pins: &[ToolPin], button: &Markup) -> Markup {
    let fields = html! {
        @for pin in pins { input type="hidden" name=(field_name(pin)) value=(pin.tool); }
        input type="hidden" name="seen" value=(fingerprint(pins));
        (button)
    };
    if subject.is_own { ctx.post_form(&subject.action("approve"), fields) } else { Markup::default() }
}

pub(super) fn cards(ctx: &Context, subject: &Subject) -> Markup {
    let is_blocked =
        |pin: &&ToolPin| kind_of(pin) == PinKind::Tool && subject.upstream.disabled_tools.contains(&pin.tool);
    let (pending, approved): (Vec<&ToolPin>, Vec<&ToolPin>) =
        subject.tool_changes.iter().partition(|pin| !pin.seen.is_empty());
    let (blocked, open): (Vec<&ToolPin>, Vec<&ToolPin>) = pending.into_iter().partition(is_blocked);
    let shown: Vec<ToolPin> = open.iter().copied().take(SHOWN_MAX).cloned().collect();
    let mut review = Card::new("Tool changes to review").note(&match open.len() {
        ..=SHOWN_MAX => {
            "The upstream now lists these definitions. Models read them as instructions.".to_owned()
        }
        count => format!(
            "The first {SHOWN_MAX} of {}. The next appear once these are decided.",
            format::count(count)
        ),
    });
    if shown.len() > 1 {
        review = review.action(approve_form(
            ctx,
            subject,
            &shown,
            &html! { button.button.small { "Approve these " (shown.len()) } },
        ));
    }
    let review = shown.iter().fold(review, |card, pin| card.body(change(ctx, subject, pin, false)));
    html! {
        @if !shown.is_empty() { (review) }
        @if !blocked.is_empty() {
            details {
                summary { (format::quantity(blocked.len() as u64, "change that is", "changes that are")) " kept blocked" }
                (blocked.iter().take(SHOWN_MAX).fold(Card::new(""), |card, pin| card.body(change(ctx, subject, pin, true))))
            }
        }
        @if !approved.is_empty() {
            (approved.iter().take(SHOWN_MAX).fold(Card::new("Approved tools with warnings"), |card, pin| card.body(html! {
                h3 { (visible(&title(pin))) }
                (warnings(pin))
                details { summary { "Definition" } (code_block("Definition", &lines(&pin.approved))) }
            })))
        }
    }
}

/// Returns what has changed, and what clients get until it is approved.
fn words(kind: PinKind, state: ChangeState) -> (&'static str, &'static str) {
    const HELD: &str = "Clients cannot see or call it until it is approved.";
    match (kind, state) {
        (PinKind::Instructions, ChangeState::Reworded) => ("New wording", "Clients get the approved text."),
        (PinKind::Instructions, _) => {
            ("New instructions", "Clients do not get them until they are approved.")
        }
        (_, ChangeState::Reworded) => {
            ("New wording", "Clients can still call it, and get the approved text.")
        }
        (PinKind::Tool, ChangeState::New) => ("New tool", HELD),
        (PinKind::Tool, _) => ("Changed schema or annotations", HELD),
        (PinKind::Prompt, ChangeState::New) => ("New prompt", HELD),
        (PinKind::Prompt, _) => ("Changed arguments", HELD),
    }
}

fn change(ctx: &Context, subject: &Subject, pin: &ToolPin, is_blocked: bool) -> Markup {
    let (kind, state) = (kind_of(pin), ToolChange::of(pin).state);
    let (label, effect) = words(kind, state);
    let block = if state == ChangeState::Reworded { "Block the tool" } else { "Keep blocked" };
    let name = visible(&title(pin));
    let approve = html! { button.button aria-label={ "Approve " (name) } { "Approve" } };
    let block = html! { button.button.danger aria-label={ (block) " " (name) } { (block) } };
    let seen = fingerprint(&subject.tool_changes);
    let prompt = format!("--prompt={}", pin.tool);
    let mut command: Vec<&str> =
        vec!["upstream", "tools", "approve", "--tenant", &pin.tenant, "--seen", &seen, &pin.upstream];
    match kind {
        PinKind::Tool => command.extend(["--", pin.tool.as_str()]),
        PinKind::Prompt => command.push(&prompt),
        PinKind::Instructions => command.push("--instructions"),
    }
    html! {
        div {
            div.actions { h3 { (name) } (badge(Tone::Warning, label)) }
            p.muted { @if is_blocked { "The tool is disabled. Approving the change does not enable it." } @else { (effect) } }
        }
        (warnings(pin))
        (diff(&format!("Changes of {name}"), &lines(&pin.approved), &lines(&pin.seen)))
        div.actions {
            (approve_form(ctx, subject, std::slice::from_ref(pin), &approve))
            @if !is_blocked && kind == PinKind::Tool { (switch(ctx, subject, &pin.tool, false, &block)) }
        }
        (ctl_command(&command))
    }
}
