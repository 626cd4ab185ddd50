//! `ctl compliance status`.

use clap::Args;
use only1mcp_domain::model::CheckStatus;
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};

use super::evidence;
use crate::client::session::Session;
use crate::output::{line, printable};
use crate::parse::time_text;

#[derive(Args, Debug)]
pub(crate) struct StatusArgs {
    /// soc2, iso27001, hipaa, gdpr, iso42001, eu-ai-act, or a framework of the tenant. By default, all of the tenant's.
    #[arg(long, default_value = "")]
    framework: String,
    /// Exits with an error if a check is not met or unknown.
    #[arg(long)]
    exit_code: bool,
    #[arg(long, default_value = "")]
    tenant: String,
}

pub(super) async fn fetch(
    session: &Session,
    tenant: &str,
    framework: &str,
) -> anyhow::Result<pb::GetControlStatusResponse> {
    let request = pb::GetControlStatusRequest {
        consistency: session.consistency(),
        tenant: tenant.to_owned(),
        framework: framework.to_owned(),
    };
    Ok(session.send(request).await?)
}

pub(super) async fn run(session: &Session, args: StatusArgs) -> anyhow::Result<()> {
    let status = fetch(session, &args.tenant, &args.framework).await?;
    if session.printer.is_table() {
        print_tables(session, &status)?;
    } else if session.printer.is_csv() {
        let columns = ["framework", "id", "also_known_as", "title", "status", "checks", "evidence"]
            .map(|name| (name, name));
        session.printer.list(&columns, status.controls.iter().map(control_json).collect())?;
    } else {
        session.printer.record(&json!({
            "notice": status.notice,
            "monitored": status.monitored,
            "checks": status.checks.iter().map(check_json).collect::<Vec<_>>(),
            "controls": status.controls.iter().map(control_json).collect::<Vec<_>>(),
            "evidence": status.evidence.iter().map(evidence::to_json).collect::<Vec<_>>(),
        }))?;
    }
    let failing: Vec<&str> =
        status.checks.iter().filter(|check| is_failing(check)).map(|check| check.id.as_str()).collect();
    anyhow::ensure!(!args.exit_code || failing.is_empty(), "not met or unknown: {}", failing.join(", "));
    Ok(())
}

pub(super) fn is_failing(check: &pb::ControlCheck) -> bool {
    !matches!(CheckStatus::parse(&check.status), Some(CheckStatus::Met | CheckStatus::Outside))
}

fn status_text(status: &str) -> &str {
    match CheckStatus::parse(status) {
        Some(CheckStatus::NotMet) => "NOT MET",
        Some(CheckStatus::Outside) => "outside the gateway",
        Some(CheckStatus::Met | CheckStatus::Unknown) | None => status,
    }
}

fn check_json(check: &pb::ControlCheck) -> Value {
    json!({
        "id": check.id,
        "title": check.title,
        "status": check.status,
        "since": (check.since_ms > 0).then(|| time_text(check.since_ms)),
        "finding": check.finding,
        "remedy": check.remedy,
    })
}

fn control_json(control: &pb::ControlStatus) -> Value {
    json!({
        "framework": control.framework,
        "id": control.id,
        "also_known_as": control.also_known_as,
        "title": control.title,
        "status": control.status,
        "checks": control.checks,
        "evidence": control.evidence,
    })
}

/// The remedies come last, where the reader of a long output sees them.
fn print_tables(session: &Session, status: &pb::GetControlStatusResponse) -> anyhow::Result<()> {
    let failing: Vec<&pb::ControlCheck> = status.checks.iter().filter(|check| is_failing(check)).collect();
    if !status.controls.is_empty() {
        let row = |control: &pb::ControlStatus| {
            let ids = failing.iter().map(|check| &check.id).filter(|id| control.checks.contains(id));
            json!({
                "framework": control.framework,
                "id": control.id,
                "alias": control.also_known_as,
                "title": control.title,
                "status": status_text(&control.status),
                "failing": ids.collect::<Vec<_>>(),
            })
        };
        let columns = [
            ("FRAMEWORK", "framework"),
            ("CONTROL", "id"),
            ("YOUR NUMBER", "alias"),
            ("TITLE", "title"),
            ("STATUS", "status"),
            ("FAILING CHECKS", "failing"),
        ];
        session.printer.list(&columns, status.controls.iter().map(row).collect())?;
        line(&format!("\n{}\n\n", status.notice))?;
    }
    let row = |check: &pb::ControlCheck| {
        check_json(&pb::ControlCheck { status: status_text(&check.status).to_owned(), ..check.clone() })
    };
    let columns = [("CHECK", "id"), ("STATUS", "status"), ("SINCE", "since"), ("FINDING", "finding")];
    session.printer.list(&columns, status.checks.iter().map(row).collect())?;
    let remedies = failing.iter().filter(|check| !check.remedy.is_empty());
    let remedies: Vec<String> = remedies.map(|check| format!("  {}: {}", check.id, check.remedy)).collect();
    if !remedies.is_empty() {
        line(&printable(&format!("\nRemedies:\n{}", remedies.join("\n"))))?;
    }
    if !status.monitored {
        eprintln!(
            "\nnote: changes of status are not recorded, because the tenant has no framework. To record them, apply a \
             file such as `frameworks: [{{id: soc2}}]`."
        );
    }
    Ok(())
}
