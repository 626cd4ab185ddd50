//! The page on which a record is created or edited, as a form or as YAML.

use http::StatusCode;
use maud::{Markup, html};
use only1mcp_design::{Card, Field as InputField, Tone, callout, format, icon, icons};
use only1mcp_files::editor::{Control, Draft, Field, Input, Problems, Secrets};
use only1mcp_proto::admin::tenants_methods::CREATE_TENANT;

use super::draft_state::{DraftState, YAML_FIELD};
use super::form::Form;
use super::form_layout::selector;
use super::kind::RecordKind;
use super::pickers::Suggestions;
use super::references::{PRINCIPAL, referenced_kind};
use super::submit::{OPERATION_FIELD, REVIEW, SHOWN_TYPE_FIELD, TO_FORM, TO_YAML};
use super::target::Target;
use super::words::hint;
use super::{custom, snapshot};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::names::Names;
use crate::params::Params;
use crate::reply::Outcome;
use crate::text::with_code;

pub(super) const ONLY_YAML: &str =
    "This record has values that the form cannot hold exactly, so it is edited as YAML.";

/// What the editor says about the last submission.
#[derive(Default)]
pub(super) struct Feedback {
    pub(super) status: StatusCode,
    /// Stands above the fields.
    pub(super) notice: Markup,
    pub(super) problems: Problems,
    pub(super) focus: String,
}

impl Feedback {
    pub(super) fn focus(path: &str) -> Self {
        Self { focus: path.to_owned(), ..Self::default() }
    }

    pub(super) fn notice(status: StatusCode, notice: Markup) -> Self {
        Self { status, notice, ..Self::default() }
    }

    pub(super) fn problems(problems: Problems) -> Self {
        let text =
            problems.get("").map_or("Nothing was saved. Correct what is marked below.", String::as_str);
        let focus = problems.keys().next().cloned().unwrap_or_default();
        Self { status: StatusCode::BAD_REQUEST, notice: callout(Tone::Danger, text), focus, problems }
    }
}

pub(super) async fn open(ctx: &Context) -> Outcome {
    let target = Box::pin(Target::load(ctx)).await?;
    if !target.is_permitted {
        return Err(ConsoleError::Forbidden);
    }
    let state = match target.stored_record() {
        Some(record) => DraftState::of_record(target.kind, &ctx.tenant, record),
        None => {
            let mut draft = prefilled(target.kind, &ctx.query);
            // As part of the name, it has no default.
            if target.kind.spec.key_fields().contains(&"valid_from") && !draft.has_input("valid_from") {
                draft.set("valid_from", &format::text(ctx.now_ms, "%FT00:00%:z"));
            }
            (custom::of(target.kind.name()).defaults)(ctx, &mut draft);
            DraftState::Form(draft)
        }
    };
    let notice = html! { @if matches!(state, DraftState::Yaml { .. }) { (callout(Tone::Info, ONLY_YAML)) } };
    show(&target, &state, Feedback { notice, ..Feedback::focus(ctx.query.get("focus")) }).await
}

/// Returns the draft of a new record. A parameter is the path of a field; one that names a list adds a row to it.
pub(super) fn prefilled(kind: RecordKind, query: &Params) -> Draft {
    let mut draft = Draft::new(kind.spec);
    let presets = kind.info.presets.split(' ').filter_map(|preset| preset.split_once('='));
    for (path, text) in presets.chain(query.iter()) {
        match control_at(kind.spec.fields(), path) {
            // A URL is logged and shared, so it must not be a way to pass a secret.
            Some(Control::Scalar(scalar)) if scalar.input == Input::Secret => {}
            Some(Control::Scalar(scalar)) if scalar.input == Input::Flag => {
                draft.set(path, if text == "true" { text } else { "" })
            }
            Some(Control::Scalar(_) | Control::OneOf { .. }) => draft.set(path, text),
            Some(Control::List { item, .. }) if matches!(**item, Control::Scalar(_)) => {
                let row = draft.add_row(path);
                draft.set(&row, text);
            }
            _ => {}
        }
    }
    draft
}

fn control_at<'f>(fields: &'f [Field], path: &str) -> Option<&'f Control> {
    let (name, rest) = path.split_once('.').map_or((path, None), |(name, rest)| (name, Some(rest)));
    match (&fields.iter().find(|field| field.name == name)?.control, rest) {
        (control, None) => Some(control),
        (Control::Group(inner) | Control::OneOf { variants: inner, .. }, Some(rest)) => {
            control_at(inner, rest)
        }
        (Control::List { item, .. }, Some(rest)) => match (&**item, rest.split_once('.')?) {
            (Control::Group(inner), (row, rest)) if row.parse::<u8>().is_ok() => control_at(inner, rest),
            _ => None,
        },
        _ => None,
    }
}

pub(super) async fn show(target: &Target<'_>, state: &DraftState, feedback: Feedback) -> Outcome {
    let (ctx, kind) = (target.ctx, target.kind);
    let fields = match state {
        DraftState::Form(draft) => Box::pin(form(target, draft, &feedback)).await,
        DraftState::Yaml { text, secrets } => html! {
            (ctx.carry_all(state.fields().iter().filter(|(name, _)| *name != YAML_FIELD)))
            (yaml(kind, text, secrets, &feedback))
        },
    };
    let is_form = matches!(state, DraftState::Form(_));
    let content = html! {
        // Enter submits with a form's first button.
        button.visually-hidden name=(OPERATION_FIELD) value=(REVIEW) tabindex="-1" aria-hidden="true" { "Continue" }
        (target.hidden_fields())
        (snapshot::field(target, state))
        (target.merge_note)
        (feedback.notice)
        (target.source_warning("your change is undone"))
        div.tabs role="group" aria-label="Editor" {
            button name=(OPERATION_FIELD) value=(TO_FORM) aria-pressed=(is_form) { "Form" }
            button name=(OPERATION_FIELD) value=(TO_YAML) aria-pressed=(!is_form) { "YAML" }
        }
        (fields)
        div.actions {
            button.button.primary name=(OPERATION_FIELD) value=(REVIEW) { "Review changes" (icon(icons::LuArrowRight)) }
            (target.cancel_button())
        }
    };
    let mut page =
        kind.page(ctx, &format!("{} {}", if target.name.is_some() { "Edit" } else { "New" }, kind.noun()));
    if let Some(name) = target.name {
        page = page.parent(name, ctx.url(&kind.record_path(name)));
    }
    page.status(feedback.status)
        .description(with_code(&kind.summary()))
        .add(html! { div.record-editor { (ctx.post_form(&ctx.path, content)) } })
        .reply()
}

async fn form(target: &Target<'_>, draft: &Draft, feedback: &Feedback) -> Markup {
    let (ctx, kind) = (target.ctx, target.kind);
    let is_person =
        |path: &str| path.split('.').any(|name| referenced_kind(kind.name(), name) == Some(PRINCIPAL));
    let people = draft.iter().filter(|(path, text)| is_person(path) && !text.is_empty());
    let people = people.map(|(_, id)| id.to_owned()).collect();
    let (suggestions, names) = tokio::join!(Suggestions::load(ctx, kind), Names::load(ctx, people));
    let form = Form {
        kind,
        draft,
        problems: &feedback.problems,
        focus: &feedback.focus,
        is_new: target.name.is_none(),
        is_operator: ctx.may(&CREATE_TENANT),
        suggestions: &suggestions,
        names: &names,
        keep_secret: &|path, text| ctx.kept_secret(path, text),
    };
    html! {
        input type="hidden" name=(SHOWN_TYPE_FIELD) value=(draft.text(selector(kind)));
        ((custom::of(kind.name()).above)(ctx, draft))
        (Card::new("").flush(form.render()))
    }
}

fn yaml(kind: RecordKind, text: &str, secrets: &Secrets, feedback: &Feedback) -> Markup {
    let note = match secrets.0.is_empty() {
        true => {
            "The same format as for `ctl apply`. A secret that is left out or `null` keeps its stored value."
        }
        false => {
            "The same format as for `ctl apply`. Each `${NAME}` stands for a secret that you entered in the form."
        }
    };
    let area = InputField::text_area(YAML_FIELD, "Record as YAML", (text.lines().count() + 2).clamp(14, 40))
        .code()
        .value(text)
        .rich_hint(with_code(note))
        .error(feedback.problems.get(YAML_FIELD).map_or("", String::as_str))
        .focus(feedback.focus == YAML_FIELD);
    let reference = html! {
        details.record-section { summary { "Available fields" } (field_reference(kind.spec.fields())) }
    };
    html! { (Card::new("").body(area).flush(reference)) }
}

fn field_reference(fields: &[Field]) -> Markup {
    html! {
        ul.record-reference {
            @for field in fields {
                @let control = if let Control::List { item, .. } = &field.control { &**item } else { &field.control };
                li {
                    @if matches!(control, Control::OneOf { is_inline: true, .. }) { "One of:" } @else { code { (field.name) } }
                    " " span.muted {
                        @if let Control::Scalar(scalar) = control {
                            @if let Input::Choice(values) = &scalar.input { (values.join(", ")) ". " }
                        }
                        (hint(&field.comment))
                    }
                    @if let Control::Group(inner) | Control::OneOf { variants: inner, .. } = control { (field_reference(inner)) }
                }
            }
        }
    }
}
