//! The page before every save: the diff of a dry run, its warnings, and the effect on past calls.

use maud::{Markup, html};
use only1mcp_design::{Card, Empty, Field, Tone, callout, code_block, diff, icon, icons};
use only1mcp_files::editor::{Comparison, RecordFile};
use only1mcp_files::to_complete_value;
use only1mcp_proto::admin as pb;

use super::draft_state::DraftState;
use super::rehearsal;
use super::save::NAME_FIELD;
use super::submit::{BACK, OPERATION_FIELD, SAVE};
use super::target::{BACKDATE_FIELD, SHORTEN_FIELD, Target, UNUSUAL_FIELD};
use super::values::Values;
use crate::free_prices;
use crate::reply::Outcome;
use crate::widgets::{ctl_command, panel};

/// Reviews writing a record, or without `edit` deleting the target.
pub(super) async fn show(target: &Target<'_>, edit: Option<(&DraftState, &pb::Record)>) -> Outcome {
    let (ctx, kind) = (target.ctx, target.kind);
    let record = edit.map(|(_, record)| record);
    let request =
        pb::ApplyRequest { dry_run: true, ..target.request(record, Some(pb::WriteOptions::default())) };
    let dry_run = ctx.admin.call(request).await?;
    let difference = dry_run.differences.first();
    let result = difference.and_then(|difference| difference.after.as_ref().or(difference.before.as_ref()));
    let value = result.or(record).and_then(to_complete_value).unwrap_or_default();
    let values = Values::load(ctx, kind, std::slice::from_ref(&value)).await;
    let name = difference.and_then(|difference| difference.name.as_ref()).map(|name| name.name.as_str());
    let name = name.or(target.name).unwrap_or_default();

    let test =
        Box::pin(crate::upstreams::review_test(ctx, record, difference, super::submit::field_link)).await;
    let removal = if kind.name() == "grant" { "Revoke" } else { "Delete" };
    let (verb, consequence) = match (edit, target.name) {
        (None, _) if kind.name() == "grant" => (removal, "it is skipped with a warning"),
        (None, _) => (removal, "it is created again"),
        (Some(_), None) => ("Create", ""),
        (Some(_), Some(_)) => ("Change", "your change is undone"),
    };
    let content = html! {
        (target.hidden_fields())
        input type="hidden" name=(NAME_FIELD) value=(name);
        @if let Some((state, _)) = edit { (state.hidden_fields(ctx)) }
        (target.merge_note)
        @if let Some(difference) = difference {
            @let comparison = Comparison::new(kind.spec, difference, record);
            @if difference.forbidden { (callout(Tone::Danger, "Your roles do not allow you to save this record as it is. Some settings, such as a local process or an unencrypted URL, are for operators only.")) }
            (target.source_warning(consequence))
            @if edit.is_none() && !kind.info.on_delete.is_empty() { (callout(Tone::Warning, kind.info.on_delete)) }
            (with_discarded_secrets(&dry_run.warnings, &comparison))
            (free_prices::affected(ctx, &dry_run))
            (test)
            div.columns {
                (Card::new("Diff").body(diff("Diff", &comparison.before, &comparison.after)))
                (Card::new(if edit.is_some() { "Result" } else { "Current record" }).body(values.facts(kind.spec.fields(), &value)))
            }
            (rehearsal::card(target, &value))
            @if dry_run.shortens_retention {
                (Field::checkbox(SHORTEN_FIELD, "Shorten retention, and permanently drop the older audit events", false).required())
            }
            @if dry_run.has_unusual_price { (Field::checkbox(UNUSUAL_FIELD, "This unusual price is correct", false).required()) }
            @if dry_run.backdates_price { (Field::checkbox(BACKDATE_FIELD, "Correct its history", false).required()) }
        } @else {
            (warnings(&dry_run.warnings))
            (panel(Empty::new(icons::LuCheck, "Nothing would change", "There is nothing to save.")))
        }
        div.actions {
            @if difference.is_some_and(|difference| !difference.forbidden) {
                @let remedy = free_prices::offer(ctx, &dry_run, (OPERATION_FIELD, SAVE));
                (remedy)
                button.button.primary[remedy.0.is_empty()].danger[edit.is_none()] name=(OPERATION_FIELD) value=(SAVE) {
                    @if edit.is_some() { "Save" } @else { (removal) }
                }
            }
            @if edit.is_some() {
                button.button name=(OPERATION_FIELD) value=(BACK) formnovalidate { (icon(icons::LuArrowLeft)) "Back to editing" }
            }
            (target.cancel_button())
        }
        (equivalent(target, record, name))
    };
    kind.page(ctx, &format!("{verb} {} “{}”?", kind.noun(), values.title(name, &value)))
        .description("Nothing has changed yet. Review the change, then confirm it below.")
        .add(ctx.post_form(&ctx.path, content))
        .reply()
}

fn with_discarded_secrets(from_api: &[String], comparison: &Comparison) -> Markup {
    let discarded = comparison.discarded_secrets.iter().map(|path| {
        format!("The stored secret {path} is discarded. If you changed where it is sent, go back and enter it again.")
    });
    warnings(&discarded.chain(from_api.iter().cloned()).collect::<Vec<_>>())
}

/// Returns the callout with the warnings of a change, or nothing if there are none.
pub(crate) fn warnings(all: &[String]) -> Markup {
    html! {
        @if !all.is_empty() {
            (callout(Tone::Warning, html! {
                strong { (if all.len() == 1 { "Warning" } else { "Warnings" }) }
                ul {
                    @for warning in all { li { (crate::text::as_sentence(&crate::advice::plain(warning))) } }
                }
            }))
        }
    }
}

/// The same change for a repository or a script.
fn equivalent(target: &Target<'_>, record: Option<&pb::Record>, name: &str) -> Markup {
    let (tenant, kind) = (target.ctx.tenant.as_str(), target.kind);
    let Some(record) = record else { return ctl_command(&["delete", kind.name(), name, "--tenant", tenant]) };
    let (file, file_name) =
        (RecordFile::of_record(kind.spec, tenant, record), format!("{}.yaml", kind.name()));
    html! {
        details {
            summary { "As a file" }
            (code_block("YAML", &file.yaml()))
            p.field-hint {
                "Save it as " code { (file_name) } "."
                @if !file.secrets.0.is_empty() { " Each variable in it must hold its secret in the environment of ctl." }
            }
        }
        (ctl_command(&["apply", "-f", &file_name]))
    }
}
