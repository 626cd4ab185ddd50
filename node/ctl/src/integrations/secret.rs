//! `ctl secret`: references to secrets in Vault and AWS Secrets Manager.

use clap::Subcommand;
use only1mcp_domain::secret_reference::is_reference;
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};

use crate::client::session::Session;
use crate::output::line;
use crate::record::TenantArgs;

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Lists a tenant's secret references, with their state and version on the answering node. Values are never shown.
    ///
    /// Wherever a record takes a secret, write `${vault:MOUNT/PATH#KEY}`, `${aws:NAME}` or `${aws:NAME#KEY}` instead,
    /// in single quotes in a shell. A value is in use only in the states `current` and `stale`.
    List(TenantArgs),
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    let Command::List(TenantArgs { tenant }) = command;
    let status = session.call_once(pb::GetSecretStatusRequest { tenant }).await?;
    let unknown = status.unreadable_upstreams.into_iter().map(|name| pb::SecretStatus {
        kind: "upstream".to_owned(),
        name,
        state: "unknown".to_owned(),
        problem: "ask a node in the tenant's region".to_owned(),
        ..Default::default()
    });
    let rows = status.references.into_iter().chain(unknown).map(|one| to_json(&one, status.node)).collect();
    let columns = [
        ("KIND", "kind"),
        ("ID", "id"),
        ("FIELD", "field"),
        ("REFERENCE", "reference"),
        ("STATE", "state"),
        ("VERSION", "version"),
        ("PROBLEM", "problem"),
    ];
    session.printer.list(&columns, rows)?;
    match status.prefixes.join(", ").as_str() {
        _ if !session.printer.is_table() => Ok(()),
        "" => line("No secret manager is configured for this tenant: see `secrets` in node.yaml."),
        prefixes => line(&format!("Allowed prefixes: {prefixes}")),
    }
}

fn to_json(status: &pb::SecretStatus, node: u64) -> Value {
    json!({
        "kind": status.kind,
        "id": status.name,
        "field": status.field,
        "reference": status.reference,
        "state": status.state,
        "version": Some(&status.version).filter(|version| !version.is_empty()),
        "age_ms": status.age_ms,
        "problem": status.problem,
        "node": node,
    })
}

/// Parses a flag that takes no literal secret, because other users can see a process's arguments.
pub(crate) fn reference(text: &str) -> Result<String, &'static str> {
    is_reference(text)
        .then(|| text.to_owned())
        .ok_or("expected '${vault:MOUNT/PATH#KEY}' or '${aws:NAME}', in single quotes")
}
