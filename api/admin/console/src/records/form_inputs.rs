//! The control for one value of a record's form.

use maud::{Markup, html};
use only1mcp_design::Field as InputField;
use only1mcp_files::editor::{Field, Input, Scalar, is_displayable_reference};
use only1mcp_files::values::time_ms;

use super::form::Form;
use super::references::{PRINCIPAL, key_kind, referenced_kind};
use super::words::{choice, hint};

/// Texts that often have several lines, although they are no documents. An `input` would join them.
const MULTILINE_FIELDS: [(&str, &str); 6] = [
    ("note", "description"),
    ("alert", "text"),
    ("statement_policy", "issuer"),
    ("statement_policy", "note"),
    ("schedule", "query"),
    ("dashboard", "query"),
];

impl Form<'_> {
    pub(super) fn is_long(&self, field: &Field, scalar: &Scalar, path: &str) -> bool {
        scalar.input == Input::Document
            || MULTILINE_FIELDS.contains(&(self.kind.name(), field.name.as_str()))
            || (scalar.input != Input::Secret && self.draft.text(path).contains('\n'))
    }

    /// `field` is the list or map, if the value is in one.
    pub(super) fn scalar(
        &self,
        field: &Field,
        scalar: &Scalar,
        path: &str,
        label: &str,
        has_suggestions: bool,
    ) -> InputField {
        let text = self.draft.text(path);
        let is_fixed = !self.is_new && self.kind.spec.key_fields().contains(&path);
        let example = |text: &str| InputField::text(path, label).placeholder(&format!("e.g. {text}"));
        let control = match &scalar.input {
            _ if is_fixed => InputField::text(path, label).read_only(true),
            Input::Flag => InputField::checkbox(path, label, false),
            Input::OptionalFlag => {
                InputField::select(path, label, [("", "Not set"), ("true", "Yes"), ("false", "No")])
            }
            Input::Choice(values) => {
                let unlisted =
                    Some(text).filter(|text| !text.is_empty() && values.iter().all(|value| value != text));
                let values =
                    values.iter().map(String::as_str).chain(unlisted).map(|value| (value, choice(value)));
                let unset = (field.default.is_none() || text.is_empty()).then(|| ("", "Not set".to_owned()));
                InputField::select(path, label, unset.into_iter().chain(values))
            }
            _ if self.is_long(field, scalar, path) => {
                InputField::text_area(path, label, text.lines().count().clamp(3, 16)).code()
            }
            Input::Secret if is_displayable_reference(text) => {
                InputField::text_area(path, label, 1).code().sensitive()
            }
            Input::Secret => {
                InputField::new_secret(path, label).kept((self.keep_secret)(path, self.draft.raw(path)))
            }
            Input::Duration => example("30s, 2h30m or 7d"),
            Input::Time => example("2026-12-31 or 2026-12-31T10:00"),
            Input::Usd => example("12.50"),
            Input::Window => example("Europe/Berlin Mon-Fri 09:00-17:00"),
            Input::Rate => example("10/minute, 100/hour or 500/day"),
            Input::Text | Input::Document | Input::Number | Input::Decimal => InputField::text(path, label),
        };
        let control =
            if path.ends_with(".value") { control.placeholder(self.map_words(field).1) } else { control };
        let is_new_row = path.strip_suffix(".value").is_some_and(|row| !self.draft.has_input(row));
        let control = match referenced_kind(self.kind.name(), &field.name) {
            _ if scalar.input == Input::Secret && !self.is_new && !is_new_row => {
                control.placeholder("Unchanged")
            }
            _ if field.default == Some("id") => control.placeholder("Same as the ID"),
            _ if is_fixed || scalar.input != Input::Text => control,
            Some(PRINCIPAL) if has_suggestions => {
                control.placeholder("Email address or ID").suggestions(self.suggestions.of(PRINCIPAL))
            }
            Some(kind) if has_suggestions => control.suggestions(self.suggestions.of(kind)),
            _ => control,
        };
        let text = match scalar.input {
            Input::Secret if !is_displayable_reference(text) => String::new(),
            Input::Secret | Input::Text | Input::Document => self.draft.raw(path).to_owned(),
            // Any value checks a checkbox.
            Input::Flag if text != "true" => String::new(),
            _ => text.to_owned(),
        };
        let control = control.value(&text).error(self.problem(path)).focus(self.focus == path);
        if scalar.input == Input::Time {
            crate::zone::localized(control, path, time_ms(&text).ok())
        } else {
            control
        }
    }

    /// The name in a row of a map.
    pub(super) fn key(&self, field: &Field, path: &str, label: &str, has_suggestions: bool) -> InputField {
        let kind = key_kind(self.kind.name(), &field.name).filter(|_| has_suggestions);
        InputField::text(path, label)
            .suggestions(self.suggestions.of(kind.unwrap_or_default()))
            .hide_label()
            .placeholder(self.map_words(field).0)
            .value(self.draft.text(path))
            .error(self.problem(path))
    }

    /// Returns what the names and the values of a map are.
    fn map_words(&self, field: &Field) -> (&'static str, &'static str) {
        match (self.kind.name(), field.name.as_str()) {
            ("provider", "roles") => ("Group", "Role"),
            ("provider", "projects") => ("Group", "Project"),
            (_, "filter") => ("Field", "Pattern"),
            _ => ("Name", "Value"),
        }
    }

    fn problem(&self, path: &str) -> &str {
        self.problems.get(path).map_or("", String::as_str)
    }

    pub(super) fn hint(&self, field: &Field, scalar: &Scalar, path: &str) -> Markup {
        let in_zone = format!("In {}, unless it names an offset.", only1mcp_design::zone::name());
        let addition = match (&scalar.input, path) {
            (Input::Secret, _) if self.is_new && self.kind.name() != "inspection_exemption" => {
                "It is never shown again. A reference such as ${vault:PATH#KEY} works too."
            }
            (Input::Secret, _) if self.is_new => "It is never shown again.",
            (Input::Secret, _) => {
                "Leave it empty to keep the stored one, unless you change where it is sent."
            }
            (Input::Time, _) => in_zone.as_str(),
            (Input::Usd, _) => "In USD.",
            (_, "id") if self.is_new && self.kind.name() == PRINCIPAL => {
                "A name for a service account, or a person's email address."
            }
            (_, "id") if self.is_new && field.comment.is_empty() => {
                "A short name, such as `team-a`. It cannot be changed later."
            }
            _ => "",
        };
        let mut text = format!("{} {addition}", self.wording(path).hint.unwrap_or(&field.comment));
        if matches!(scalar.input, Input::Choice(_) | Input::OptionalFlag) {
            text = text.replace("Empty:", "If not set:").replace("Absent:", "If not set:");
        }
        let person = self.person(field, path);
        if person.0.is_empty() { hint(text.trim()) } else { person }
    }

    /// Returns the name of the person whose id a field holds.
    pub(super) fn person(&self, field: &Field, path: &str) -> Markup {
        let id = self.draft.text(path);
        let name = self.names.text(id);
        html! { @if name != id && referenced_kind(self.kind.name(), &field.name) == Some(PRINCIPAL) { bdi { (name) } } }
    }
}
