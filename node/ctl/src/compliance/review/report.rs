//! `ctl compliance review report`.

use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::Context as _;
use clap::Args;
use only1mcp_proto::admin as pb;
use only1mcp_reviews::remedy;
use serde_json::{Value, json};

use super::command::campaign_fields;
use crate::client::long_operation::showing_progress;
use crate::client::session::Session;
use crate::output::line;
use crate::parse::time_text;
use crate::partial_file::PartialFile;
use crate::record::RecordArgs;

#[derive(Args, Debug)]
pub(crate) struct ReportArgs {
    #[command(flatten)]
    campaign: RecordArgs,
    /// Also write the report with every grant to this .pdf, .html or .csv file.
    #[arg(long)]
    file: Option<PathBuf>,
}

pub(super) async fn run(session: &Session, args: ReportArgs) -> anyhow::Result<()> {
    let mut format = String::new();
    if let Some(path) = &args.file {
        let extension = path.extension().and_then(|extension| extension.to_str()).map(str::to_lowercase);
        format = extension
            .filter(|extension| ["pdf", "html", "csv"].contains(&extension.as_str()))
            .context("--file must end in .pdf, .html or .csv")?;
    }
    let request =
        pb::ReportCampaignRequest { tenant: args.campaign.tenant, campaign: args.campaign.id, format };
    let events = AtomicU64::new(0);
    let receive = Box::pin(session.campaign_report(request, |read| events.store(read, Ordering::Relaxed)));
    let activity = || format!("searching the audit trail: {} events read", events.load(Ordering::Relaxed));
    let (report, bytes) = showing_progress(activity, receive).await?;
    if let Some(path) = &args.file {
        let mut file = PartialFile::create(path)?;
        file.append(&bytes)?;
        file.finish()?;
        eprintln!("the report is in {}", path.display());
    }

    let mut fields = campaign_fields(&report.campaign.unwrap_or_default());
    let findings = [
        ("finding", json!(report.finding)),
        ("gaps", json!(report.gaps)),
        ("revoked_grants_used", json!(report.used_grants)),
        ("calls_after_revocation", json!(report.calls_after)),
        ("calls_withheld", json!(report.calls_withheld)),
        ("checked_to_index", json!(report.checked_to_index)),
    ];
    fields.extend(findings.map(|(name, value)| (name.to_owned(), value)));
    let revoked: Vec<Value> = report.revoked.iter().map(to_json).collect();
    if !session.printer.is_table() {
        fields.insert("revoked_grants".to_owned(), Value::Array(revoked));
        return session.printer.record(&Value::Object(fields));
    }
    session.printer.record(&Value::Object(fields))?;
    line("\nRevoked grants:")?;
    let columns = [
        ("PRINCIPAL", "principal"),
        ("ROLE", "role"),
        ("REVOKED", "revoked_at"),
        ("BY", "reviewer"),
        ("EVENT", "audit_index"),
        ("CALLS AFTERWARD", "calls_after"),
        ("HOLDS ROLE NOW", "holds_role_now"),
        ("FOLLOW-UP", "follow_up"),
    ];
    session.printer.list(&columns, revoked)
}

fn to_json(item: &pb::ReviewItem) -> Value {
    json!({
        "grant": item.grant,
        "principal": item.principal,
        "role": item.role,
        "outcome": item.outcome,
        "revoked_at": time_text(item.decided_at_ms),
        "reviewer": item.reviewer,
        "reason": item.reason,
        "audit_index": item.audit_index,
        "calls_after": item.calls_after,
        "holds_role_now": item.holds_role_now,
        "used_again": item.used_again,
        "follow_up": remedy(item),
    })
}
