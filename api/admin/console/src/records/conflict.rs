//! What happens when a colleague has saved the record that is being edited: a merge, and a choice where both changed
//! the same value.

use http::StatusCode;
use maud::{Markup, html};
use only1mcp_client::audit::Event;
use only1mcp_design::{Card, Tone, callout, icon, icons};
use only1mcp_files::editor::{Conflict, Side, merge};
use only1mcp_proto::admin as pb;

use super::draft_state::DraftState;
use super::submit::{BACK, OPERATION_FIELD, REVIEW};
use super::target::Target;
use super::words::label;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::names::{Names, foreign_actor};
use crate::page::Page;

const MINE: &str = "mine";
/// How long the audit trail is searched for the colleague.
const SEARCH_MS: u32 = 1_000;

/// Merges the stored record into `record` and `state`, and bases `target` on it. If the person has to choose first,
/// changes nothing and returns the page that asks.
pub(super) async fn rebase(
    target: &mut Target<'_>,
    state: &mut DraftState,
    record: &mut pb::Record,
) -> Result<Option<Page>, ConsoleError> {
    let (ctx, kind) = (target.ctx, target.kind);
    let who = Box::pin(colleague(ctx, kind.name(), target.name.unwrap_or_default())).await;
    let theirs = target.stored_record().ok_or(ConsoleError::NotFound)?;
    let revision = target.current_revision();
    let choose = |path: &str| {
        if ctx.form.get(&choice_field(revision, path)) == MINE { Side::Mine } else { Side::Theirs }
    };
    let (file, conflicts) =
        merge(kind.spec, &ctx.tenant, target.base.as_deref(), [&*record, theirs], &choose);
    if conflicts.iter().any(|conflict| ctx.form.get(&choice_field(revision, &conflict.path)).is_empty()) {
        return Ok(Some(page(target, state, &who, &conflicts)));
    }
    *record = file.record().map_err(|error| ConsoleError::Invalid(error.problem))?;
    let merged = DraftState::of_record(kind, &ctx.tenant, record);
    *state = if matches!(state, DraftState::Form(_)) { merged } else { merged.into_yaml(kind, &ctx.tenant) };
    target.base_on_stored();
    target.merge_note = callout(
        Tone::Info,
        html! {
            (who) " changed this " (kind.noun()) " while you were editing it. Your changes were merged into that version, and are not saved yet."
            // Stored secrets cannot be read, so they cannot be compared.
            @if !file.secrets.0.is_empty() { " A secret that you entered replaces the stored one, even if they changed it too." }
        },
    );
    Ok(None)
}

/// A choice holds only for the version that was shown.
fn choice_field(revision: u64, path: &str) -> String {
    format!("_keep.{revision}.{path}")
}

fn page(target: &Target<'_>, state: &DraftState, who: &Markup, conflicts: &[Conflict]) -> Page {
    let (ctx, kind) = (target.ctx, target.kind);
    let choices = html! {
        @for conflict in conflicts {
            fieldset.record-set {
                legend { (conflict.path.split('.').map(label).collect::<Vec<_>>().join(" › ")) }
                @if conflict.redirects_secret { p.field-hint { "This decides where the secret that you entered is sent." } }
                div.conflict-sides {
                    @for (side, title, value) in [(MINE, "Keep mine", &conflict.mine), ("theirs", "Keep theirs", &conflict.theirs)] {
                        label {
                            input type="radio" name=(choice_field(target.current_revision(), &conflict.path)) value=(side) required;
                            strong { (title) }
                            @if value.is_empty() { span.muted { "Default, or not set" } } @else { span.mono { (value) } }
                        }
                    }
                }
            }
        }
    };
    let content = html! {
        (target.hidden_fields())
        (state.hidden_fields(ctx))
        (callout(Tone::Warning, html! {
            (who) " changed this " (kind.noun()) " while you were editing it. Nothing was saved. Changes to other fields are merged."
        }))
        (Card::new("").body(choices))
        div.actions {
            button.button.primary name=(OPERATION_FIELD) value=(REVIEW) { "Review changes" (icon(icons::LuArrowRight)) }
            button.button name=(OPERATION_FIELD) value=(BACK) formnovalidate { "Back to editing" }
            (target.cancel_button())
        }
    };
    kind.page(ctx, "Choose which values to keep")
        .status(StatusCode::CONFLICT)
        .add(html! { div.record-editor { (ctx.post_form(&ctx.path, content)) } })
}

/// Names who last changed a record, for the start of a sentence. It takes the permission to read the audit trail.
pub(crate) async fn colleague(ctx: &Context, kind: &str, name: &str) -> Markup {
    let name = match Box::pin(last_actor(ctx, kind, name)).await {
        None => return html! { "Somebody else" },
        Some((tenant, id)) if tenant == ctx.caller.tenant && id == ctx.caller.principal => {
            return html! { "You, in another tab or tool," };
        }
        Some((tenant, id)) if tenant == ctx.tenant => {
            Names::load(ctx, [id.clone()].into()).await.text(&id).to_owned()
        }
        Some((tenant, id)) => foreign_actor(&format!("{tenant}/{id}")),
    };
    html! { strong { bdi { (name) } } }
}

/// Returns a tenant and a principal.
async fn last_actor(ctx: &Context, kind: &str, name: &str) -> Option<(String, String)> {
    if !ctx.has(&only1mcp_domain::model::Permission::AuditView) {
        return None;
    }
    let resource = if matches!(kind, "deny" | "restriction") { "rule" } else { kind };
    let fields = [("resource_kind".to_owned(), resource.to_owned())].into();
    let filter =
        pb::AuditFilter { tenant: ctx.tenant.clone(), item: name.to_owned(), fields, ..Default::default() };
    let request = pb::QueryAuditRequest {
        consistency: ctx.admin.consistency(),
        filter: Some(filter),
        page_size: 20,
        search_ms: SEARCH_MS,
        ..Default::default()
    };
    let found = ctx.admin.call_once(crate::progress::without_waiting(request)).await.ok()?;
    let mut events =
        found.records.into_iter().filter_map(|record| Event::decode(record).ok()).map(|event| event.content);
    let change = events.find(|event| event.before_state.is_some() || event.after_state.is_some())?;
    let actor = (change.field("actor_tenant").into_owned(), change.field("actor").into_owned());
    Some(actor).filter(|(tenant, _)| !tenant.is_empty())
}
