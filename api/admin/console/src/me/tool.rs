//! One of the caller's tools: what it does, its parameters, and what a call would meet.

use maud::{Markup, html};
use only1mcp_design::{
    Card, Empty, Table, Tone, badge, callout, code_block, copyable, facts, format, icon, icons,
};
use only1mcp_proto::admin as pb;
use only1mcp_text::{Layout, visible, visible_json};
use pb::outlook::Status;
use serde_json::Value;

use super::tools::{outlooks, request_access};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::outlook;
use crate::page::Page;
use crate::reply::Outcome;

/// The values of an `enum` that are named. The schema has all.
const CHOICES_MAX: usize = 12;

pub(super) async fn show(ctx: &Context) -> Outcome {
    let name = ctx.params.raw("name").to_owned();
    let request = pb::ListToolsRequest { tenant: ctx.tenant.clone(), name, ..Default::default() };
    let listed = ctx.admin.call(request).await?;
    let outlooks = outlooks(ctx, &listed.tools).await?;
    let (tool, outlook) = listed.tools.first().zip(outlooks.first()).ok_or(ConsoleError::NotFound)?;
    let action = match outlook.status() {
        Status::Refused if outlook::lacks_role(outlook) => request_access(ctx, &tool.name, "primary"),
        Status::Refused => Markup::default(),
        _ => html! {
            @if let Some(url) = ctx.link("playground", &[("tool", &tool.name)]) {
                a.button href=(url) { (icon(icons::LuPlay)) "Try it" }
            }
        },
    };
    let about = html! {
        @if !tool.description.is_empty() { p.tool-description { bdi { (tool.description) } } }
        (facts([
            ("Name", copyable(&tool.name)),
            ("Upstream", html! { (tool.upstream) }),
            ("Behavior", crate::upstreams::annotation_badges(tool)),
        ]))
    };
    let schema = visible_json(&tool.input_schema_json, Layout { indented: true, ascii: false });
    let parameters = Card::new("Parameters")
        .flush(parameters(&serde_json::from_str(&tool.input_schema_json).unwrap_or_default()))
        .body(html! { details { summary { "JSON Schema" } (code_block("JSON Schema", &schema)) } });
    Page::new(&visible(if tool.title.is_empty() { &tool.name } else { &tool.title }))
        .parent("My tools", ctx.url("me/tools"))
        .badge(outlook::badge(outlook))
        .action(action)
        .add(explanation(ctx, outlook))
        .add(Card::new("").body(about))
        .add(parameters)
        .reply()
}

fn explanation(ctx: &Context, outlook: &pb::Outlook) -> Markup {
    let summary = outlook::summary(outlook);
    match outlook.status() {
        Status::Allowed | Status::Unknown | Status::Unspecified => Markup::default(),
        Status::NeedsApproval => callout(
            Tone::Warning,
            html! { "A call waits for an approver. Your client tells you when it needs to be repeated. " (summary) },
        ),
        Status::Conditional => callout(Tone::Info, html! { "Calls must meet a condition: " (summary) }),
        Status::Refused => {
            let tone = if outlook::lacks_role(outlook) { Tone::Neutral } else { Tone::Warning };
            let end_ms = outlook
                .limits
                .first()
                .and_then(|limit| limit.period_end_ms)
                .filter(|_| outlook.reason == "budget_exceeded");
            let resets =
                html! { @if let Some(ms) = end_ms { " It resets " (format::relative(ms, ctx.now_ms)) "." } };
            callout(tone, html! { "You cannot call this tool. " (summary) (resets) })
        }
    }
}

fn parameters(schema: &Value) -> Table {
    let none = Empty::new(icons::LuWrench, "No parameters", "The tool's schema names none.");
    let mut table = Table::new("Parameters").column("Name").column("Type").column("Description").empty(none);
    let required = schema.get("required").and_then(Value::as_array);
    let is_required = |name: &str| required.is_some_and(|names| names.iter().any(|one| one == name));
    let mut properties: Vec<_> =
        schema.get("properties").and_then(Value::as_object).into_iter().flatten().collect();
    properties.sort_by_key(|(name, _)| !is_required(name));
    for (name, property) in properties {
        let choices = property.get("enum").and_then(Value::as_array).map_or(&[][..], Vec::as_slice);
        table.push([
            html! { code { (visible(name)) } @if is_required(name) { " " (badge(Tone::Neutral, "Required")) } },
            html! { (type_text(property)) },
            html! {
                bdi { (property.get("description").and_then(Value::as_str).unwrap_or_default()) }
                @if !choices.is_empty() {
                    span.subtext {
                        "One of " (choices.iter().take(CHOICES_MAX).map(Value::to_string).collect::<Vec<_>>().join(", "))
                        @if choices.len() > CHOICES_MAX { ", …" }
                    }
                }
                @if let Some(default) = property.get("default") { span.subtext { "Default: " (default.to_string()) } }
            },
        ]);
    }
    table
}

/// Returns a type in words, as `list of string` or `string or null`.
fn type_text(property: &Value) -> String {
    let alternatives = property.get("anyOf").or_else(|| property.get("oneOf")).and_then(Value::as_array);
    match (property.get("type"), property.get("items"), alternatives) {
        (Some(kind), Some(items), _) if kind == "array" => format!("list of {}", type_text(items)),
        (Some(Value::String(kind)), ..) => kind.clone(),
        (Some(Value::Array(kinds)), ..) => {
            kinds.iter().filter_map(Value::as_str).collect::<Vec<_>>().join(" or ")
        }
        (.., Some(alternatives)) => alternatives.iter().map(type_text).collect::<Vec<_>>().join(" or "),
        _ if property.get("$ref").is_some() => "see the schema".to_owned(),
        _ => "any".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn types_are_put_into_words() {
        for (property, text) in [
            (json!({"type": "array", "items": {"type": "integer"}}), "list of integer"),
            (json!({"type": ["string", "null"]}), "string or null"),
            (json!({"anyOf": [{"type": "number"}, {"$ref": "#/a"}]}), "number or see the schema"),
            (json!(true), "any"),
        ] {
            assert_eq!(type_text(&property), text);
        }
    }
}
