//! `ctl principal groups`.

use clap::Args;
use only1mcp_client::PAGE_SIZE;
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};

use crate::client::session::Session;

#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    #[arg(long, default_value = "")]
    tenant: String,
    /// Only those with each of these words in their name.
    #[arg(long, value_name = "WORDS")]
    search: Option<String>,
    /// Only the SCIM groups of this person, by id or email address.
    #[arg(long)]
    principal: Option<String>,
    /// Only those that give this role.
    #[arg(long)]
    role: Option<String>,
}

pub(super) async fn list(session: &Session, args: ListArgs) -> anyhow::Result<()> {
    let request = pb::ListGroupsRequest {
        consistency: session.consistency(),
        tenant: args.tenant,
        page_size: PAGE_SIZE,
        search: args.search.unwrap_or_default(),
        principal: args.principal.unwrap_or_default(),
        role: args.role.unwrap_or_default(),
        ..Default::default()
    };
    let records: Vec<_> = session.list_all(request).await?.iter().map(to_json).collect();
    let columns = [
        ("NAME", "name"),
        ("PROVIDER", "provider"),
        ("ROLES", "roles"),
        ("PROJECTS", "projects"),
        ("MEMBERS", "members"),
        ("ID", "id"),
    ];
    session.printer.list(&columns, records)
}

fn to_json(group: &pb::GroupInfo) -> Value {
    let is_scim = !group.id.is_empty();
    json!({
        "name": group.name,
        "provider": group.provider,
        "roles": group.roles,
        "projects": group.projects,
        "members": is_scim.then_some(group.members),
        "id": is_scim.then_some(&group.id),
    })
}
