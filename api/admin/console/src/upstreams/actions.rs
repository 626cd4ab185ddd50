//! The forms of an upstream's page.

use std::time::Duration;

use only1mcp_client::tool_changes::{approval, fingerprint, title};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use tonic::Request;

use super::detail::{self, Subject, path};
use super::trial;
use crate::error::ConsoleError;
use crate::reply::{Outcome, Reply};
use crate::visit::Visit;

/// Below the minute after which load balancers give up. A slower test goes on, and its result becomes the health.
const TEST_TIMEOUT: Duration = Duration::from_secs(45);

fn back(visit: &Visit, notice: String) -> Outcome {
    Reply::redirect(visit.url(&path(visit.params.get("id"))), notice)
}

fn state(enabled: bool) -> &'static str {
    if enabled { "enabled" } else { "disabled" }
}

pub(super) async fn test(visit: &Visit) -> Outcome {
    let id = visit.params.get("id");
    let mut request = Request::new(pb::TryUpstreamRequest {
        tenant: visit.tenant.clone(),
        upstream: id.to_owned(),
        definition: None,
    });
    request.set_timeout(TEST_TIMEOUT);
    let result = visit.admin.upstreams().try_upstream(request).await?.into_inner();
    if result.works {
        return back(visit, format!("The connection works. {id} lists {}.", trial::listed(&result)));
    }
    detail::page(visit, Some(&result)).await?.reply()
}

pub(super) async fn set_enabled(visit: &Visit) -> Outcome {
    let request = pb::SetUpstreamEnabledRequest {
        options: Some(visit.write_options()),
        tenant: visit.tenant.clone(),
        upstream: visit.params.get("id").to_owned(),
        enabled: visit.form.get("enabled") == "true",
    };
    let send = || async { visit.admin.upstreams().set_upstream_enabled(request.clone()).await };
    let result = visit.admin.repeat(send).await?.result;
    let notice = format!("{} is {}.", request.upstream, state(request.enabled));
    Reply::written(result, visit.url(&path(&request.upstream)), notice)
}

pub(super) async fn reset(visit: &Visit) -> Outcome {
    let request = pb::ResetUpstreamRequest {
        options: Some(visit.write_options()),
        tenant: visit.tenant.clone(),
        upstream: visit.params.get("id").to_owned(),
    };
    visit.admin.repeat(|| async { visit.admin.upstreams().reset_upstream(request.clone()).await }).await?;
    back(visit, format!("{} is reset. Its next start installs it again.", request.upstream))
}

pub(super) async fn set_tool_enabled(visit: &Visit) -> Outcome {
    let request = pb::SetToolEnabledRequest {
        options: Some(visit.write_options()),
        tenant: visit.tenant.clone(),
        upstream: visit.params.get("id").to_owned(),
        tool: visit.form.raw("tool").to_owned(),
        enabled: visit.form.get("enabled") == "true",
    };
    visit.admin.repeat(|| async { visit.admin.upstreams().set_tool_enabled(request.clone()).await }).await?;
    back(visit, format!("The tool {} is {}.", visible(&request.tool), state(request.enabled)))
}

/// Approves the named tools, but only in the form that the page showed.
pub(super) async fn approve(visit: &Visit) -> Outcome {
    let Subject { tool_changes: mut pins, is_own, .. } = *Subject::load(visit, false).await?;
    if !is_own {
        return Err(ConsoleError::Forbidden);
    }
    pins.retain(|pin| {
        !pin.seen.is_empty()
            && visit.form.iter().any(|field| field == (super::changes::field_name(pin), pin.tool.as_str()))
    });
    if pins.is_empty() {
        return back(visit, "That change is no longer waiting for approval.".to_owned());
    }
    if fingerprint(&pins) != visit.form.get("seen") {
        let advice = "Nothing was approved, because the tools have changed again. Open the upstream and review them once more.";
        return Err(ConsoleError::Invalid(advice.to_owned()));
    }
    let names: Vec<String> = pins.iter().map(|pin| visible(&title(pin))).collect();
    let records = pins.into_iter().map(approval).collect();
    let request = pb::ApplyRequest { options: Some(visit.write_options()), records, ..Default::default() };
    visit.admin.repeat(|| async { visit.admin.records().apply(request.clone()).await }).await?;
    back(visit, format!("Approved the new definition of {}.", names.join(", ")))
}
