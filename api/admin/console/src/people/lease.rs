//! Tells an administrator that a person must log in.

use maud::{Markup, html};
use only1mcp_design::{Tone, callout, format};
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::model::{LeaseStatus, Permission};
use only1mcp_proto::model as m;
use only1mcp_text::visible;

use super::person;
use crate::context::Context;
use crate::error::ConsoleError;

/// Returns a callout for each of the person's leases that is not in good standing.
pub(super) async fn warnings(ctx: &Context, principal: &m::Principal) -> Result<Markup, ConsoleError> {
    if person::is_service(principal) || !principal.enabled || !ctx.has(&Permission::GlobalRead) {
        return Ok(Markup::default());
    }
    let mut found = Vec::new();
    for (provider, _) in crate::sso::providers(ctx).await? {
        let id = RecordId::under(&provider.id, &principal.id);
        let record = Box::pin(person::plain_record(ctx, "lease", id.as_str())).await?;
        let Some(m::plain_record::Kind::Lease(lease)) = record else { continue };
        let (name, at) = (person::name(principal), visible(&provider.id));
        let text = match LeaseStatus::parse(&lease.state) {
            Some(LeaseStatus::Ending) => {
                html! { (name) " must log in by " (format::time(lease.ends_at_ms)) " to keep the roles from " (at) "." }
            }
            Some(LeaseStatus::Lapsed) => {
                html! { "The roles from " (at) " do not count until " (name) " logs in again." }
            }
            Some(LeaseStatus::Suspended) => html! {
                (at) " has refused " (name) ", whose keys do not work until they log in again. If they have left, offboard them."
            },
            None if lease.state == "spared" => html! {
                (at) " does not confirm " (name) ", who keeps access only as the last administrator. Appoint another."
            },
            Some(LeaseStatus::Active) | None => continue,
        };
        found.push(callout(Tone::Warning, text));
    }
    Ok(html! { @for one in found { (one) } })
}
