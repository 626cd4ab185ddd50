//! The values of a record as people read them: complete on its page, and abbreviated in a list.

use std::collections::BTreeSet;

use maud::{Markup, html};
use only1mcp_design::{Tone, badge, code_block, facts, format, sort_value};
use only1mcp_files::editor::{Control, Field, Input, is_displayable_reference};
use only1mcp_files::values::time_ms;
use only1mcp_text::visible;
use serde_json::Value;

use super::kind::RecordKind;
use super::references::{PRINCIPAL, collect_principals, principal_id, referenced_kind};
use super::words::{choice, label};
use crate::context::Context;
use crate::names::Names;
use crate::params::segment;

/// The items of a list that a table cell shows.
const CELL_ITEMS: usize = 3;
const CELL_CHARS: usize = 200;
/// The fields that name a record better than its id, in the order of preference.
const TITLE_FIELDS: [&str; 6] = ["display_name", "name", "title", "label", "tool", "currency"];
/// Texts in which each character counts.
const CODE_FIELDS: [&str; 14] = [
    "id",
    "tools",
    "permissions",
    "items",
    "pointer",
    "pattern",
    "patterns",
    "regex",
    "command",
    "args",
    "remove",
    "mask",
    "query",
    "http",
];

pub(super) struct Values<'v> {
    ctx: &'v Context,
    kind: RecordKind,
    names: Names,
    /// Whether values must fit into a table cell.
    pub(super) is_compact: bool,
}

impl<'v> Values<'v> {
    /// Looks up the names of the people in `records`.
    pub(super) async fn load(ctx: &'v Context, kind: RecordKind, records: &[Value]) -> Self {
        let mut ids = BTreeSet::new();
        records.iter().for_each(|record| collect_principals(&ctx.tenant, kind.name(), "", record, &mut ids));
        Self { ctx, kind, names: Names::load(ctx, ids).await, is_compact: false }
    }

    /// Returns what people call a record, which is `name` if it has nothing better.
    pub(super) fn title(&self, name: &str, record: &Value) -> String {
        let text = |field: &str| record.get(field).and_then(Value::as_str).filter(|text| !text.is_empty());
        let person = |field: &str| text(field).map(|id| self.names.text(id));
        let title = match self.kind.name() {
            "grant" => {
                person("principal").zip(text("role")).map(|(person, role)| format!("{person}: {role}"))
            }
            "lease" | "link" | "upstream_login" | "exposure" => person("principal").map(str::to_owned),
            "credential" | "scim_user" => person("id").map(str::to_owned),
            "attribution" => name.strip_prefix("principal/").map(|id| self.names.text(id).to_owned()),
            // Their `title` and `currency` describe something else.
            "alert" | "price" | "closed_month" | "statement_policy" => None,
            _ => TITLE_FIELDS.into_iter().find_map(text).map(str::to_owned),
        };
        visible(title.as_deref().unwrap_or(name))
    }

    /// Returns the fields of `object` that are set, with their labels.
    pub(super) fn facts(&self, fields: &[Field], object: &Value) -> Markup {
        let all: Vec<(String, Markup)> =
            fields.iter().map(|field| (label(&field.name), self.field(field, object))).collect();
        match self.is_compact {
            true => {
                separated(all.into_iter().filter(|(_, value)| !value.0.is_empty()).map(|(label, value)| {
                    html! { span.muted { (label) } " " (value) }
                }))
            }
            false => facts(all.iter().map(|(label, value)| (label.as_str(), value.clone()))),
        }
    }

    /// Returns nothing if the field is not set.
    pub(super) fn field(&self, field: &Field, object: &Value) -> Markup {
        let value = match field.control {
            Control::OneOf { is_inline: true, .. } => Some(object),
            _ => object.get(&field.name),
        };
        match (field.name.as_str(), value) {
            ("enabled", Some(_)) => badge(Tone::Success, "Enabled"),
            ("enabled", None) => badge(Tone::Neutral, "Disabled"),
            ("amount", Some(amount)) if object.get("measure").is_some_and(|measure| measure == "cost") => {
                self.scalar("amount", &Input::Usd, amount)
            }
            // It is no amount, although files write all bytes as one.
            ("digest", _) | (_, None) => Markup::default(),
            (name, Some(value)) => self.value(name, &field.control, value),
        }
    }

    fn value(&self, name: &str, control: &Control, value: &Value) -> Markup {
        match control {
            Control::Scalar(scalar) => self.scalar(name, &scalar.input, value),
            Control::Group(fields) => self.facts(fields, value),
            Control::OneOf { variants, .. } => html! {
                @for variant in variants {
                    @if value.as_str() == Some(variant.name.as_str()) { (label(&variant.name)) }
                    @else if value.get(&variant.name).is_some() { (self.variant(variant, value)) }
                }
            },
            Control::List { item, .. } => {
                let items = value.as_array().map(Vec::as_slice).unwrap_or_default();
                let is_nested = !matches!(**item, Control::Scalar(_));
                self.list(items.len(), is_nested, items.iter().map(|value| self.value(name, item, value)))
            }
            Control::Map(scalar) => {
                let entries = value.as_object().into_iter().flatten().map(|(key, value)| {
                    html! { code { (visible(key)) } span.muted { " → " } (self.scalar(name, &scalar.input, value)) }
                });
                self.list(value.as_object().map_or(0, |entries| entries.len()), false, entries)
            }
        }
    }

    fn variant(&self, variant: &Field, object: &Value) -> Markup {
        let (name, value) = (label(&variant.name), self.field(variant, object));
        html! {
            @match &variant.control {
                control if control.is_bare() => (name),
                Control::Scalar(_) if variant.name == "http" => (value),
                Control::Scalar(_) => { span.muted { (name) } " " (value) },
                _ if self.is_compact => { (name) ": " (value) },
                _ => { (name) (value) },
            }
        }
    }

    fn list(&self, count: usize, is_nested: bool, items: impl Iterator<Item = Markup>) -> Markup {
        html! {
            @if count == 0 { span.muted { "None" } }
            @else if self.is_compact {
                (separated(items.take(CELL_ITEMS)))
                @if count > CELL_ITEMS { span.muted { " and " (format::count(count - CELL_ITEMS)) " more" } }
            } @else { ul.record-items.nested[is_nested] { @for item in items { li { (item) } } } }
        }
    }

    fn scalar(&self, name: &str, input: &Input, value: &Value) -> Markup {
        let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        html! {
            @match input {
                Input::Secret => (secret(&text)),
                Input::Flag | Input::OptionalFlag => (if text == "true" { "Yes" } else { "No" }),
                Input::Number | Input::Decimal => (format::count(&text)),
                Input::Usd => { (format::count(&text)) " USD" },
                Input::Time => @if let Ok(ms) = time_ms(&text) { (format::time(ms)) },
                Input::Choice(_) => (choice(&text)),
                Input::Duration => (sort_value(only1mcp_text::duration(&text).unwrap_or_default(), &text)),
                Input::Window | Input::Rate => (text),
                Input::Text | Input::Document => (self.text(name, &text)),
            }
        }
    }

    fn text(&self, name: &str, text: &str) -> Markup {
        let link = |path: String| self.ctx.anchor(&path, visible(text));
        match referenced_kind(self.kind.name(), name) {
            Some(PRINCIPAL) => match principal_id(&self.ctx.tenant, text) {
                // An operator, or the cluster itself.
                id if name == "created_by" && id == text => html! { (visible(text)) },
                id => self.names.link(self.ctx, id),
            },
            Some("role") if self.kind.name() != "api_key" => link(format!("roles/{}", segment(text))),
            Some(kind @ ("sink" | "provider" | "dashboard" | "alert" | "checker")) => {
                link(format!("records/{kind}/{}", segment(text)))
            }
            _ if (self.kind.name(), name) == ("exposure", "call") => {
                link(format!("audit/calls/{}", segment(text)))
            }
            _ if text.contains('\n') && !self.is_compact => code_block(&label(name), text),
            _ => {
                let line = if self.is_compact { abbreviated(text) } else { visible(text) };
                html! { @if CODE_FIELDS.contains(&name) { code { (line) } } @else { (line) } }
            }
        }
    }
}

fn abbreviated(text: &str) -> String {
    let line: String = text.lines().next().unwrap_or_default().chars().take(CELL_CHARS).collect();
    visible(&line) + if line.len() < text.trim_end().len() { "…" } else { "" }
}

fn separated(items: impl Iterator<Item = Markup>) -> Markup {
    html! { @for (index, item) in items.enumerate() { @if index > 0 { ", " } (item) } }
}

/// Not even a placeholder or a fingerprint is printed. A review may pass the text as it was entered.
fn secret(text: &str) -> Markup {
    html! { @if is_displayable_reference(text) { code { (text) } } @else { (badge(Tone::Neutral, "Hidden")) } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn literal_text_beside_a_reference_is_hidden() {
        assert!(secret("Bearer ${aws:acme/a}").into_string().contains("aws:acme/a"));
        for text in ["hush", "hush:${aws:acme/a}", "hush${aws:"] {
            assert!(!secret(text).into_string().contains("hush"), "{text}");
        }
    }
}
