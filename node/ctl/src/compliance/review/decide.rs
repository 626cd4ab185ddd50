//! `ctl compliance review pending`, `keep` and `revoke`.

use anyhow::ensure;
use clap::Args;
use only1mcp_domain::limits::REVIEW_DECISIONS_MAX;
use only1mcp_proto::admin as pb;
use only1mcp_reviews::remedy;
use pb::decide_grants_request::Verdict;
use serde_json::{Value, json};
use tonic::Status;

use crate::access::grant::with_usage;
use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::output::printable;
use crate::parse::time_text;

#[derive(Args, Debug)]
pub(crate) struct Selection {
    /// The campaign's id, as `ctl compliance review list` shows it.
    campaign: String,
    #[arg(long, default_value = "")]
    tenant: String,
    /// Only the grants of this role.
    #[arg(long, default_value = "")]
    role: String,
    /// Only the grants that are known to be unused for this many days.
    #[arg(long, value_name = "DAYS", value_parser = clap::value_parser!(u32).range(1..))]
    unused_days: Option<u32>,
}

#[derive(Args, Debug)]
pub(crate) struct PendingArgs {
    #[command(flatten)]
    selection: Selection,
    /// Only the grants that you may decide on. Reviewers without AuditView or RoleAssign see no others.
    #[arg(long)]
    mine: bool,
}

#[derive(Args, Debug)]
pub(crate) struct DecideArgs {
    #[command(flatten)]
    selection: Selection,
    /// The ids of the grants.
    #[arg(value_name = "GRANT", required_unless_present = "all", conflicts_with_all = ["role", "unused_days"])]
    grants: Vec<String>,
    /// Every pending grant that you may decide on and that the filters match. To revoke, give a filter.
    #[arg(long, conflicts_with = "grants")]
    all: bool,
    /// A comment for the audit trail.
    #[arg(long, default_value = "")]
    reason: String,
    #[command(flatten)]
    write: WriteArgs,
}

async fn pending(
    session: &Session,
    selection: &Selection,
    only_mine: bool,
) -> Result<Vec<pb::ReviewItem>, Status> {
    let request = pb::ListReviewItemsRequest {
        tenant: selection.tenant.clone(),
        campaign: selection.campaign.clone(),
        only_mine,
        role: selection.role.clone(),
        unused_days: selection.unused_days.unwrap_or_default(),
        ..Default::default()
    };
    session.list_all(request).await
}

fn to_json(item: &pb::ReviewItem) -> Value {
    let fields = json!({
        "grant": item.grant,
        "principal": item.principal,
        "name": item.principal_name,
        "kind": item.principal_kind,
        "team": item.team,
        "role": item.role,
        "granted_by": item.granted_by,
        "granted_at": time_text(item.granted_at_ms),
        "managed_by": item.managed_by,
        "may_decide": item.may_decide,
        "has_reviewer": item.has_reviewer,
        "role_in_rules": item.role_in_rules,
    });
    with_usage(fields, item.usage.as_ref())
}

pub(super) async fn list_pending(session: &Session, args: PendingArgs) -> anyhow::Result<()> {
    let items = pending(session, &args.selection, args.mine).await?;
    let columns = [
        ("GRANT", "grant"),
        ("PRINCIPAL", "principal"),
        ("NAME", "name"),
        ("ROLE", "role"),
        ("GRANTED BY", "granted_by"),
        ("GRANTED", "granted_at"),
        ("LAST USE", "last_use"),
        ("NEVER USED", "unused_permissions"),
    ];
    if let Some(item) = items.iter().find(|item| !item.has_reviewer) {
        eprintln!(
            "warning: nobody may review the grants of {}: add another reviewer",
            printable(&item.principal)
        );
    }
    session.printer.list(&columns, items.iter().map(to_json).collect())
}

/// A long list takes several writes. Each takes effect by itself.
pub(super) async fn decide(session: &Session, args: DecideArgs, verdict: Verdict) -> anyhow::Result<()> {
    let DecideArgs { selection, mut grants, all, reason, mut write } = args;
    if all {
        ensure!(
            verdict == Verdict::Keep || !selection.role.is_empty() || selection.unused_days.is_some(),
            "--all would revoke every grant that you review: add --role or --unused-days, or name the grants"
        );
        grants = pending(session, &selection, true).await?.into_iter().map(|item| item.grant).collect();
        ensure!(
            !grants.is_empty(),
            "no matching grant is waiting for your decision: see `ctl compliance review list`"
        );
    }
    let verb = if verdict == Verdict::Revoke { "revoked" } else { "kept" };
    let (mut result, mut decided) = (None, 0);
    for part in grants.chunks(REVIEW_DECISIONS_MAX) {
        let request = pb::DecideGrantsRequest {
            options: write.options(),
            tenant: selection.tenant.clone(),
            campaign: selection.campaign.clone(),
            verdict: verdict.into(),
            grants: part.to_vec(),
            reason: reason.clone(),
        };
        let answer = session.send(request).await?;
        for item in &answer.managed {
            eprintln!(
                "warning: {}",
                printable(&format!("{} of {}: {}", item.role, item.principal, remedy(item)))
            );
        }
        result = answer.result;
        decided += part.len();
        if decided < grants.len() {
            eprintln!("{decided} of {} grants {verb}", grants.len());
        }
        write = write.with_new_command_id();
    }
    session.report_write(
        &format!("grants {verb}: {decided}"),
        result,
        json!({"outcome": verb, "grants": grants}),
    )
}
