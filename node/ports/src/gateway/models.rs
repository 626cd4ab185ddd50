//! Implements the model proxy's ports.

use futures_util::future::BoxFuture;
use only1mcp_domain::activity::PromptSize;
use only1mcp_domain::decide::{ListedModel, ModelTarget, UnresolvedModel};
use only1mcp_domain::ids::{CallId, PromptId, TenantId};
use only1mcp_domain::model::ModelApi;
use only1mcp_models::ports::{Freshness, ModelDirectory};

use super::GatewayPort;

impl Freshness for GatewayPort {
    fn is_fresh(&self) -> bool {
        self.enforcer.is_fresh()
    }
}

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

    fn call_tokens(&self, call: CallId) -> BoxFuture<'_, Option<u64>> {
        Box::pin(self.enforcer.call_tokens(call))
    }

    fn prompt_size(&self, prompt: PromptId) -> Option<PromptSize> {
        self.enforcer.prompt_size(prompt)
    }
}
