//! The demo server with its tools, prompt and resource.

use rmcp::handler::server::router::prompt::PromptRouter;
use rmcp::handler::server::router::tool::ToolRouter;
use rmcp::handler::server::wrapper::Parameters;
use rmcp::model::{
    CallToolResult, ContentBlock, Implementation, ListResourcesResult, PaginatedRequestParams,
    ProgressNotificationParam, PromptMessage, ReadResourceRequestParams, ReadResourceResponse,
    ReadResourceResult, Resource, ResourceContents, Role, ServerCapabilities, ServerConfig,
};
use rmcp::service::RequestContext;
use rmcp::{
    ErrorData, RoleServer, ServerHandler, prompt, prompt_handler, prompt_router, tool, tool_handler,
    tool_router,
};
use tokio::time::{Duration, sleep};

use super::arguments::{
    BIG_BYTES_MAX, Big, Echo, Fail, Greet, PAUSE_MS_MAX, Progress, STEPS_MAX, Slow, at_most,
};

/// The URI of the one resource.
pub const GUIDE_URI: &str = "demo://guide";
const GUIDE: &str = "# The demo server\n\nCall `echo` to get your text back, `slow` to wait, `progress` to get \
                     progress notifications,\n`fail` to get an error, `big` to get a long answer. `admin_only` works \
                     only for callers whom the gateway allows it.\n";

type ToolResult = Result<CallToolResult, ErrorData>;

/// The demo MCP server. It has no state and is cheap to clone.
#[derive(Debug, Clone)]
pub struct DemoServer {
    tool_router: ToolRouter<Self>,
    prompt_router: PromptRouter<Self>,
}

impl Default for DemoServer {
    fn default() -> Self {
        Self { tool_router: Self::tool_router(), prompt_router: Self::prompt_router() }
    }
}

fn text(content: impl Into<String>) -> CallToolResult {
    CallToolResult::success(vec![ContentBlock::text(content)])
}

#[tool_router]
impl DemoServer {
    #[tool(description = "Returns the given text", annotations(read_only_hint = true))]
    async fn echo(&self, Parameters(Echo { text: content }): Parameters<Echo>) -> CallToolResult {
        text(content)
    }

    #[tool(
        description = "Waits for the given time, and stops when the call is cancelled",
        annotations(read_only_hint = true)
    )]
    async fn slow(
        &self,
        Parameters(Slow { ms }): Parameters<Slow>,
        context: RequestContext<RoleServer>,
    ) -> ToolResult {
        let ms = at_most("ms", ms, PAUSE_MS_MAX)?;
        pause(&context, ms).await?;
        Ok(text(format!("done after {ms} ms")))
    }

    #[tool(description = "Reports its progress step by step", annotations(read_only_hint = true))]
    async fn progress(
        &self,
        Parameters(Progress { steps, step_ms }): Parameters<Progress>,
        context: RequestContext<RoleServer>,
    ) -> ToolResult {
        let steps = at_most("steps", steps, STEPS_MAX)?;
        let step_ms = at_most("step_ms", step_ms, PAUSE_MS_MAX)?;
        // As the protocol demands, only callers that asked for progress get it.
        let token = context.meta.get_progress_token();
        for step in 1..=steps {
            if let Some(token) = &token {
                let notification = ProgressNotificationParam::new(token.clone(), f64::from(step))
                    .with_total(f64::from(steps))
                    .with_message(format!("step {step} of {steps}"));
                context
                    .peer
                    .notify_progress(notification)
                    .await
                    .map_err(|error| ErrorData::internal_error(format!("progress: {error}"), None))?;
            }
            pause(&context, step_ms).await?;
        }
        Ok(text(format!("{steps} steps done")))
    }

    #[tool(description = "Fails with an error result", annotations(read_only_hint = true))]
    async fn fail(&self, Parameters(Fail { reason }): Parameters<Fail>) -> CallToolResult {
        CallToolResult::error(vec![ContentBlock::text(reason)])
    }

    #[tool(description = "Returns a long text", annotations(read_only_hint = true))]
    async fn big(&self, Parameters(Big { bytes }): Parameters<Big>) -> ToolResult {
        let bytes = at_most("bytes", bytes, BIG_BYTES_MAX)?;
        // The lines are numbered, so that lost or duplicated parts can be noticed.
        let all = (0_u32..)
            .flat_map(|line| format!("{line:015}\n").into_bytes())
            .take(usize::try_from(bytes).unwrap_or(0));
        Ok(text(String::from_utf8(all.collect()).unwrap_or_default()))
    }

    #[tool(description = "An action for administrators only; the gateway decides who may call it")]
    async fn admin_only(&self) -> CallToolResult {
        text("done for an administrator")
    }
}

/// Waits for `ms`.
/// Errors: the call was cancelled.
async fn pause(context: &RequestContext<RoleServer>, ms: u64) -> Result<(), ErrorData> {
    match context.ct.run_until_cancelled(sleep(Duration::from_millis(ms))).await {
        Some(()) => Ok(()),
        None => Err(ErrorData::internal_error("the call was cancelled", None)),
    }
}

#[prompt_router]
impl DemoServer {
    #[prompt(name = "greet", description = "Asks for a greeting")]
    async fn greet(&self, Parameters(Greet { name }): Parameters<Greet>) -> Vec<PromptMessage> {
        vec![PromptMessage::new_text(Role::User, format!("Greet {name} in one friendly sentence."))]
    }
}

#[tool_handler(router = self.tool_router)]
#[prompt_handler(router = self.prompt_router)]
impl ServerHandler for DemoServer {
    fn get_info(&self) -> ServerConfig {
        let capabilities =
            ServerCapabilities::builder().enable_tools().enable_prompts().enable_resources().build();
        let mut info = ServerConfig::new(capabilities);
        info.server_info = Implementation::new("only1mcp-demo", env!("CARGO_PKG_VERSION"));
        info.instructions =
            Some("A demo: small tools that show what a gateway must forward unchanged.".to_owned());
        info
    }

    async fn list_resources(
        &self,
        _request: Option<PaginatedRequestParams>,
        _context: RequestContext<RoleServer>,
    ) -> Result<ListResourcesResult, ErrorData> {
        let mut guide = Resource::new(GUIDE_URI, "guide");
        guide.description = Some("What the demo's tools do".to_owned());
        guide.mime_type = Some("text/markdown".to_owned());
        Ok(ListResourcesResult::with_all_items(vec![guide]))
    }

    async fn read_resource(
        &self,
        request: ReadResourceRequestParams,
        _context: RequestContext<RoleServer>,
    ) -> Result<ReadResourceResponse, ErrorData> {
        if request.uri != GUIDE_URI {
            return Err(ErrorData::resource_not_found(format!("there is no resource {}", request.uri), None));
        }
        Ok(ReadResourceResult::new(vec![ResourceContents::text(GUIDE, GUIDE_URI)]).into())
    }
}
