//! The tenant whose tools are read or changed, and one of those tools.

use std::sync::Arc;

use only1mcp_cluster::View;
use only1mcp_domain::decide::{Hints, split_item};
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::model::{Constraints, Glob, Permission, Upstream};
use only1mcp_proto::admin as pb;

use super::error::SettingsError;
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

impl Scope {
    /// Returns the model provider that a name begins with, and the rest of the name.
    pub(super) fn model_provider<'n>(&self, name: &'n str) -> Option<(&Upstream, &'n str)> {
        let (id, own_name) = split_item(name)?;
        let upstream = self.view.policy.upstream(&self.tenant, &UpstreamId::new(id).ok()?)?;
        upstream.is_model_provider().then_some((upstream, own_name))
    }

    /// Returns the provider and model of a model's price; `None` for a tool.
    pub fn priced_as(&self, name: &str) -> Option<(&str, &str)> {
        let (provider, model) = self.model_provider(name)?;
        Some(provider.priced_as(provider.declared_model(model)?))
    }

    /// Returns the permission to call the tools or models that a name or pattern matches.
    pub fn permission(&self, name: &str) -> Result<Permission, SettingsError> {
        let kind =
            if self.model_provider(name).is_some() { Permission::ModelUse } else { Permission::ToolExecute };
        Glob::new(name).map(kind).map_err(|error| SettingsError::invalid("tools", error))
    }
}

/// A tool or a model.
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

    /// The evaluator knows the annotations of a model itself.
    pub fn of_model(name: &str) -> Self {
        let listed = pb::ListedTool { hidden: false, ..Self::unlisted(name).listed };
        Self { listed, hints: Some(Hints::of_definition("{}")) }
    }

    pub fn name(&self) -> &str {
        &self.listed.name
    }
}
