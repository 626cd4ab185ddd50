//! The caller's tools, and calls of them.

use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use clap::Args;
use serde_json::{Value, json};

use super::command::list_all;
use super::fields::{embedded, field, items, number, text};
use crate::Caller;
use crate::output::{Printer, line, printable};

/// The longest timeout that an upstream can have.
const CALL_TIMEOUT: Duration = Duration::from_hours(24);

#[derive(Args, Debug)]
pub struct ToolsArgs {
    /// Words that must all occur in a tool's name or description.
    pub words: Vec<String>,
    /// Only the tools of this upstream.
    #[arg(long, default_value = "")]
    pub upstream: String,
    /// The project that you work in.
    #[arg(long, default_value = "")]
    pub project: String,
}

#[derive(Args, Debug)]
pub struct CallArgs {
    /// The tool, as the command `tools` names it.
    pub tool: String,
    /// A JSON object, or `-` to read it from standard input.
    #[arg(default_value = "{}")]
    arguments: String,
    /// Why you call a tool with declared health data or personal data, such as treatment.
    #[arg(long, default_value = "")]
    pub purpose: String,
    /// The project that you work in.
    #[arg(long, default_value = "")]
    pub project: String,
}

impl CallArgs {
    pub fn read_arguments(&self) -> anyhow::Result<String> {
        match self.arguments.as_str() {
            "-" => std::io::read_to_string(std::io::stdin()).context("cannot read the arguments"),
            given => Ok(given.to_owned()),
        }
    }
}

pub(super) fn list(caller: &Caller, printer: &Printer, args: &ToolsArgs) -> anyhow::Result<()> {
    let request = json!({"query": args.words.join(" "), "upstream": args.upstream, "project": args.project});
    let (tools, last_page) = list_all(caller, "Tools/ListTools", &request, "tools")?;
    print_tools(printer, &json!({"tools": tools, "unavailable": field(&last_page, "unavailable")}))
}

/// Prints a `ListToolsResponse` that has the tools of all pages.
pub fn print_tools(printer: &Printer, response: &Value) -> anyhow::Result<()> {
    for missing in items(response, "unavailable") {
        let (upstream, error) = (text(missing, "upstream"), text(missing, "error"));
        eprintln!("warning: tools are missing: {}", printable(&format!("{upstream} {error}")));
    }
    let rows = items(response, "tools").iter().map(|tool| {
        json!({
            "name": text(tool, "name"),
            "upstream": text(tool, "upstream"),
            "title": text(tool, "title"),
            "callable": field(tool, "callable"),
            "summary": text(tool, "description").lines().next(),
            "description": text(tool, "description"),
            "input_schema": embedded(tool, "inputSchemaJson"),
            "read_only": field(tool, "readOnly"),
            "destructive": field(tool, "destructive"),
            "idempotent": field(tool, "idempotent"),
            "open_world": field(tool, "openWorld"),
        })
    });
    let columns =
        [("NAME", "name"), ("CALLABLE", "callable"), ("READ-ONLY", "read_only"), ("DESCRIPTION", "summary")];
    printer.list(&columns, rows.collect())
}

pub(super) fn call(caller: &Caller, printer: &Printer, args: &CallArgs) -> anyhow::Result<()> {
    let request = json!({
        "name": args.tool,
        "argumentsJson": args.read_arguments()?,
        "project": args.project,
        "purpose": args.purpose,
    });
    let caller = Caller { gateway: caller.gateway.with_timeout(CALL_TIMEOUT), ..caller.clone() };
    print_call(printer, &caller.call("Tools/CallTool", &request)?)
}

/// Prints a `CallToolResponse`.
/// Errors: the call was refused, or the tool reported an error.
pub fn print_call(printer: &Printer, response: &Value) -> anyhow::Result<()> {
    let (result, error) = (embedded(response, "resultJson"), response.get("error"));
    ensure!(error.is_some() || response.get("resultJson").is_some(), "the node's answer is incomplete");
    let cost = Some(text(response, "cost")).filter(|cost| !cost.is_empty());
    let duration_ms = number(response, "durationMs").unwrap_or_default();
    if printer.is_table() {
        let blocks = items(&result, "content");
        for block in blocks.iter().chain(result.get("structuredContent").filter(|_| blocks.is_empty())) {
            line(&printable(
                &crate::text_of(block, "text").map_or_else(|| block.to_string(), str::to_owned),
            ))?;
        }
        if let Some(receipt) = response.get("receipt") {
            let cost = cost.map(|cost| format!(", {cost} USD")).unwrap_or_default();
            let (call, event) = (text(receipt, "call"), text(receipt, "auditIndex"));
            eprintln!("call {call}, audit event {event}, {duration_ms} ms{cost}");
        }
    } else {
        let error = error.map(|error| {
            json!({
                "code": text(error, "code").parse::<i64>().ok(),
                "reason": text(error, "reason"),
                "message": text(error, "message"),
                "data": embedded(error, "dataJson"),
            })
        });
        printer
            .record(&json!({"result": result, "error": error, "duration_ms": duration_ms, "cost": cost}))?;
    }
    if let Some(error) = error {
        bail!("{}", printable(text(error, "message")));
    }
    ensure!(field(&result, "isError") != true, "the tool reported an error");
    Ok(())
}
