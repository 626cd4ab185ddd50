//! Receives the forms of a change, and runs the step that their button names.

use http::StatusCode;
use maud::html;
use only1mcp_design::{Tone, callout};
use only1mcp_files::editor::{Draft, Problems};
use only1mcp_proto::admin as pb;
use tonic::Status;

use super::draft_state::{DraftState, YAML_FIELD};
use super::editor::{self, Feedback, ONLY_YAML};
use super::form_layout::TYPE_FIELD;
use super::problems::{locate, message, metadata};
use super::target::Target;
use super::{rehearsal, review, save};
use crate::error::ConsoleError;
use crate::reply::{Outcome, Reply};
use crate::visit::Visit;

/// The name of the submit buttons. The other constants are their values.
pub(super) const OPERATION_FIELD: &str = "_op";
/// These two are followed by the path of a list, and of a row.
pub(super) const ADD: &str = "add:";
pub(super) const REMOVE: &str = "remove:";
pub(super) const TO_FORM: &str = "form";
pub(super) const TO_YAML: &str = "yaml";
pub(super) const REVIEW: &str = "review";
/// Reviews the draft against a version that somebody else has saved.
const REVIEW_CURRENT: &str = "review-current";
pub(super) const BACK: &str = "back";
pub(super) const REHEARSE: &str = "rehearse";
pub(super) const SAVE: &str = "save";
/// The type for which the form's fields were chosen.
pub(super) const SHOWN_TYPE_FIELD: &str = "_type";

/// The script submits without a button, so it can only name the harmless `rehearse`, in the URL.
fn operation(visit: &Visit) -> &str {
    if visit.query.get(OPERATION_FIELD) == REHEARSE { REHEARSE } else { visit.form.get(OPERATION_FIELD) }
}

pub(super) async fn edit(visit: &Visit) -> Outcome {
    let mut target = Box::pin(Target::load(visit)).await?;
    let mut state = DraftState::from_form(&visit.form)?;
    let operation = operation(visit);
    let feedback = match (operation, &mut state) {
        (TO_YAML, _) => {
            state = state.into_yaml(target.kind, &visit.tenant);
            Feedback::default()
        }
        (TO_FORM, DraftState::Yaml { .. }) => switch_to_form(&target, &mut state),
        (TO_FORM | BACK, _) => Feedback::default(),
        ("", DraftState::Form(draft)) if draft.text(TYPE_FIELD) != visit.form.get(SHOWN_TYPE_FIELD) => {
            Feedback::focus(TYPE_FIELD)
        }
        (_, DraftState::Form(draft)) if operation.starts_with(ADD) || operation.starts_with(REMOVE) => {
            change_rows(draft, operation)
        }
        _ => {
            let is_rebased = operation == REVIEW_CURRENT;
            if is_rebased {
                target.revision = target.current_revision();
            }
            match record(&target, &state) {
                Err(problems) => Feedback::problems(problems),
                Ok(record) if operation == REHEARSE => {
                    return Box::pin(rehearsal::run(&target, Some(&record))).await;
                }
                Ok(record) => {
                    let outcome = match operation {
                        SAVE => Box::pin(save::save(&target, Some(&record))).await,
                        _ => Box::pin(review::show(&target, Some((&state, &record)), is_rebased)).await,
                    };
                    match rejection(outcome) {
                        Ok(outcome) => return outcome,
                        Err(status) => explain(&target, &state, status),
                    }
                }
            }
        }
    };
    Box::pin(editor::show(&target, &state, feedback)).await
}

/// Serves the review of a deletion, and its form.
pub(super) async fn delete(visit: &Visit) -> Outcome {
    let target = Box::pin(Target::load(visit)).await?;
    if !target.is_permitted {
        return Err(ConsoleError::Forbidden);
    }
    // A GET has no form, and only reviews.
    let operation = visit.form.iter().next().map(|_| operation(visit));
    let outcome = match operation {
        Some(REHEARSE) => return Box::pin(rehearsal::run(&target, None)).await,
        Some(SAVE) => Box::pin(save::save(&target, None)).await,
        _ => Box::pin(review::show(&target, None, false)).await,
    };
    rejection(outcome).unwrap_or_else(|status| {
        let is_conflict = only1mcp_client::error_code(&status) == "REVISION_MISMATCH";
        let error = ConsoleError::Api(status);
        let notice = match is_conflict {
            true => callout(
                Tone::Danger,
                "Somebody else changed this record after you reviewed it, so it was not deleted.",
            ),
            false => error.callout(),
        };
        let page = target.kind.page(visit, &format!("The {} cannot be deleted", target.kind.noun()));
        page.status(error.status())
            .add(notice)
            .add(html! { div.actions { (target.cancel_button()) } })
            .reply()
    })
}

/// Separates a rejection by the API from other outcomes. After a timeout, the error page stays: reloading it repeats the
/// write under the same command id.
fn rejection(outcome: Outcome) -> Result<Result<Reply, ConsoleError>, Status> {
    match outcome {
        Err(error) if error.status().is_server_error() => Ok(Err(error)),
        Err(ConsoleError::Api(status)) => Err(status),
        outcome => Ok(outcome),
    }
}

pub(super) fn change_rows(draft: &mut Draft, operation: &str) -> Feedback {
    if let Some(list) = operation.strip_prefix(ADD) {
        return Feedback::focus(&draft.add_row(list));
    }
    let row = operation.strip_prefix(REMOVE).unwrap_or_default();
    draft.remove(row);
    Feedback::focus(row.rsplit_once('.').map_or("", |(list, _)| list))
}

/// The text stays as it is unless the form can hold all of it.
fn switch_to_form(target: &Target<'_>, state: &mut DraftState) -> Feedback {
    match record(target, state)
        .map(|record| DraftState::of_record(target.kind, &target.visit.tenant, &record))
    {
        Ok(form @ DraftState::Form(_)) => {
            *state = form;
            Feedback::default()
        }
        Ok(DraftState::Yaml { .. }) => Feedback::notice(StatusCode::OK, callout(Tone::Info, ONLY_YAML)),
        Err(problems) => Feedback {
            notice: callout(Tone::Danger, "Correct the YAML before you switch to the form."),
            ..Feedback::problems(problems)
        },
    }
}

/// Returns the record that the draft describes, which must still have the name of the edited one.
fn record(target: &Target<'_>, state: &DraftState) -> Result<pb::Record, Problems> {
    let spec = target.kind.spec;
    let record = state.record(target.kind, &target.visit.tenant)?;
    let Some(stored) = target.stored_record() else { return Ok(record) };
    let (old, new) = (Draft::of(spec, stored), Draft::of(spec, &record));
    let Some(key) = spec.key_fields().iter().find(|key| old.text(key) != new.text(key)) else {
        return Ok(record);
    };
    let field = if matches!(state, DraftState::Yaml { .. }) { YAML_FIELD } else { *key };
    let problem =
        format!("The field {key} must stay {}. Create a new record to use another name.", old.text(key));
    Err(Problems::from([(field.to_owned(), problem)]))
}

fn explain(target: &Target<'_>, state: &DraftState, status: Status) -> Feedback {
    let (visit, kind) = (target.visit, target.kind);
    if only1mcp_client::error_code(&status) == "REVISION_MISMATCH" {
        let content = html! {
            @if target.name.is_none() {
                @let name = metadata(&status, "name");
                "Nothing was saved, because the " (kind.noun()) " " (visit.anchor(&kind.record_path(&name), &name))
                " already exists. Edit that one, or choose another ID."
            } @else {
                p {
                    "Somebody else " (if metadata(&status, "found_revision") == "0" { "deleted" } else { "changed" })
                    " this record while you were editing it. Nothing was saved, and your input is still here."
                }
                button.button.small name=(OPERATION_FIELD) value=(REVIEW_CURRENT) { "Compare with the current version" }
            }
        };
        return Feedback::notice(StatusCode::CONFLICT, callout(Tone::Danger, content));
    }
    let located = match state {
        DraftState::Form(draft) => locate(kind.spec.fields(), draft, message(&status)),
        DraftState::Yaml { .. } => {
            Some((YAML_FIELD.to_owned(), super::words::problem_sentence(message(&status))))
        }
    };
    let error = ConsoleError::Api(status);
    match located.filter(|_| error.status() != StatusCode::FORBIDDEN) {
        Some(problem) => Feedback::problems(Problems::from([problem])),
        None => Feedback::notice(error.status(), error.callout()),
    }
}
