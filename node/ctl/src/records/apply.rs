//! `ctl apply` and `ctl diff`: a node compares the files with the stored records, shows the difference, and makes all
//! changes as one.

use std::collections::BTreeSet;
use std::io::{IsTerminal as _, Write as _};
use std::path::PathBuf;

use anyhow::{bail, ensure};
use clap::Args;
use only1mcp_files::Document;
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};
use tonic::Status;
use tonic_types::StatusExt as _;

use super::differences::{summary, text, to_json};
use super::files::{FilesArgs, other_tenants, tenant_named};
use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::error::code;
use crate::output::line;
use crate::policy::require_tests;

/// Attempts if others change the same records meanwhile.
const ATTEMPTS: usize = 5;

const APPLY_EXAMPLES: &str = "Examples:
  only1mcp ctl apply -f records.yaml            one file
  only1mcp ctl apply -f company/ --prune        a directory whose files say `source: company`
  only1mcp ctl apply -f company/ --require-tests
  only1mcp ctl export | only1mcp ctl apply -f - --dry-run

A file:
  roles:
    - id: reader
      permissions: [ServerView, ToolExecute(files__read*)]
  grants:
    - {principal: ada, role: reader}";

#[derive(Args, Debug)]
#[command(after_help = APPLY_EXAMPLES)]
pub(crate) struct ApplyArgs {
    #[command(flatten)]
    files: FilesArgs,
    /// Only show what would change.
    #[arg(long)]
    dry_run: bool,
    /// Do not ask for confirmation. The prompt appears only on a terminal.
    #[arg(long, short)]
    yes: bool,
    /// Confirm that the files may shorten the retention of audit events. --yes does not confirm that.
    #[arg(long)]
    allow_shorter_retention: bool,
    /// Confirm prices that are far from any known one. --yes does not confirm that.
    #[arg(long)]
    allow_unusual_price: bool,
    /// Confirm that the files may change past versions of prices, discounts and exchange rates. --yes does not confirm that.
    #[arg(long)]
    allow_backdating: bool,
    /// Split changes that exceed one log entry into batches. If one fails, earlier batches remain applied, and running
    /// the command again resumes there.
    #[arg(long)]
    in_parts: bool,
    /// Run the cases under `tests:` against the resulting policy. Nothing is changed if one fails, or if there are
    /// none. `ctl policy test --help` shows their format.
    #[arg(long)]
    require_tests: bool,
    /// A file or directory with additional test cases. May be repeated.
    #[arg(long, value_name = "PATH", requires = "require_tests")]
    tests: Vec<PathBuf>,
    #[command(flatten)]
    write: WriteArgs,
}

#[derive(Args, Debug)]
pub(crate) struct DiffArgs {
    #[command(flatten)]
    files: FilesArgs,
    /// Fail if anything differs.
    #[arg(long)]
    exit_code: bool,
}

pub(super) async fn diff(session: &Session, args: DiffArgs) -> anyhow::Result<()> {
    let (document, request) = args.files.load()?;
    let planned = rehearse(session, &document, &request).await?;
    show(session, &document, &planned)?;
    if args.exit_code && !planned.differences.is_empty() {
        bail!("{} records differ", planned.differences.len());
    }
    Ok(())
}

pub(super) async fn apply(session: &Session, args: ApplyArgs) -> anyhow::Result<()> {
    let (mut document, mut request) = args.files.load()?;
    args.files.add_cases(&mut document, &args.tests)?;
    if let Some(others) = other_tenants(&document, args.files.tenant()) {
        eprintln!("note: the tenant in the files ({others}) takes precedence over {}", args.files.tenant());
    }
    request.in_parts = args.in_parts;
    let mut planned = rehearse(session, &document, &request).await?;
    planned.warnings.extend(pruned_elsewhere(&document, &planned, args.files.tenant()));
    let test = async || {
        if args.require_tests {
            require_tests(session, &document, args.files.tenant(), &request).await?;
        }
        anyhow::Ok(())
    };
    test().await?;
    if args.dry_run || planned.differences.is_empty() {
        return show(session, &document, &planned);
    }
    let ApplyArgs { allow_shorter_retention, allow_unusual_price, allow_backdating, .. } = args;
    let mut confirmed = pb::ApplyRequest {
        allow_shorter_retention,
        allow_unusual_price,
        allow_backdating,
        ..request.clone()
    };
    warn(&planned);
    if session.printer.is_table() {
        line(text(&planned.differences).trim_end())?;
        let asks = !args.yes && std::io::stdin().is_terminal() && std::io::stdout().is_terminal();
        if asks {
            confirm(&planned)?;
            allow(&planned, &mut confirmed);
            // The question may have stood for long.
            test().await?;
        }
    }
    let made = make(session, &document, confirmed, args.write, test).await?;
    report(session, &document, &planned, made)
}

/// An operator's source spans tenants, so one tenant's files can prune another's records.
fn pruned_elsewhere(document: &Document, planned: &pb::ApplyResponse, tenant: &str) -> Option<String> {
    let pruned =
        planned.differences.iter().filter(|one| one.position.is_none()).filter_map(|one| one.name.as_ref());
    let is_named = |other: &str| {
        document.records.iter().any(|record| tenant_named(record).is_some_and(|named| named == other))
    };
    let others: BTreeSet<&str> = pruned.map(|name| name.tenant.as_str()).collect();
    let other =
        others.into_iter().find(|other| !tenant.is_empty() && *other != tenant && !is_named(other))?;
    Some(format!(
        "--prune deletes records in the tenant {other}, which has the same source. If that is not meant, give each tenant's files their own source"
    ))
}

/// Asks a node what would change.
pub(super) async fn rehearse(
    session: &Session,
    document: &Document,
    request: &pb::ApplyRequest,
) -> anyhow::Result<pb::ApplyResponse> {
    let request = pb::ApplyRequest { dry_run: true, ..request.clone() };
    let mut planned = session.call(request).await.map_err(|status| with_place(document, status))?;
    planned.warnings.extend(document.remarks.iter().cloned());
    Ok(planned)
}

/// Makes the changes, in several parts if the request allows that. Others may change the same records meanwhile: then
/// they are compared again, after `test` has agreed.
pub(super) async fn make(
    session: &Session,
    document: &Document,
    mut request: pb::ApplyRequest,
    write: WriteArgs,
    test: impl AsyncFn() -> anyhow::Result<()>,
) -> anyhow::Result<pb::ApplyResponse> {
    request.options = write.options();
    let (mut attempts, mut all) = (1, pb::ApplyResponse::default());
    loop {
        match session.send(request.clone()).await {
            Ok(part) => {
                warn(&part);
                let left = part.left;
                add_part(&mut all, part);
                if left == 0 {
                    return Ok(all);
                }
                eprintln!("{} changes applied, {left} remaining", all.differences.len());
                attempts = 1;
            }
            Err(status) if code(&status) == "REVISION_MISMATCH" && attempts < ATTEMPTS => {
                attempts += 1;
                test().await?;
            }
            Err(status) => return Err(with_place(document, status).into()),
        }
        request.options = write.with_new_command_id().options();
    }
}

/// Adds the answer of one part to those before it. What they made is as described by now, but was not so before.
fn add_part(all: &mut pb::ApplyResponse, part: pb::ApplyResponse) {
    let is_made = |one: &&pb::RecordDifference| one.action() != pb::record_difference::Action::Delete;
    let made = all.differences.iter().filter(is_made).count();
    all.unchanged = part.unchanged.saturating_sub(made.try_into().unwrap_or_default());
    all.differences.extend(part.differences);
    all.result = part.result.or(all.result.take());
}

/// Asks whether to make the planned changes. Errors: the answer is not yes.
pub(super) fn confirm(planned: &pb::ApplyResponse) -> anyhow::Result<()> {
    if planned.shortens_retention {
        eprintln!("This shortens retention: the next daily run permanently drops the older audit events.");
    }
    eprint!("{}. Continue? [y/N] ", summary(planned, false));
    std::io::stderr().flush()?;
    let mut answer = String::new();
    std::io::stdin().read_line(&mut answer)?;
    ensure!(matches!(answer.trim().to_lowercase().as_str(), "y" | "yes"), "nothing was changed");
    Ok(())
}

/// Lets `request` make the changes that the user has confirmed.
pub(super) fn allow(planned: &pb::ApplyResponse, request: &mut pb::ApplyRequest) {
    request.allow_shorter_retention |= planned.shortens_retention;
    request.allow_unusual_price |= planned.has_unusual_price;
    request.allow_backdating |= planned.backdates_price;
}

/// Puts the place of the record in front of an error about it.
pub(crate) fn with_place(document: &Document, status: Status) -> Status {
    let details = status.get_error_details();
    let position = details.error_info().and_then(|info| info.metadata.get("position")?.parse::<usize>().ok());
    let Some(wanted) = position.and_then(|position| document.records.get(position)) else { return status };
    let message = format!("{}:{}: {}", wanted.file, wanted.at, status.message());
    Status::with_error_details(status.code(), message, details)
}

pub(super) fn warn(response: &pb::ApplyResponse) {
    crate::output::warn(&response.warnings);
}

fn record(document: &Document, response: &pb::ApplyResponse) -> Value {
    json!({
        "changes": to_json(document, &response.differences),
        "unchanged": response.unchanged,
        "left": response.left,
        "warnings": response.warnings,
    })
}

/// Shows what would change.
pub(super) fn show(
    session: &Session,
    document: &Document,
    planned: &pb::ApplyResponse,
) -> anyhow::Result<()> {
    warn(planned);
    let text = format!("{}{}", text(&planned.differences), summary(planned, false));
    session.printer.done(&text, &record(document, planned))
}

/// Reports the changes, and the secrets that were generated for them.
pub(super) fn report(
    session: &Session,
    document: &Document,
    planned: &pb::ApplyResponse,
    made: pb::ApplyResponse,
) -> anyhow::Result<()> {
    let secrets = made.differences.iter().filter(|one| !one.new_secret.is_empty()).map(|one| {
        let name = one.name.clone().unwrap_or_default();
        json!({"kind": name.kind, "tenant": name.tenant, "id": name.name, "secret": one.new_secret})
    });
    let secrets: Vec<Value> = secrets.collect();
    // The answer to a repeated request holds no differences; those that were shown before are the same.
    let was_repeated = made.differences.is_empty();
    let done = if was_repeated {
        pb::ApplyResponse { left: 0, ..planned.clone() }
    } else {
        pb::ApplyResponse { warnings: planned.warnings.clone(), ..made.clone() }
    };
    let mut sentence = summary(&done, true);
    for secret in &secrets {
        let text = |name: &str| secret.get(name).and_then(Value::as_str).unwrap_or_default().to_owned();
        eprintln!("the secret of {} {} is shown only now:", text("kind"), text("id"));
        sentence = format!("{sentence}\n{}", text("secret"));
    }
    let mut more = record(document, &done);
    if let Some(more) = more.as_object_mut() {
        more.insert("secrets".to_owned(), Value::Array(secrets));
    }
    match made.result {
        Some(result) => session.report_write(&sentence, Some(result), more),
        // Another client made the same changes concurrently.
        None => session.printer.done(&sentence, &more),
    }
}

#[cfg(test)]
mod tests {
    use pb::record_difference::Action;

    use super::*;

    #[test]
    fn parts_count_each_record_once() {
        let part = |actions: &[Action], unchanged| pb::ApplyResponse {
            differences: actions
                .iter()
                .map(|action| pb::RecordDifference { action: (*action).into(), ..Default::default() })
                .collect(),
            unchanged,
            ..Default::default()
        };
        let mut all = pb::ApplyResponse::default();
        // Five records are described, one is as before, and one more is deleted.
        add_part(&mut all, part(&[Action::Create, Action::Create, Action::Delete], 1));
        add_part(&mut all, part(&[Action::Change, Action::Create], 3));
        assert_eq!((all.differences.len(), all.unchanged), (5, 1));
    }
}
