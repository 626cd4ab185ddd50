//! Saves an identity provider whose form names a group in several rows. That also writes roles, so it is a task.

use only1mcp_files::editor::Draft;

use super::conflict;
use super::draft_state::DraftState;
use super::editor::Feedback;
use super::submit::record;
use super::target::Target;
use crate::reply::Outcome;
use crate::sso::RepeatedGroups;
use crate::task::Step;

/// `rest` is the draft without the repeated rows. Errors: why the editor is shown again, with `state`.
pub(super) async fn save(
    target: &mut Target<'_>,
    state: &mut DraftState,
    (repeated, rest): (RepeatedGroups, Draft),
) -> Result<Outcome, Feedback> {
    let url =
        target.return_url().unwrap_or_else(|| target.ctx.url(&target.kind.record_path(rest.text("id"))));
    let mut provider = record(target, &DraftState::Form(rest)).map_err(Feedback::problems)?;
    if target.is_stale() {
        match Box::pin(conflict::rebase(target, state, &mut provider)).await {
            Ok(None) => {}
            Ok(Some(page)) => return Ok(page.reply()),
            Err(error) => return Ok(Err(error)),
        }
        if let DraftState::Form(draft) = state {
            repeated.restore(draft);
        }
    }
    let (ctx, revision) = (target.ctx, target.revision);
    let step = async {
        let task = repeated.task(ctx, &provider, revision).await?;
        task.save(&[]).await
    };
    match Box::pin(step).await {
        Ok(Step::Saved(saved)) => Ok(saved.redirect(url, "The identity provider was saved.")),
        Ok(Step::Confirm(page)) => Ok(page.reply()),
        Ok(Step::Rejected(rejection)) => Err(Feedback::notice(rejection.status, rejection.callout)),
        Err(error) => Ok(Err(error)),
    }
}
