//! The switch that lets people create their own API keys. It is a field of the login policy.

use maud::{Markup, html};
use only1mcp_design::Card;
use only1mcp_proto::{admin as pb, model as m};

use crate::context::Context;
use crate::error::ConsoleError;
use crate::reply::Outcome;
use crate::task::{self, Task};

pub(super) const PATH: &str = "keys/own";
/// For each person, when the switch is turned on.
const KEYS_MAX: u32 = 5;

/// Returns the tenant's login policy with its revision, or a new one with revision 0.
async fn policy(ctx: &Context) -> Result<(m::LoginPolicy, u64), ConsoleError> {
    let (tenant, kind) = (ctx.tenant.clone(), "login_policy".to_owned());
    let request = pb::ListRecordsRequest { tenant: tenant.clone(), kind, ..Default::default() };
    let known = ctx.admin.call(request).await?.records.pop().unwrap_or_default();
    Ok(match known.record.and_then(|record| record.kind) {
        Some(pb::record::Kind::Plain(m::PlainRecord {
            kind: Some(m::plain_record::Kind::LoginPolicy(policy)),
        })) => (policy, known.revision),
        _ => (m::LoginPolicy { tenant, id: "default".to_owned(), ..Default::default() }, 0),
    })
}

/// Adds the change to a task, unless the switch is already so.
pub(crate) async fn set(ctx: &Context, task: &mut Task<'_>, is_allowed: bool) -> Result<(), ConsoleError> {
    let (policy, revision) = policy(ctx).await?;
    if is_allowed != (policy.own_keys_max > 0) {
        let policy = m::LoginPolicy { own_keys_max: if is_allowed { KEYS_MAX } else { 0 }, ..policy };
        task.put(task::plain(m::plain_record::Kind::LoginPolicy(policy)), revision);
    }
    Ok(())
}

/// Empty for a caller who may not change it.
pub(super) async fn card(ctx: &Context) -> Result<Markup, ConsoleError> {
    if !ctx.may_write("login_policy") {
        return Ok(Markup::default());
    }
    let (text, label, allow) = match policy(ctx).await?.0.own_keys_max {
        0 => (
            "People cannot create their own keys, so they can only use clients that log in.".to_owned(),
            "Allow own keys",
            "true",
        ),
        max => (
            format!("Each person can create up to {max} keys for their own tools and models."),
            "Stop allowing own keys",
            "",
        ),
    };
    let button = ctx.post_form(PATH, html! { button.button.small name="allow" value=(allow) { (label) } });
    Ok(html! { (Card::new("Own keys").note(&text).action(button)) })
}

pub(super) async fn submit(ctx: &Context) -> Outcome {
    let mut task = Task::new(ctx, "Change the login policy?");
    set(ctx, &mut task, !ctx.form.get("allow").is_empty()).await?;
    task.save(&[]).await?.or_page(ctx, "keys", "The setting was saved.")
}
