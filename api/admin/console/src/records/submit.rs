//! Receives the forms of a change, and runs the step that their button names.

use http::StatusCode;
use maud::html;
use only1mcp_design::{Tone, callout};
use only1mcp_files::editor::{Draft, Problems};
use only1mcp_proto::admin as pb;
use tonic::Status;

use super::draft_state::{DraftState, YAML_FIELD};
use super::editor::{self, Feedback, ONLY_YAML};
use super::form_layout::selector;
use super::problems::locate;
use super::target::Target;
use super::{conflict, custom, rehearsal, review, save, snapshot};
use crate::context::Context;
use crate::error::{ConsoleError, message, metadata};
use crate::notify::{ADD_SINK, SinkStep, add_sink, has_new_sink};
use crate::reply::{Outcome, Reply};

/// The name of the submit buttons. The other constants are their values.
pub(super) const OPERATION_FIELD: &str = "_op";
/// These two are followed by the path of a list, and of a row.
pub(super) const ADD: &str = "add:";
pub(super) const REMOVE: &str = "remove:";
pub(super) const TO_FORM: &str = "form";
pub(super) const TO_YAML: &str = "yaml";
pub(super) const REVIEW: &str = "review";
/// Reviews creating a record that somebody else has deleted.
const RECREATE: &str = "recreate";
/// Sent by `drafts.js`.
const RESTORE: &str = "restore";
pub(super) const BACK: &str = "back";
/// Like [`BACK`], and followed by the path of a field.
const FOCUS: &str = "focus:";
pub(super) const REHEARSE: &str = "rehearse";
pub(super) const SAVE: &str = "save";
/// The type for which the form's fields were chosen.
pub(super) const SHOWN_TYPE_FIELD: &str = "_type";

/// Leads from a review back to one field.
pub(super) fn field_link(path: &str, label: &str) -> maud::Markup {
    html! { button.advice-link name=(OPERATION_FIELD) value={ (FOCUS) (path) } formnovalidate { (label) } }
}

/// The script submits without a button, so it can only name the harmless `rehearse`, in the URL.
fn operation(ctx: &Context) -> &str {
    if ctx.query.get(OPERATION_FIELD) == REHEARSE { REHEARSE } else { ctx.form.get(OPERATION_FIELD) }
}

pub(super) async fn edit(ctx: &Context) -> Outcome {
    let mut target = Box::pin(Target::load(ctx)).await?;
    let mut state = DraftState::from_form(&ctx.form)?;
    let operation = operation(ctx);
    let feedback = match (operation, &mut state) {
        (TO_YAML, _) => {
            state = state.into_yaml(target.kind, &ctx.tenant);
            Feedback::default()
        }
        (TO_FORM, DraftState::Yaml { .. }) => switch_to_form(&target, &mut state),
        (TO_FORM | BACK, _) => Feedback::default(),
        ("", DraftState::Form(draft))
            if draft.text(selector(target.kind)) != ctx.form.get(SHOWN_TYPE_FIELD) =>
        {
            Feedback::focus(selector(target.kind))
        }
        (_, DraftState::Form(draft)) if operation.starts_with(ADD) || operation.starts_with(REMOVE) => {
            change_rows(draft, operation)
        }
        _ if operation.starts_with(FOCUS) => Feedback::focus(operation.trim_start_matches(FOCUS)),
        (REVIEW, _) if has_new_sink(ctx) => {
            let notice = callout(Tone::Warning, "Create the new sink first, or clear its fields.");
            Feedback::notice(StatusCode::BAD_REQUEST, notice)
        }
        (ADD_SINK, DraftState::Form(draft)) => match Box::pin(add_sink(ctx, draft)).await? {
            SinkStep::Notice(notice) => Feedback::notice(StatusCode::OK, notice),
            SinkStep::Confirm(page) => return page.reply(),
        },
        (RESTORE, _) => {
            snapshot::restore(ctx, &mut state)?;
            let text = "This record has changed since you began this draft. The review merges both changes.";
            Feedback::notice(
                StatusCode::OK,
                html! { @if target.is_stale() { (callout(Tone::Warning, text)) } },
            )
        }
        _ => match Box::pin(proceed(&mut target, &mut state, operation)).await {
            Ok(outcome) => return outcome,
            Err(feedback) => feedback,
        },
    };
    Box::pin(editor::show(&target, &state, feedback)).await
}

/// Reviews, rehearses or saves the draft. Errors: why the editor is shown again.
async fn proceed(
    target: &mut Target<'_>,
    state: &mut DraftState,
    operation: &str,
) -> Result<Outcome, Feedback> {
    if let DraftState::Form(draft) = state
        && ![SAVE, REHEARSE].contains(&operation)
    {
        (custom::of(target.kind.name()).complete)(draft);
    }
    let mut record = record(target, state).map_err(Feedback::problems)?;
    match operation {
        REHEARSE => return Ok(Box::pin(rehearsal::run(target, Some(&record))).await),
        // The newer version may be this form's own, so the write is repeated before anything is merged. INVARIANT: P8
        SAVE => match rejection(Box::pin(save::save(target, Some(&record))).await) {
            Err(_) if target.revision != target.current_revision() => {}
            outcome => return outcome.map_err(|status| explain(target, state, status)),
        },
        RECREATE if target.stored.is_none() => target.base_on_stored(),
        _ => {}
    }
    if target.is_stale() {
        let choice = Box::pin(conflict::rebase(target, state, &mut record)).await;
        if let Some(page) = choice.map_err(|error| Feedback::notice(error.status(), error.callout()))? {
            return Ok(page.reply());
        }
    }
    if let Some(name) = target.name.filter(|_| target.stored.is_none() && target.revision != 0) {
        let who = Box::pin(conflict::colleague(target.ctx, target.kind.name(), name)).await;
        let content = html! {
            p { (who) " deleted this " (target.kind.noun()) " while you were editing it. Your input is still here." }
            button.button.small name=(OPERATION_FIELD) value=(RECREATE) { "Create it again" }
        };
        return Err(Feedback::notice(StatusCode::CONFLICT, callout(Tone::Danger, content)));
    }
    let outcome = Box::pin(review::show(target, Some((&*state, &record)))).await;
    rejection(outcome).map_err(|status| explain(target, state, status))
}

/// Serves the review of a deletion, and its form.
pub(super) async fn delete(ctx: &Context) -> Outcome {
    let target = Box::pin(Target::load(ctx)).await?;
    if !target.is_permitted {
        return Err(ConsoleError::Forbidden);
    }
    // A GET has no form, and only reviews.
    let operation = ctx.form.iter().next().map(|_| operation(ctx));
    let outcome = match operation {
        Some(REHEARSE) => return Box::pin(rehearsal::run(&target, None)).await,
        Some(SAVE) => Box::pin(save::save(&target, None)).await,
        _ => Box::pin(review::show(&target, None)).await,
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
        let page = target.kind.page(ctx, &format!("The {} cannot be deleted", target.kind.noun()));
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
    match record(target, state).map(|record| DraftState::of_record(target.kind, &target.ctx.tenant, &record))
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
pub(super) fn record(target: &Target<'_>, state: &DraftState) -> Result<pb::Record, Problems> {
    let spec = target.kind.spec;
    let record = state.record(target.kind, &target.ctx.tenant)?;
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
    let (ctx, kind) = (target.ctx, target.kind);
    if only1mcp_client::error_code(&status) == "REVISION_MISMATCH" {
        let content = html! {
            @if target.name.is_none() {
                @let name = metadata(&status, "name");
                "Nothing was saved, because the " (kind.noun()) " " (ctx.anchor(&kind.record_path(&name), &name))
                " already exists. Edit that one, or choose another ID."
            } @else {
                "Somebody else has just changed this record. Nothing was saved. Review your changes again to merge them."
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
