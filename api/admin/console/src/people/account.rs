//! A person's password and second factors: invite, unlock, reset.

use maud::{Markup, html};
use only1mcp_design::{Card, Tone, badge, facts, format};
use only1mcp_domain::model::Method;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_text::visible;

use super::person;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::names::Names;
use crate::reply::{Outcome, Reply};
use crate::widgets::ctl_command;

const FACTORS: [(Method, &str); 4] = [
    (Method::WebAuthn, "Passkey"),
    (Method::Totp, "Authenticator app"),
    (Method::Sms, "Text message"),
    (Method::BackupCode, "Backup codes"),
];

/// Returns whether an invitation would lead anywhere.
async fn has_password_provider(ctx: &Context) -> Result<bool, ConsoleError> {
    Ok(crate::sso::providers(ctx).await?.iter().any(|(one, _)| one.enabled && one.r#type == "password"))
}

/// A button for one of `ctl principal invite`, `unlock` and `reset`.
fn button(ctx: &Context, id: &str, action: &str) -> Markup {
    let (class, label, question, effect) = match action {
        "invite" => (
            "small",
            "Invite",
            "Invite this person?",
            "They get a link to choose a password, which works once, within three days. Their second factors stay.",
        ),
        "unlock" => (
            "small",
            "Unlock",
            "Unlock this person?",
            "This ends a lockout after too many wrong passwords or codes.",
        ),
        _ => (
            "small danger",
            "Reset second factors",
            "Reset all second factors?",
            "They are removed, and all logins end. You must have logged in with a second factor yourself, or be an operator.",
        ),
    };
    let content = html! {
        input type="hidden" name="step" value=(action);
        p { (effect) }
        (ctl_command(&["principal", action, id, "--tenant", &ctx.tenant]))
    };
    ctx.confirm(&format!("{}/credential", person::path(id)), class, label, question, content)
}

/// Nothing for a service account, or if the gateway keeps no credentials for the person.
pub(super) async fn card(ctx: &Context, principal: &m::Principal) -> Result<Markup, ConsoleError> {
    if person::is_service(principal) {
        return Ok(Markup::default());
    }
    let id = principal.id.as_str();
    let (record, has_passwords) = tokio::try_join!(
        Box::pin(person::plain_record(ctx, "credential", id)),
        Box::pin(has_password_provider(ctx))
    )?;
    let credential = match record {
        Some(m::plain_record::Kind::Credential(credential)) => credential,
        _ if has_passwords => m::Credential::default(),
        _ => return Ok(Markup::default()),
    };
    let has = |method: Method| credential.methods.iter().any(|name| name == method.name());
    let factors: Vec<&str> =
        FACTORS.into_iter().filter(|(method, _)| has(*method)).map(|(_, name)| name).collect();
    let locked_until = credential.locked_until.values().copied().max().filter(|until| *until > ctx.now_ms);
    // Another administrator must do that for someone with a second factor.
    let may_reset = factors.is_empty() || ctx.caller.tenant != ctx.tenant || ctx.caller.principal != id;
    let status = facts([
        (
            "Password",
            html! { @if has(Method::Password) { "Set" } @else if has_passwords { span.muted { "Not set" } } },
        ),
        (
            "Second factors",
            html! { @if factors.is_empty() { span.muted { "None" } } @else { (factors.join(", ")) } },
        ),
        (
            "Invited",
            html! { @if !credential.invitation.is_empty() { (format::relative(credential.invited_at_ms, ctx.now_ms)) } },
        ),
        (
            "Status",
            html! { @if let Some(until) = locked_until { (badge(Tone::Danger, "Locked")) span.subtext { "Ends " (format::relative(until, ctx.now_ms)) } } },
        ),
    ]);
    let actions =
        [("invite", has_passwords), ("unlock", locked_until.is_some()), ("reset", !factors.is_empty())];
    let buttons = html! { @for (action, applies) in actions { @if applies && may_reset { (button(ctx, id, action)) } } };
    Ok(
        html! { (Card::new("Login methods").body(html! { (status) @if !buttons.0.is_empty() { div.actions { (buttons) } } })) },
    )
}

pub(super) async fn submit(ctx: &Context) -> Outcome {
    let (id, step) = (ctx.params.get("id"), ctx.form.get("step"));
    if !["invite", "unlock", "reset"].contains(&step) {
        return Err(ConsoleError::Invalid("Choose to invite, unlock or reset.".to_owned()));
    }
    let request = pb::ResetCredentialRequest {
        options: Some(ctx.write_options()),
        tenant: ctx.tenant.clone(),
        principal: id.to_owned(),
        factors: step == "reset",
        invite: step == "invite",
        invite_to_provider: String::new(),
    };
    let done = ctx.admin.call(request).await?;
    let mail = match done.not_mailed.as_str() {
        "" => "The person was notified by email.".to_owned(),
        why => format!("No email was sent: {why}."),
    };
    let back = ctx.link(&person::path(id), &[]).unwrap_or_else(|| ctx.url(""));
    match step {
        "unlock" => return Reply::redirect(back, "The person is unlocked."),
        "reset" => {
            return Reply::redirect(
                back,
                format!("The second factors are removed and all logins have ended. {mail}"),
            );
        }
        _ => {}
    }
    let card = Card::new("").body(html! {
        (super::invite::link(&done, true))
        div.actions { a.button.primary href=(back) { "Done" } }
    });
    let name = visible(Names::load(ctx, [id.to_owned()].into()).await.text(id));
    person::child_page(ctx, (id, &name), "Invitation created").add(html! { div.narrow { (card) } }).reply()
}
