//! The tenant whose tools are read or changed, and one of those tools.

use std::sync::Arc;

use only1mcp_cluster::View;
use only1mcp_domain::decide::{Hints, split_item};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::Constraints;
use only1mcp_proto::admin as pb;

use crate::NodePort;

pub struct Scope {
    pub node: Arc<dyn NodePort>,
    pub view: View,
    pub tenant: TenantId,
    /// Whether the caller may know which tools are decoys.
    pub sees_decoys: bool,
    /// The caller's own hourly and daily limits on the tools. A role by which it gives them must have these too.
    pub limits: Constraints,
}

#[derive(Clone)]
pub struct Tool {
    pub listed: pb::ListedTool,
    /// `None` if its upstream does not list it now.
    pub hints: Option<Hints>,
}

impl Tool {
    pub fn unlisted(name: &str) -> Self {
        let (upstream, own_name) = split_item(name).unwrap_or_default();
        let (name, upstream, own_name) = (name.to_owned(), upstream.to_owned(), own_name.to_owned());
        Self {
            listed: pb::ListedTool { name, upstream, own_name, hidden: true, ..Default::default() },
            hints: None,
        }
    }

    pub fn name(&self) -> &str {
        &self.listed.name
    }
}
