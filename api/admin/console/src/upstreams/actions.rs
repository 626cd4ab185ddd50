//! The forms of an upstream's page.

use std::time::Duration;

use only1mcp_client::tool_changes::{approval, fingerprint, title};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use tonic::Request;

use super::detail::{self, Subject, path};
use super::trial;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::reply::{Outcome, Reply};

/// Below the minute after which load balancers give up. A slower test goes on, and its result becomes the health.
const TEST_TIMEOUT: Duration = Duration::from_secs(45);

fn back(ctx: &Context, notice: String) -> Outcome {
    Reply::redirect(ctx.url(&path(ctx.params.get("id"))), notice)
}

fn state(enabled: bool) -> &'static str {
    if enabled { "enabled" } else { "disabled" }
}

pub(super) async fn test(ctx: &Context) -> Outcome {
    let id = ctx.params.get("id");
    let mut request = Request::new(pb::TryUpstreamRequest {
        tenant: ctx.tenant.clone(),
        upstream: id.to_owned(),
        definition: None,
    });
    request.set_timeout(TEST_TIMEOUT);
    let result = ctx.admin.call_once(request).await?;
    if result.works {
        return back(ctx, format!("The connection works. {id} lists {}.", trial::listed(&result)));
    }
    detail::page(ctx, Some(&result)).await?.reply()
}

pub(super) async fn set_enabled(ctx: &Context) -> Outcome {
    let request = pb::SetUpstreamEnabledRequest {
        options: Some(ctx.write_options()),
        tenant: ctx.tenant.clone(),
        upstream: ctx.params.get("id").to_owned(),
        enabled: ctx.form.get("enabled") == "true",
    };
    let result = ctx.admin.call(request.clone()).await?.result;
    let notice = format!("{} is {}.", request.upstream, state(request.enabled));
    Reply::written(result, ctx.url(&path(&request.upstream)), notice)
}

pub(super) async fn reset(ctx: &Context) -> Outcome {
    let request = pb::ResetUpstreamRequest {
        options: Some(ctx.write_options()),
        tenant: ctx.tenant.clone(),
        upstream: ctx.params.get("id").to_owned(),
    };
    ctx.admin.call(request.clone()).await?;
    back(ctx, format!("{} is reset. Its next start installs it again.", request.upstream))
}

pub(super) async fn set_tool_enabled(ctx: &Context) -> Outcome {
    let request = pb::SetToolEnabledRequest {
        options: Some(ctx.write_options()),
        tenant: ctx.tenant.clone(),
        upstream: ctx.params.get("id").to_owned(),
        tool: ctx.form.raw("tool").to_owned(),
        enabled: ctx.form.get("enabled") == "true",
    };
    ctx.admin.call(request.clone()).await?;
    back(ctx, format!("The tool {} is {}.", visible(&request.tool), state(request.enabled)))
}

/// Approves the named tools, but only in the form that the page showed.
pub(super) async fn approve(ctx: &Context) -> Outcome {
    let Subject { tool_changes: mut pins, is_own, .. } = *Subject::load(ctx, false).await?;
    if !is_own {
        return Err(ConsoleError::Forbidden);
    }
    pins.retain(|pin| {
        !pin.seen.is_empty()
            && ctx.form.iter().any(|field| field == (super::changes::field_name(pin), pin.tool.as_str()))
    });
    if pins.is_empty() {
        return back(ctx, "That change is no longer waiting for approval.".to_owned());
    }
    if fingerprint(&pins) != ctx.form.get("seen") {
        let advice = "Nothing was approved, because the tools have changed again. Open the upstream and review them once more.";
        return Err(ConsoleError::Invalid(advice.to_owned()));
    }
    let names: Vec<String> = pins.iter().map(|pin| visible(&title(pin))).collect();
    let records = pins.into_iter().map(approval).collect();
    let request = pb::ApplyRequest { options: Some(ctx.write_options()), records, ..Default::default() };
    ctx.admin.call(request).await?;
    back(ctx, format!("Approved the new definition of {}.", names.join(", ")))
}
