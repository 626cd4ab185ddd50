//! The tenant whose tools are read or changed, and one of those tools.

use std::sync::Arc;

use only1mcp_analysis::NodePort;
use only1mcp_cluster::View;
use only1mcp_domain::decide::{Hints, split_item};
use only1mcp_domain::ids::TenantId;
use only1mcp_proto::admin as pb;

pub(super) struct Scope {
    pub(super) node: Arc<dyn NodePort>,
    pub(super) view: View,
    pub(super) tenant: TenantId,
    /// Whether the caller may know which tools are decoys.
    pub(super) sees_decoys: bool,
}

#[derive(Clone)]
pub(super) struct Tool {
    pub(super) listed: pb::ListedTool,
    /// `None` if its upstream does not list it now.
    pub(super) hints: Option<Hints>,
}

impl Tool {
    pub(super) fn unlisted(name: &str) -> Self {
        let (upstream, own_name) = split_item(name).unwrap_or_default();
        let (name, upstream, own_name) = (name.to_owned(), upstream.to_owned(), own_name.to_owned());
        Self {
            listed: pb::ListedTool { name, upstream, own_name, hidden: true, ..Default::default() },
            hints: None,
        }
    }

    pub(super) fn name(&self) -> &str {
        &self.listed.name
    }
}
