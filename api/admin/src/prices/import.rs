//! Serves `ImportPrices`: gets a price map, and stores what `import_plan.rs` finds missing.

use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use only1mcp_client::price_map::{self, PUBLIC_MAP_URL};
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits::FEATURE_LEVEL_DEFAULTS;
use only1mcp_domain::model::{Glob, Permission};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::time::TimestampMs;
use only1mcp_outbound::{Outbound, Requester};
use only1mcp_proto::admin as pb;
use pb::import_prices_request::Source;
use tokio::task::spawn_blocking;
use tonic::codegen::http::Request;

use super::entries::put_command;
use super::import_plan::{self, Writes};
use super::refresh::Refresh;
use crate::authority::RequiredAuthority;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::long_read::ResponseStream;
use crate::statements::newest;
use crate::steps::repeating;

/// LiteLLM's map has 6 MB.
pub(crate) const MAP_BYTES_MAX: usize = 64 << 20;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(60);
/// The models that are written at one time.
const AT_ONCE: usize = 32;

pub(crate) async fn import(
    core: Arc<Core>,
    call: AdminCall,
    mut message: pb::ImportPricesRequest,
) -> Result<ResponseStream<pb::ImportPricesResponse>, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(&call, None, &tenant).await?;
    core.authorize_need(&call, &view, &tenant, &RequiredAuthority::InTenant(Permission::CostView))?;
    if !view.state.tenants.contains_key(&tenant) {
        return Err(AdminError::not_found("tenant", &tenant));
    }
    let only = (!message.only.is_empty()).then(|| Glob::new(&message.only)).transpose();
    let only = only.map_err(|error| AdminError::invalid("only", error))?;
    let refresh = Refresh::of(&message, view.now)?;
    Ok(core.long_reads.begin()?.stream(4, |outlet| async move {
        let (field, text) = match message.source.take() {
            Some(Source::Map(text)) => ("map", text),
            Some(Source::Url(url)) => ("url", Box::pin(download(&call, &tenant, &url)).await?),
            None => ("url", Box::pin(download(&call, &tenant, PUBLIC_MAP_URL)).await?),
        };
        let (view, from_ms, owner) =
            (repeating(|| newest(&core)).await?, message.valid_from_ms, tenant.clone());
        let planning = spawn_blocking(move || {
            let mut map = price_map::parse(&text, &owner, from_ms.map_or(view.now, TimestampMs))?;
            import_plan::select(&mut map, only.as_ref(), &message.models);
            if view.state.feature_level() < FEATURE_LEVEL_DEFAULTS {
                import_plan::without_new_meters(&mut map);
            }
            let patterns = import_plan::patterns(&map, message.only, &message.models);
            let refused = if message.allow_unusual_price {
                Vec::new()
            } else {
                import_plan::take_unusual(&view, &mut map)
            };
            let (all, response) = import_plan::plan(&view.state, &owner, &map, from_ms);
            Ok((all, pb::ImportPricesResponse { refused, ..response }, patterns))
        });
        let planned: Result<_, price_map::PriceMapError> = planning.await.map_err(|_| AdminError::Stopped)?;
        let (mut all, mut response, patterns) =
            planned.map_err(|error| AdminError::invalid(field, format!("is not a price map: {error}")))?;
        all.retain(|_| !message.dry_run);
        response.to_write = all.len() as u64;
        let mut writes =
            stream::iter(all).map(|one| write(&core, &call, &tenant, one)).buffer_unordered(AT_ONCE);
        while let Some(refused) = writes.next().await {
            response.refused.extend(refused?);
            response.written += 1;
            outlet.offer(pb::ImportPricesResponse {
                written: response.written,
                to_write: response.to_write,
                ..Default::default()
            });
        }
        if let Some(refresh) = refresh {
            for only in patterns {
                match Box::pin(refresh.ensure(&core, &call, &tenant, &only)).await {
                    Ok(id) if response.schedules.contains(&id) => {}
                    Ok(id) => response.schedules.push(id),
                    Err(error) => {
                        response.warnings.push(format!("these prices will not be refreshed: {error}"))
                    }
                }
            }
        }
        outlet.send(pb::ImportPricesResponse { done: true, ..response }).await
    }))
}

async fn download(call: &AdminCall, tenant: &TenantId, url: &str) -> Result<String, AdminError> {
    let failed = |problem: String| {
        AdminError::invalid("url", format!("{problem}. Without access to it, import a file"))
    };
    // A tenant must not reach what only the node can.
    let is_operator = call.identity.tenant.is_system();
    if !is_operator && !url.starts_with("https://") {
        return Err(AdminError::invalid("url", "must begin with https://"));
    }
    let client =
        if is_operator { Outbound::new(CONNECT_TIMEOUT, &[]) } else { Outbound::public(CONNECT_TIMEOUT) };
    let request = Request::get(url).header("user-agent", "only1mcp").body(Default::default());
    let request = request.map_err(|_| AdminError::invalid("url", "is not a valid URL"))?;
    let client = client.on_behalf_of(Requester::tenant(tenant.as_str()));
    let answer = client.fetch(request, DOWNLOAD_TIMEOUT, MAP_BYTES_MAX).await;
    let answer = answer.map_err(|error| failed(format!("cannot be read by this node: {error}")))?;
    if !answer.status().is_success() {
        return Err(failed(format!("answers {}, and redirects are not followed", answer.status())));
    }
    Ok(String::from_utf8_lossy(answer.body()).trim_start_matches('\u{feff}').to_owned())
}

/// Returns the price that was refused, if any. Errors: a failure that would affect every price.
async fn write(
    core: &Core,
    call: &AdminCall,
    tenant: &TenantId,
    writes: Writes,
) -> Result<Option<pb::RefusedPrice>, AdminError> {
    let view = core.ports.cluster.view();
    let deletions = writes.withdrawn.into_iter().map(|price| {
        (price.to_string(), Command::Record(RecordCommand::DeletePrice { tenant: tenant.clone(), price }))
    });
    let puts = writes
        .prices
        .into_iter()
        .map(|(price, from_ms)| (price.id.to_string(), put_command(price, from_ms, None, &view)));
    for (price, command) in deletions.chain(puts).collect::<Vec<_>>() {
        let Err(rejection) = core.propose_step(call, &view, command).await? else { continue };
        let is_own = matches!(rejection, Rejection::Invalid { .. } | Rejection::NotFound { .. });
        let error = AdminError::refused(rejection, tenant);
        if !is_own {
            return Err(error);
        }
        return Ok(Some(pb::RefusedPrice {
            price,
            code: error.code().to_string(),
            message: error.to_string(),
        }));
    }
    Ok(None)
}
