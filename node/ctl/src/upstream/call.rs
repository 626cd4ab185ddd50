//! `ctl tools` and `ctl call`: the caller's own tools, through the gateway.

use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use clap::Args;
use only1mcp_client::{PAGE_SIZE, Pager};
use only1mcp_domain::limits::CALL_TIMEOUT_MS_MAX;
use only1mcp_proto::admin as pb;
use pb::call_tool_response::Outcome;
use serde_json::{Value, json};
use tonic::Request;

use crate::client::session::Session;
use crate::output::{line, printable};

#[derive(Args, Debug)]
pub(crate) struct Place {
    #[arg(long, default_value = "")]
    tenant: String,
    /// The project that you work in.
    #[arg(long, default_value = "")]
    project: String,
}

#[derive(Args, Debug)]
pub(crate) struct ToolsArgs {
    /// Words that must all occur in a tool's name or description.
    words: Vec<String>,
    /// Only the tools of this upstream.
    #[arg(long, default_value = "")]
    upstream: String,
    #[command(flatten)]
    place: Place,
}

#[derive(Args, Debug)]
#[command(after_help = "Example:\n  only1mcp ctl call demo__echo '{\"text\": \"hello\"}'")]
pub(crate) struct CallArgs {
    /// The tool, as `ctl tools` names it.
    tool: String,
    /// A JSON object, or `-` to read it from standard input.
    #[arg(default_value = "{}")]
    arguments: String,
    /// Why you call a tool with declared health data or personal data, such as treatment.
    #[arg(long, default_value = "")]
    purpose: String,
    #[command(flatten)]
    place: Place,
}

pub(crate) async fn list(session: &Session, args: ToolsArgs) -> anyhow::Result<()> {
    let ToolsArgs { words, upstream, place: Place { tenant, project } } = args;
    let request = pb::ListToolsRequest {
        tenant,
        project,
        upstream,
        query: words.join(" "),
        page_size: PAGE_SIZE,
        ..Default::default()
    };
    let (mut pager, mut tools, mut unavailable) = (Pager::new(), Vec::new(), Vec::new());
    while let Some(page_token) = pager.next_token() {
        let page =
            pager.advance(session.call_once(pb::ListToolsRequest { page_token, ..request.clone() }).await?);
        tools.extend(page.tools);
        unavailable = page.unavailable;
    }
    for missing in unavailable {
        eprintln!("warning: tools are missing: {} {}", missing.upstream, printable(&missing.error));
    }
    let record = |tool: pb::ListedTool| {
        json!({
            "name": tool.name, "upstream": tool.upstream, "title": tool.title, "callable": tool.callable,
            "summary": tool.description.lines().next(), "description": tool.description,
            "input_schema": serde_json::from_str::<Value>(&tool.input_schema_json).unwrap_or_default(),
            "read_only": tool.read_only, "destructive": tool.destructive, "idempotent": tool.idempotent,
            "open_world": tool.open_world,
        })
    };
    let columns =
        [("NAME", "name"), ("CALLABLE", "callable"), ("READ-ONLY", "read_only"), ("DESCRIPTION", "summary")];
    session.printer.list(&columns, tools.into_iter().map(record).collect())
}

pub(crate) async fn call(session: &Session, args: CallArgs) -> anyhow::Result<()> {
    let CallArgs { tool: name, arguments, purpose, place: Place { tenant, project } } = args;
    let arguments_json = match arguments.as_str() {
        "-" => std::io::read_to_string(std::io::stdin()).context("cannot read the arguments")?,
        _ => arguments,
    };
    let mut request = Request::new(pb::CallToolRequest { tenant, name, arguments_json, project, purpose });
    request.set_timeout(Duration::from_millis(session.given_timeout_ms.unwrap_or(CALL_TIMEOUT_MS_MAX)));
    let response = session.call_once(request).await?;
    let parse = |json: &str| serde_json::from_str::<Value>(json).unwrap_or_default();
    let (result, error) = match response.outcome.context("the node's answer is incomplete")? {
        Outcome::ResultJson(json) => (parse(&json), None),
        Outcome::Error(error) => (Value::Null, Some(error)),
    };
    if session.printer.is_table() {
        let blocks = result.get("content").and_then(Value::as_array).into_iter().flatten();
        let text = |block: &Value| {
            block.get("text").and_then(Value::as_str).map_or_else(|| block.to_string(), str::to_owned)
        };
        blocks.map(text).try_for_each(|text| line(&printable(&text)))?;
        if let Some(receipt) = &response.receipt {
            let cost =
                if response.cost.is_empty() { String::new() } else { format!(", {} USD", response.cost) };
            eprintln!(
                "call {}, audit event {}, {} ms{cost}",
                receipt.call, receipt.audit_index, response.duration_ms
            );
        }
    } else {
        let error = error.as_ref().map(|error| json!({"code": error.code, "reason": error.reason, "message": error.message, "data": parse(&error.data_json)}));
        let cost = Some(&response.cost).filter(|cost| !cost.is_empty());
        session.printer.record(
            &json!({"result": result, "error": error, "duration_ms": response.duration_ms, "cost": cost}),
        )?;
    }
    if let Some(error) = error {
        bail!("{}", printable(&error.message));
    }
    ensure!(result.get("isError") != Some(&Value::Bool(true)), "the tool reported an error");
    Ok(())
}
