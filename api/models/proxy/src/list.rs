//! Lists the models and aliases that a caller may use.

use axum::response::Response;
use only1mcp_domain::decide::{ModelTarget, Reason};
use only1mcp_domain::model::ModelApi;
use only1mcp_model_wire::{Dialect, ListedModel, model_entry, model_list};
use only1mcp_pipeline::ports::CallerInfo;

use crate::headers::json;
use crate::proxy::Service;
use crate::refusal::Refusal;

impl Service {
    /// Answers with the list, or with the entry for any `name` that a request can use.
    pub(crate) async fn list(
        &self,
        caller: &CallerInfo,
        dialect: Dialect,
        name: Option<&str>,
    ) -> Result<Response, Refusal> {
        let is_usable = |target: &&ModelTarget| {
            // A request without Anthropic's header may come from any client.
            let fits = dialect == Dialect::OpenAi
                || target
                    .upstream
                    .model_provider()
                    .is_some_and(|provider| provider.serves(ModelApi::Messages));
            fits && self.gateway.policy().may_call(caller, &target.item)
        };
        let Some(name) = name else {
            let all = self.directory.list(&caller.tenant);
            let usable = all.iter().filter_map(|model| {
                let target = model.targets.iter().find(is_usable)?;
                Some(ListedModel { id: &model.name, owner: target.upstream.id.as_str() })
            });
            return Ok(json(model_list(dialect, &usable.collect::<Vec<_>>())));
        };
        // The SDKs escape the slash of `PROVIDER/NAME`.
        let name = name.replace("%2F", "/");
        let resolve = |api| self.directory.resolve(&caller.tenant, api, &name).ok();
        let targets: Vec<_> = ModelApi::ALL.into_iter().filter_map(resolve).flatten().collect();
        match targets.iter().find(is_usable) {
            Some(target) => {
                Ok(json(model_entry(dialect, ListedModel { id: &name, owner: target.upstream.id.as_str() })))
            }
            None => Err(self.refuse(caller, &name, Reason::ModelUnknown).await),
        }
    }
}
