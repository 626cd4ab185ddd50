//! New, changed and suspicious tools of a pinned upstream, each as a diff.

use maud::{Markup, html};
use only1mcp_client::tool_changes::{ChangeState, ToolChange, fingerprint};
use only1mcp_design::{Card, Tone, badge, callout, code_block, diff, format};
use only1mcp_proto::model::ToolPin;
use only1mcp_text::{Layout, visible, visible_json};

use super::detail::Subject;
use super::tools::switch;
use crate::visit::Visit;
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

fn approve_form(visit: &Visit, subject: &Subject, pins: &[ToolPin], button: &Markup) -> Markup {
    let fields = html! {
        @for pin in pins { input type="hidden" name="tool" value=(pin.tool); }
        input type="hidden" name="seen" value=(fingerprint(pins));
        (button)
    };
    if subject.is_own { visit.post_form(&subject.action("approve"), fields) } else { Markup::default() }
}

pub(super) fn cards(visit: &Visit, subject: &Subject) -> Markup {
    let is_blocked = |pin: &&ToolPin| subject.upstream.disabled_tools.contains(&pin.tool);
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
            visit,
            subject,
            &shown,
            &html! { button.button.small { "Approve these " (shown.len()) } },
        ));
    }
    let review = shown.iter().fold(review, |card, pin| card.body(change(visit, subject, pin, false)));
    html! {
        @if !shown.is_empty() { (review) }
        @if !blocked.is_empty() {
            details {
                summary { (format::quantity(blocked.len() as u64, "change that is", "changes that are")) " kept blocked" }
                (blocked.iter().take(SHOWN_MAX).fold(Card::new(""), |card, pin| card.body(change(visit, subject, pin, true))))
            }
        }
        @if !approved.is_empty() {
            (approved.iter().take(SHOWN_MAX).fold(Card::new("Approved tools with warnings"), |card, pin| card.body(html! {
                h3 { (visible(&pin.tool)) }
                (warnings(pin))
                details { summary { "Definition" } (code_block("Definition", &lines(&pin.approved))) }
            })))
        }
    }
}

fn change(visit: &Visit, subject: &Subject, pin: &ToolPin, is_blocked: bool) -> Markup {
    let state = ToolChange::of(pin).state;
    let (label, effect, block) = match state {
        ChangeState::New => {
            ("New tool", "Clients cannot see or call it until it is approved.", "Keep blocked")
        }
        ChangeState::Reworded => {
            ("New wording", "Clients can still call it, and get the approved text.", "Block the tool")
        }
        ChangeState::Changed | ChangeState::Approved => (
            "Changed schema or annotations",
            "Clients cannot see or call it until it is approved.",
            "Keep blocked",
        ),
    };
    let name = visible(&pin.tool);
    let approve = html! { button.button aria-label={ "Approve " (name) } { "Approve" } };
    let block = html! { button.button.danger aria-label={ (block) " " (name) } { (block) } };
    let seen = fingerprint(&subject.tool_changes);
    html! {
        div {
            div.actions { h3 { (name) } (badge(Tone::Warning, label)) }
            p.muted { @if is_blocked { "The tool is disabled. Approving the change does not enable it." } @else { (effect) } }
        }
        (warnings(pin))
        (diff(&format!("Changes of {name}"), &lines(&pin.approved), &lines(&pin.seen)))
        div.actions {
            (approve_form(visit, subject, std::slice::from_ref(pin), &approve))
            @if !is_blocked { (switch(visit, subject, &pin.tool, false, &block)) }
        }
        (ctl_command(&["upstream", "tools", "approve", "--tenant", &pin.tenant, "--seen", &seen, &pin.upstream, "--", &pin.tool]))
    }
}
