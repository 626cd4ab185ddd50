//! Takes back what hooks have done for a tenant that was not made, the last one first.

use anyhow::{Context as _, anyhow, bail};
use only1mcp_client::provisioning::{ExistingTenant, Recipe};
use only1mcp_tls::host::HostClock;
use serde_json::{Value, json};

use super::hook::{Hook, Interrupts};
use super::journal::{Journal, RunSuperseded};
use super::progress::{report_progress, why};
use super::provision::Options;
use crate::client::session::Session;
use crate::parse::time_text;

/// The input of every hook, for both apply and undo.
pub(super) fn input(hook: &Hook, tenant: &str, template: &str) -> Value {
    let deadline = time_text(HostClock.now_ms().saturating_add(hook.timeout_ms));
    json!({"action": hook.action, "tenant": tenant, "template": template, "deadline": deadline})
}

/// `--undo`.
pub(super) async fn command(
    session: &Session,
    (recipe, options): (&Recipe, &Options),
    mut journal: Journal<'_>,
    found: ExistingTenant,
) -> anyhow::Result<()> {
    let id = &options.id;
    if let ExistingTenant::Provisioned(_) = found {
        bail!(
            "tenant {id} is already created, which cannot be undone: use `ctl tenant close` to close it \
             (PROVISIONING_REFUSED)"
        );
    }
    let undone = journal.progress.begun.clone();
    let record = json!({"tenant": id, "undone": undone});
    if !journal.is_old {
        return session
            .printer
            .done(&format!("no provisioning of {id} is in progress: nothing to undo"), &record);
    }
    let mut interrupts = Interrupts::catch()?;
    journal.begin(options.take_over).await?;
    if let Err(failure) = all(session, (recipe, options), &mut journal, &mut interrupts).await {
        return Err(left(&mut journal, failure, "").await);
    }
    session.printer.done(&format!("the provisioning of {id} is undone"), &record)
}

/// Stops at the first hook that fails: those before it made what it stands on.
pub(super) async fn all(
    session: &Session,
    (recipe, options): (&Recipe, &Options),
    journal: &mut Journal<'_>,
    interrupts: &mut Interrupts,
) -> anyhow::Result<()> {
    journal.fence().await?;
    if let ExistingTenant::Provisioned(_) = ExistingTenant::read(session, &options.id).await? {
        bail!("the tenant was created after all");
    }
    while let Some(action) = journal.progress.begun.last() {
        let hook = options.hook(recipe, action)?;
        let hook =
            hook.with_context(|| format!("the hook {action} is missing: name its directory with --hooks"))?;
        journal.save(hook.timeout_ms).await?;
        report_progress(&format!("{}: undoing", hook.action));
        hook.run("undo", &input(&hook, &options.id, &journal.progress.template), interrupts).await?;
        journal.progress.begun.pop();
    }
    journal.end().await
}

/// Leaves what is not undone to the next run, and says so.
pub(super) async fn left(journal: &mut Journal<'_>, failure: anyhow::Error, cause: &str) -> anyhow::Error {
    if failure.is::<RunSuperseded>() {
        return failure;
    }
    let _ = journal.leave().await;
    anyhow!(
        "{cause}not everything is undone: {}\nLeft: [{}]. The same command resumes; with --undo it rolls them back \
         (PROVISIONING_UNFINISHED)",
        why(&failure),
        journal.progress.begun.join(", ")
    )
}
