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
    /// Answers with the list, or with its entry `name`.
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
        let all = self.directory.list(&caller.tenant);
        let mut usable = Vec::new();
        for model in &all {
            if name.is_none_or(|name| name == model.name)
                && let Some(target) = model.targets.iter().find(is_usable)
            {
                usable.push(ListedModel { id: &model.name, owner: target.upstream.id.as_str() });
            }
        }
        match (name, usable.first()) {
            (None, _) => Ok(json(model_list(dialect, &usable))),
            (Some(_), Some(model)) => Ok(json(model_entry(dialect, *model))),
            (Some(name), None) => Err(self.refuse(caller, name, Reason::ModelUnknown).await),
        }
    }
}
