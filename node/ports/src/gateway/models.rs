//! Implements the model proxy's port for model names.

use only1mcp_domain::decide::{ListedModel, ModelTarget, UnresolvedModel};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::ModelApi;
use only1mcp_models::ports::ModelDirectory;

use super::GatewayPort;

impl ModelDirectory for GatewayPort {
    fn resolve(
        &self,
        tenant: &TenantId,
        api: ModelApi,
        name: &str,
    ) -> Result<Vec<ModelTarget>, UnresolvedModel> {
        let view = self.enforcer.view();
        view.policy.resolve_model(&view.state, tenant, api, name)
    }

    fn list(&self, tenant: &TenantId) -> Vec<ListedModel> {
        let view = self.enforcer.view();
        view.policy.listed_models(&view.state, tenant)
    }
}
