//! The aliases and models that the caller may use.

use only1mcp_domain::decide::{Action, Decision, ListedModel, ModelTarget, Reason, Request};
use only1mcp_domain::model::{ModelApi, Permission};
use only1mcp_domain::price::PriceBook;
use only1mcp_proto::admin as pb;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::outlook::{Reader, preview};

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListOwnModelsRequest,
) -> Result<pb::ListOwnModelsResponse, AdminError> {
    let tenant = &call.identity.tenant;
    let view = core.read(call, message.consistency, tenant).await?;
    let book = PriceBook::of(&view.state);
    let exposure = call.identity.key.as_ref().map(|key| view.state.exposure_of(tenant, key));
    let (preview, reader) = (preview(core, &view), Reader::of(core, call, &view, tenant));
    let permission = Permission::ServerView;
    let mut question = core.question(call, &view, tenant, &permission);
    question.context.call.agent = call.identity.agent.as_ref();
    question.context.call.exposure = Some(exposure.unwrap_or_default());
    let refusal = |target: &ModelTarget| match view
        .policy
        .decide(&Request { action: Action::Execute(&target.item), ..question })
    {
        Decision::Allow(_) => None,
        Decision::Deny(denial) => Some(denial.reason),
    };
    let outlook = |target: &ModelTarget| {
        let mut request = Request { action: Action::Execute(&target.item), ..question };
        request.context.call.unknown.project = true;
        reader.to_wire(&target.item, &preview.of_request(&request))
    };
    let describe = |ListedModel { name, mut targets }: ListedModel| {
        targets.retain(|target| refusal(target).is_none_or(|reason| reason == Reason::ApprovalRequired));
        let first = targets.first()?;
        let is_served = |api: &ModelApi| {
            targets.iter().filter_map(|target| target.upstream.model_provider()).any(|one| one.serves(*api))
        };
        let limits = book.priced_limits(tenant, &first.upstream, &first.model, view.now);
        let or = |declared: u64, priced: u64| if declared == 0 { priced } else { declared };
        let is_alias = targets.len() > 1 || first.item != name;
        let usable = targets.iter().map(&outlook).find(|one| one.status() != pb::outlook::Status::Refused);
        Some(pb::OwnModel {
            outlook: usable.or_else(|| Some(outlook(first))),
            name,
            targets: targets.iter().filter(|_| is_alias).map(|target| target.item.clone()).collect(),
            apis: ModelApi::ALL.into_iter().filter(is_served).map(|api| api.to_string()).collect(),
            context_tokens_max: or(first.model.context_tokens_max, limits.context),
            output_tokens_max: or(first.model.output_tokens_max, limits.output),
            needs_approval: refusal(first).is_some(),
            description: first.upstream.description.clone(),
        })
    };
    let models = view.policy.listed_models(&view.state, tenant).into_iter().filter_map(describe).collect();
    Ok(pb::ListOwnModelsResponse { read: core.read_info(&view), models })
}
