//! What to do in a tenant that has had no calls.

use maud::html;
use only1mcp_design::{Card, Tone, badge};
use only1mcp_proto::admin as pb;

use crate::error::ConsoleError;
use crate::visit::Visit;

pub(super) async fn card(visit: &Visit) -> Result<Card, ConsoleError> {
    let (has_upstream, has_team) = tokio::try_join!(has_upstream(visit), has_team(visit))?;
    let steps = [
        (
            has_upstream,
            "Add an upstream",
            "Register an MCP server. Its tools appear behind the gateway.",
            "new/upstream",
            "Add upstream",
        ),
        (
            has_team,
            "Give people access",
            "Nobody can call a tool until one of their roles allows it.",
            "people",
            "Manage people",
        ),
        (
            false,
            "Make the first call",
            "The playground calls a tool as you, with every policy applied.",
            "playground",
            "Open the playground",
        ),
        (
            false,
            "Connect an MCP client",
            "Copy the configuration for your editor or agent.",
            "me/connect",
            "Connect a client",
        ),
    ];
    let next = steps.iter().position(|(is_done, .., path, _)| !is_done && visit.link(path, &[]).is_some());
    Ok(Card::new("First steps").flush(html! {
        ol.first-steps {
            @for (index, (is_done, title, text, path, action)) in steps.into_iter().enumerate() {
                li {
                    div { strong { (title) } @if is_done { " " (badge(Tone::Success, "Done")) } p.muted { (text) } }
                    (visit.link_button(path, if next == Some(index) { "primary" } else { "" }, action))
                }
            }
        }
    }))
}

async fn has_upstream(visit: &Visit) -> Result<bool, ConsoleError> {
    if !visit.may(&pb::upstreams_methods::LIST_UPSTREAMS) {
        return Ok(false);
    }
    let request =
        pb::ListUpstreamsRequest { tenant: visit.tenant.clone(), page_size: 1, ..Default::default() };
    let page = visit
        .admin
        .repeat(|| async { visit.admin.upstreams().list_upstreams(request.clone()).await })
        .await?;
    Ok(!page.records.is_empty())
}

/// Whether there is a grant beside that of the first administrator.
async fn has_team(visit: &Visit) -> Result<bool, ConsoleError> {
    if !visit.may(&pb::roles_methods::LIST_GRANTS) {
        return Ok(false);
    }
    let request = pb::ListGrantsRequest { tenant: visit.tenant.clone(), page_size: 2, ..Default::default() };
    let page =
        visit.admin.repeat(|| async { visit.admin.roles().list_grants(request.clone()).await }).await?;
    Ok(page.records.len() > 1)
}
