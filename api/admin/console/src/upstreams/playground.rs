//! The playground: a form for one tool, and a real call of it as the logged-in person.

use std::time::Duration;

use http::StatusCode;
use maud::{Markup, html};
use only1mcp_design::{Card, Empty, Field, Tone, callout, code_block, icon, icons, tabs};
use only1mcp_proto::admin as pb;
use only1mcp_text::{Layout, visible, visible_json};
use serde_json::Value;
use tonic::Request;

use super::arguments::{self, Argument, Problems};
use super::tools::annotation_badges;
use super::{call_result, tool_picker};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::params::Params;
use crate::reply::Outcome;
use crate::widgets::panel;

/// Below the minute after which load balancers give up.
const CALL_TIMEOUT: Duration = Duration::from_secs(55);
/// The field that holds all arguments as JSON.
const JSON_FIELD: &str = "json";

/// The chosen tool, and how its arguments are entered.
struct ToolForm {
    tool: pb::ListedTool,
    /// `None` if its schema has no form.
    arguments: Option<Vec<Argument>>,
    is_json: bool,
}

impl ToolForm {
    /// Returns the page that explains a tool's absence as the inner error.
    async fn load(ctx: &Context, params: &Params) -> Result<Result<Self, Box<Page>>, ConsoleError> {
        let name = params.raw("tool");
        let request =
            pb::ListToolsRequest { tenant: ctx.tenant.clone(), name: name.to_owned(), ..Default::default() };
        let list = ctx.admin.call(request).await?;
        let login = list.unavailable.iter().find_map(tool_picker::login_tool);
        let Some(tool) = list.tools.into_iter().chain(login).next().filter(|_| !name.is_empty()) else {
            return Ok(Err(Box::new(missing(ctx, name, list.unavailable.first()))));
        };
        let arguments = arguments::of_schema(&tool.input_schema_json);
        Ok(Ok(Self { is_json: arguments.is_none() || params.get("mode") == "json", tool, arguments }))
    }

    fn submitted_json(&self, form: &Params) -> Result<String, Problems> {
        if let Some(arguments) = self.arguments.as_ref().filter(|_| !self.is_json) {
            return arguments::to_json(arguments, form);
        }
        let problem = match serde_json::from_str::<Value>(form.get(JSON_FIELD)) {
            Ok(Value::Object(_)) => return Ok(form.get(JSON_FIELD).replace("\r\n", "\n")),
            Ok(_) => "Enter a JSON object, such as {}.".to_owned(),
            Err(error) => format!("This is not valid JSON: {error}."),
        };
        Err([(JSON_FIELD.to_owned(), problem)].into())
    }

    fn fields(&self, form: &Params, problems: &Problems) -> Markup {
        let arguments = self.arguments.as_deref().unwrap_or_default();
        if !self.is_json {
            return html! {
                @for argument in arguments { (argument.field(form, problems)) }
                @if arguments.is_empty() { p.muted { "This tool takes no arguments." } }
            };
        }
        let value = if form.get(JSON_FIELD).is_empty() {
            arguments::skeleton(arguments)
        } else {
            form.raw(JSON_FIELD).to_owned()
        };
        let schema = visible_json(&self.tool.input_schema_json, Layout { indented: true, ascii: false });
        html! {
            (Field::text_area(JSON_FIELD, "Arguments as JSON", 10).code().value(&value).error(problems.get(JSON_FIELD).map_or("", String::as_str)))
            details { summary { "Input schema" } (code_block("Input schema", &schema)) }
        }
    }

    fn request_card(&self, ctx: &Context, problems: &Problems) -> Card {
        let (tool, project) = (&self.tool, ctx.form.get("project"));
        if !tool.callable {
            let state = Empty::new(
                icons::LuLock,
                "You cannot call this tool",
                "Your roles let you see it, but not call it.",
            );
            let request = ctx.link("me/access", &[("tool", &tool.name)]);
            return Card::new("Request").flush(
                state.action(
                    html! { @if let Some(url) = request { a.button href=(url) { "Request access" } } },
                ),
            );
        }
        let mode = |label, mode: &str| {
            (
                label,
                ctx.url_with("playground", &[("tool", &tool.name), ("mode", mode)]),
                self.is_json != mode.is_empty(),
            )
        };
        let form = html! {
            input type="hidden" name="tool" value=(tool.name);
            @if self.is_json { input type="hidden" name="mode" value="json"; }
            (self.fields(&ctx.form, problems))
            details open[!project.is_empty()] {
                summary { "Project" }
                (Field::text("project", "Project to charge").value(project).hint("Only if you work in projects, or your key is limited to one."))
            }
            details open[!ctx.form.get("purpose").is_empty()] {
                summary { "Purpose" }
                (Field::text("purpose", "Purpose of the call").value(ctx.form.get("purpose")).hint("Only for tools with declared health data or personal data."))
            }
            div.actions { button.button.primary { (icon(icons::LuPlay)) "Call tool" } }
            p.field-hint {
                @if tool.read_only != Some(true) { strong { "This tool may change data. " } }
                "Every submission is a new call, and so is reloading the result."
            }
        };
        Card::new("Request").body(html! {
            @if self.arguments.is_some() { (tabs("Input mode", [mode("Form", ""), mode("JSON", "json")])) }
            (ctx.post_form("playground", form))
        })
    }

    fn page(&self, ctx: &Context, problems: &Problems, result: Option<Card>) -> Page {
        let waiting = || {
            Card::new("Result").flush(Empty::new(
                icons::LuFlaskConical,
                "No call yet",
                "The result appears here, with its time, cost and receipt.",
            ))
        };
        Page::new(&visible(&self.tool.name))
            .parent("Playground", ctx.url("playground"))
            .badge(annotation_badges(&self.tool))
            .description(html! { bdi.clamp title=(self.tool.description) { (self.tool.description) } })
            .action(ctx.link_button("playground", "", "Choose another tool"))
            .add(
                html! { div.columns { (self.request_card(ctx, problems)) (result.unwrap_or_else(waiting)) } },
            )
    }
}

fn missing(ctx: &Context, name: &str, unavailable: Option<&pb::UnavailableUpstream>) -> Page {
    let state = match unavailable {
        Some(one) => Empty::new(
            icons::LuServerCrash,
            "Its upstream did not respond",
            &format!("{} {}. No call was made.", one.upstream, one.error),
        ),
        None => Empty::new(
            icons::LuSearchX,
            "This tool is not available to you",
            "It does not exist, is disabled, or none of your roles allows it. No call was made.",
        ),
    };
    let state = state.action(ctx.link_button("playground", "", "Choose another tool"));
    Page::new(&visible(name))
        .status(StatusCode::NOT_FOUND)
        .parent("Playground", ctx.url("playground"))
        .add(panel(state))
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    if ctx.query.get("tool").is_empty() {
        return tool_picker::show(ctx).await;
    }
    match ToolForm::load(ctx, &ctx.query).await? {
        Ok(form) => form.page(ctx, &Problems::new(), None).reply(),
        Err(page) => page.reply(),
    }
}

pub(super) async fn call(ctx: &Context) -> Outcome {
    let form = match ToolForm::load(ctx, &ctx.form).await? {
        Ok(form) => form,
        Err(page) => return page.reply(),
    };
    let arguments_json = match form.submitted_json(&ctx.form) {
        Ok(json) => json,
        Err(problems) => return form.page(ctx, &problems, None).status(StatusCode::BAD_REQUEST).reply(),
    };
    let call = pb::CallToolRequest {
        tenant: ctx.tenant.clone(),
        name: form.tool.name.clone(),
        arguments_json,
        project: ctx.form.get("project").to_owned(),
        purpose: ctx.form.get("purpose").to_owned(),
    };
    let mut request = Request::new(call.clone());
    request.set_timeout(CALL_TIMEOUT);
    // It is never repeated, and its failure must not lead to the error page, which advises reloading.
    let result = match ctx.admin.call_once(request).await {
        Ok(response) => call_result::card(ctx, &call, &response),
        Err(status) => Card::new("Result").body(html! {
            (ConsoleError::from(status).callout())
            (callout(Tone::Neutral, "Check your recent calls before you try again."))
        }),
    };
    form.page(ctx, &Problems::new(), Some(result)).reply()
}
