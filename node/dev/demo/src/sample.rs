//! The upstreams of the sample company. Each lists its own tools, which answer with a fixed text and token counts.

use std::collections::BTreeMap;

use rmcp::handler::server::tool::schema_for_type;
use rmcp::model::{
    CallToolRequestParams, CallToolResponse, CallToolResult, ListToolsResult, PaginatedRequestParams,
    ServerCapabilities, ServerConfig, Tool,
};
use rmcp::service::RequestContext;
use rmcp::{ErrorData, RoleServer, ServerHandler};
use serde_json::json;

use super::arguments::SampleInput;

/// Followed by `/UPSTREAM`, the path of one such upstream.
pub const SAMPLE_PATH: &str = "/sample";

/// A tool of the sample company.
pub struct SampleTool {
    pub upstream: &'static str,
    /// Without the upstream's prefix.
    pub name: &'static str,
    pub description: &'static str,
}

#[derive(Clone, Default)]
pub(super) struct SampleServer {
    tools: Vec<Tool>,
}

/// Returns a server for each upstream.
pub(super) fn servers(tools: &[SampleTool]) -> BTreeMap<&'static str, SampleServer> {
    let mut servers = BTreeMap::<_, SampleServer>::new();
    for tool in tools {
        let listed = Tool::new(tool.name, tool.description, schema_for_type::<SampleInput>());
        servers.entry(tool.upstream).or_default().tools.push(listed);
    }
    servers
}

impl ServerHandler for SampleServer {
    fn get_info(&self) -> ServerConfig {
        ServerConfig::new(ServerCapabilities::builder().enable_tools().build())
    }

    async fn list_tools(
        &self,
        _request: Option<PaginatedRequestParams>,
        _context: RequestContext<RoleServer>,
    ) -> Result<ListToolsResult, ErrorData> {
        Ok(ListToolsResult::with_all_items(self.tools.clone()))
    }

    async fn call_tool(
        &self,
        request: CallToolRequestParams,
        _context: RequestContext<RoleServer>,
    ) -> Result<CallToolResponse, ErrorData> {
        if self.tools.iter().all(|tool| tool.name != request.name) {
            return Err(ErrorData::invalid_params("there is no such tool", None));
        }
        let text = format!("Sample data: {} did no real work.", request.name);
        let usage = json!({"input": 1_200, "cached": 0, "output": 300});
        Ok(CallToolResult::structured(json!({"text": text, "usage": usage})).into())
    }
}
