//! The controls of a record's form. Their names are the paths of a [`Draft`].

use maud::{Markup, html};
use only1mcp_design::{icon, icons};
use only1mcp_files::editor::{Control, Draft, Field, NO_ITEMS, Problems, Scalar, join};

use super::custom::{self, Wording};
use super::form_layout::{FormLayout, selector};
use super::kind::RecordKind;
use super::pickers::Suggestions;
use super::submit::{ADD, OPERATION_FIELD, REMOVE};
use super::words::{hint, label};
use crate::names::Names;

/// Only the last rows of a list get suggestions, because each repeats all of them.
const SUGGESTED_ROWS: usize = 5;
/// The fields and variants of an upstream that only operators may set.
const OPERATOR_FIELDS: [&str; 3] = ["stdio", "sandbox", "openapi"];

pub(super) struct Form<'f> {
    pub(super) kind: RecordKind,
    pub(super) draft: &'f Draft,
    pub(super) problems: &'f Problems,
    /// The path of the control, row or list that has the focus.
    pub(super) focus: &'f str,
    pub(super) is_new: bool,
    pub(super) is_operator: bool,
    pub(super) suggestions: &'f Suggestions,
    pub(super) names: &'f Names,
    /// Returns the controls that hold the entered secret at a path.
    pub(super) keep_secret: &'f (dyn Fn(&str, &str) -> Markup + Sync),
}

impl Form<'_> {
    pub(super) fn render(&self) -> Markup {
        let FormLayout { mut main, mut groups, mut more } =
            FormLayout::new(self.kind, self.draft, self.problems);
        for fields in [&mut main, &mut groups, &mut more] {
            fields.retain(|field| self.is_offered(field) || self.is_in_use(field, &field.name));
        }
        html! {
            div.card-body { div.record-fields { @for field in main { (self.field(field, "", true)) } } }
            @for field in groups { (self.field(field, "", false)) }
            @if !more.is_empty() {
                details.record-section open[more.iter().any(|field| self.is_in_use(field, &field.name))] {
                    summary { "More options" }
                    div.record-fields { @for field in more { (self.field(field, "", false)) } }
                }
            }
        }
    }

    pub(super) fn wording(&self, path: &str) -> Wording {
        (custom::of(self.kind.name()).wording)(self.draft, path)
    }

    fn is_offered(&self, field: &Field) -> bool {
        self.is_operator || self.kind.name() != "upstream" || !OPERATOR_FIELDS.contains(&field.name.as_str())
    }

    /// Whether a fold around the field must be open.
    fn is_in_use(&self, field: &Field, path: &str) -> bool {
        let is_changed = self.draft.has_input(path) && field.default != Some(self.draft.text(path));
        is_changed || is_within(self.focus, path) || self.problems.keys().any(|other| is_within(other, path))
    }

    fn field(&self, field: &Field, parent: &str, is_unfolded: bool) -> Markup {
        let path = join(parent, &field.name);
        let wording = self.wording(&path);
        if wording.is_hidden && !self.is_in_use(field, &path) {
            return Markup::default();
        }
        let title = wording.label.map_or_else(|| label(&field.name), str::to_owned);
        let is_required = field.is_required || wording.is_required;
        let legend =
            html! { legend { (title) @if is_required { span.required-mark aria-hidden="true" {} } } };
        let hint = hint(wording.hint.unwrap_or(&field.comment));
        let notes = html! {
            @if !hint.0.is_empty() { p.field-hint { (hint) } }
            @if let Some(problem) = self.problems.get(&path) { p.field-error role="alert" { (problem) } }
        };
        html! {
            @match &field.control {
                Control::Scalar(scalar) => div.wide[self.is_long(field, scalar, &path)] data-submit[path == selector(self.kind)] {
                    (self.scalar(field, scalar, &path, &title, true).mark_required(is_required).rich_hint(self.hint(field, scalar, &path)))
                },
                Control::Group(fields) if is_unfolded || wording.is_main => fieldset.record-group { (legend) (notes) (self.group(fields, &path)) },
                Control::Group(fields) => details.record-section open[self.is_in_use(field, &path)] {
                    summary { (title) } (notes) (self.group(fields, &path))
                },
                Control::OneOf { variants, .. } => fieldset.record-set { (legend) (notes) (self.one_of(variants, &path)) },
                Control::List { .. } | Control::Map(_) => fieldset.record-set { (legend) (notes) (self.rows(field, &path, &title)) },
            }
        }
    }

    fn group(&self, fields: &[Field], path: &str) -> Markup {
        html! {
            // It keeps a row, or a group that is present on purpose, while all of its fields are empty.
            input type="hidden" name=(path) value=(self.draft.text(path));
            div.record-fields { @for field in fields { (self.field(field, path, false)) } }
        }
    }

    /// The style sheet shows only the fields of the chosen variant.
    fn one_of(&self, variants: &[Field], path: &str) -> Markup {
        let is_shown = |variant: &&Field| self.is_offered(variant) || self.draft.text(path) == variant.name;
        html! {
            @for variant in variants.iter().filter(|variant| !is_shown(variant)) {
                p.field-hint { (label(&variant.name)) " needs an operator, because it runs on the gateway's nodes." }
            }
            @for variant in variants.iter().filter(is_shown) {
                @let (inner, title) = (join(path, &variant.name), label(&variant.name));
                div.record-variant {
                    label {
                        input type="radio" name=(path) value=(variant.name) checked[self.draft.text(path) == variant.name];
                        (title)
                    }
                    @if !variant.control.is_bare() {
                        div {
                            @match &variant.control {
                                Control::Scalar(scalar) => (self.scalar(variant, scalar, &inner, &title, true).hide_label().rich_hint(self.hint(variant, scalar, &inner))),
                                Control::Group(fields) => {
                                    @if let Some(problem) = self.problems.get(&inner) { p.field-error role="alert" { (problem) } }
                                    (self.group(fields, &inner))
                                },
                                _ => (self.field(variant, path, true)),
                            }
                        }
                    }
                }
            }
        }
    }

    fn rows(&self, field: &Field, path: &str, title: &str) -> Markup {
        let mut rows = self.draft.rows(path);
        let has_groups =
            matches!(&field.control, Control::List { item, .. } if !matches!(**item, Control::Scalar(_)));
        // The first value needs no click on Add.
        if rows.is_empty() && !has_groups {
            rows.push(0);
        }
        html! {
            @for (index, row) in rows.iter().enumerate() {
                @let (row, name) = (join(path, row), format!("{title} {}", index + 1));
                div.record-row.nested[has_groups] role=[has_groups.then_some("group")] aria-label=[has_groups.then_some(&name)] {
                    (self.row(field, &row, &name, rows.len() - index <= SUGGESTED_ROWS))
                    button.icon-button name=(OPERATION_FIELD) value={ (REMOVE) (row) } aria-label={ "Remove " (name) } title="Remove"
                        autofocus[has_groups && self.focus == row] { (icon(icons::LuX)) }
                }
            }
            div.actions {
                button.button.small name=(OPERATION_FIELD) value={ (ADD) (path) } aria-label={ "Add to " (title) }
                    autofocus[self.focus == path] { (icon(icons::LuPlus)) "Add" }
                @if matches!(field.control, Control::List { may_be_absent: true, .. }) {
                    @let marker = join(path, NO_ITEMS);
                    (only1mcp_design::Field::checkbox(&marker, "Allow none at all", self.draft.has_input(&marker)))
                }
            }
        }
    }

    fn row(&self, field: &Field, row: &str, name: &str, has_suggestions: bool) -> Markup {
        let item = |scalar: &Scalar, path: &str, name: &str| {
            self.scalar(field, scalar, path, name, has_suggestions).hide_label()
        };
        html! {
            @match &field.control {
                Control::Map(scalar) => {
                    @let key = join(row, "key");
                    (self.key(field, &key, &format!("{name}, name"), has_suggestions).focus(self.focus == row || self.focus == key))
                    (item(scalar, &join(row, "value"), &format!("{name}, value")))
                },
                Control::List { item: control, .. } => @match &**control {
                    Control::Scalar(scalar) => (item(scalar, row, name).rich_hint(self.person(field, row))),
                    Control::Group(fields) => div { (self.group(fields, row)) },
                    Control::OneOf { variants, .. } => div { (self.one_of(variants, row)) },
                    // Protobuf nests lists only through a wrapper, and no record has one. YAML can still edit it.
                    Control::List { .. } | Control::Map(_) => {},
                },
                Control::Scalar(_) | Control::Group(_) | Control::OneOf { .. } => {},
            }
        }
    }
}

fn is_within(path: &str, ancestor: &str) -> bool {
    path.strip_prefix(ancestor).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}
