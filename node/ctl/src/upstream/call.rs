//! `ctl tools` and `ctl call`: the caller's own tools, through the gateway.

use std::time::Duration;

use clap::Args;
use only1::own;
use only1mcp_client::{PAGE_SIZE, Pager};
use only1mcp_connect::to_json;
use only1mcp_domain::limits::CALL_TIMEOUT_MS_MAX;
use only1mcp_proto::admin as pb;
use tonic::Request;

use crate::client::session::Session;

#[derive(Args, Debug)]
#[group(skip)]
pub(crate) struct ToolsArgs {
    #[command(flatten)]
    filter: own::ToolsArgs,
    #[arg(long, default_value = "")]
    tenant: String,
}

#[derive(Args, Debug)]
#[group(skip)]
#[command(after_help = "Example:\n  only1mcp ctl call demo__echo '{\"text\": \"hello\"}'")]
pub(crate) struct CallArgs {
    #[command(flatten)]
    call: own::CallArgs,
    #[arg(long, default_value = "")]
    tenant: String,
}

pub(crate) async fn list(session: &Session, args: ToolsArgs) -> anyhow::Result<()> {
    let ToolsArgs { filter: own::ToolsArgs { words, upstream, project }, tenant } = args;
    let request = pb::ListToolsRequest {
        tenant,
        project,
        upstream,
        query: words.join(" "),
        page_size: PAGE_SIZE,
        ..Default::default()
    };
    let (mut pager, mut all) = (Pager::new(), pb::ListToolsResponse::default());
    while let Some(page_token) = pager.next_token() {
        let page =
            pager.advance(session.call_once(pb::ListToolsRequest { page_token, ..request.clone() }).await?);
        all.tools.extend(page.tools);
        all.unavailable = page.unavailable;
    }
    own::print_tools(&session.printer, &to_json("ListToolsResponse", &all)?)
}

pub(crate) async fn call(session: &Session, CallArgs { call, tenant }: CallArgs) -> anyhow::Result<()> {
    let arguments_json = call.read_arguments()?;
    let (name, project, purpose) = (call.tool, call.project, call.purpose);
    let mut request = Request::new(pb::CallToolRequest { tenant, name, arguments_json, project, purpose });
    request.set_timeout(Duration::from_millis(session.given_timeout_ms.unwrap_or(CALL_TIMEOUT_MS_MAX)));
    own::print_call(&session.printer, &to_json("CallToolResponse", &session.call_once(request).await?)?)
}
