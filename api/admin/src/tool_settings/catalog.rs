//! The tools and models of a tenant that the caller may know of.

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_analysis::tool_settings::{Scope, Tool};
use only1mcp_domain::activity::Caller;
use only1mcp_domain::ids::UpstreamId;
use only1mcp_domain::model::Permission;

use crate::authority::RequiredAuthority::InTenant;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::tools::{self, Inventory};
use crate::upstream_record::RecordBuilder;

/// One request, in a form that can move to a blocking thread.
pub(super) struct Catalog {
    pub(super) core: Arc<Core>,
    pub(super) call: AdminCall,
    pub(super) scope: Scope,
    caller: Caller,
}

impl Catalog {
    pub(super) async fn open(
        core: &Arc<Core>,
        call: &AdminCall,
        tenant: &str,
    ) -> Result<Box<Self>, AdminError> {
        let tenant = call.tenant(tenant)?;
        let (caller, view) = tools::caller(core, call, &tenant, "").await?;
        let sees_decoys = core.may(call, &view, &tenant, &InTenant(Permission::GlobalRead));
        let scope = Scope { node: core.clone(), view, tenant, sees_decoys, limits: Default::default() };
        Ok(Box::new(Self { core: core.clone(), call: call.clone(), scope, caller }))
    }

    pub(super) fn may(&self, permission: Permission) -> bool {
        self.core.may(&self.call, &self.scope.view, &self.scope.tenant, &InTenant(permission))
    }

    pub(super) fn require(&self, permission: Permission) -> Result<(), AdminError> {
        self.core.authorize_need(&self.call, &self.scope.view, &self.scope.tenant, &InTenant(permission))
    }

    pub(super) async fn inventory(&self, only: Option<UpstreamId>) -> Result<Inventory, AdminError> {
        let include_hidden = self.may(Permission::GlobalRead) || self.may(Permission::ServerModify);
        Inventory::fetch(&self.core, self.caller.clone(), self.scope.tenant.clone(), only, include_hidden)
            .await
    }

    /// Returns the tools by name. Of those that the gateway hides from the caller, GlobalRead shows the names, and the
    /// permission to change the upstream shows the definitions.
    pub(super) fn tools(&self, inventory: Inventory, only: Option<&UpstreamId>) -> BTreeMap<String, Tool> {
        let builder = RecordBuilder { core: &self.core, call: &self.call, view: &self.scope.view };
        let (reads_all, unavailable) = (self.may(Permission::GlobalRead), inventory.unavailable());
        let (mut found, mut changeable) = (BTreeMap::new(), BTreeMap::new());
        for upstream in self.scope.view.policy.mcp_upstreams(&self.scope.tenant) {
            if only.is_some_and(|id| *id != upstream.id) {
                continue;
            }
            let (id, may_change) = (upstream.id.as_str(), builder.may_change(upstream));
            changeable.insert(id, may_change);
            let mut names: Vec<String> =
                upstream.disabled_tools.iter().map(|tool| format!("{id}__{tool}")).collect();
            let has_no_list = !upstream.enabled || unavailable.iter().any(|one| one.upstream == id);
            if has_no_list && (reads_all || may_change) {
                names.extend(
                    crate::outlook::known_items(&self.core, &self.scope.view, upstream).unwrap_or_default(),
                );
            }
            found.extend(names.iter().map(|name| (name.clone(), Tool::unlisted(name))));
        }
        for entry in inventory.tools {
            let (mut listed, hints) = entry.summary();
            if listed.hidden && changeable.get(listed.upstream.as_str()) != Some(&true) {
                if !reads_all {
                    continue;
                }
                listed = Tool::unlisted(&listed.name).listed;
            }
            // The gateway's own stand-in for an upstream that waits for a login has no settings.
            if !unavailable.iter().any(|one| one.login_required && one.upstream == listed.upstream) {
                found.insert(listed.name.clone(), Tool { listed, hints: Some(hints) });
            }
        }
        found
    }

    /// Returns the declared models by name.
    pub(super) fn models(&self, only: Option<&UpstreamId>) -> BTreeMap<String, Tool> {
        let providers = self.scope.view.policy.model_providers(&self.scope.tenant).into_iter();
        let names = providers
            .filter(|provider| only.is_none_or(|id| *id == provider.id))
            .flat_map(|provider| crate::outlook::known_items(&self.core, &self.scope.view, provider))
            .flatten();
        names.map(|name| (name.clone(), Tool::of_model(&name))).collect()
    }
}
