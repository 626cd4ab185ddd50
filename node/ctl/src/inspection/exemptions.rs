//! `ctl inspection exemption`.

use std::path::{Path, PathBuf};

use anyhow::ensure;
use clap::{ArgGroup, Args, Subcommand};
use only1mcp_client::inspection::{EXEMPTION_KIND, exemption_of, exemption_request, scope_of};
use only1mcp_proto::model as m;
use only1mcp_tls::host::HostClock;
use serde_json::json;

use super::command::PLACES;
use super::trial::standard_input;
use crate::client::session::Session;
use crate::client::write::ConditionalArgs;
use crate::conventions::verbs::create_only;
use crate::parse::{future_time, time_text};
use crate::record::TenantArgs;

pub(super) const EXAMPLE: &str = "Examples: exempt one value, and one row of `ctl inspection findings`.
  only1mcp ctl inspection exemption create test-card --rule cards --value-file card.txt --reason 'Test card'
  only1mcp ctl inspection exemption create orders --rule cards --tool shop__find --place arguments --kind payment_card --pointer /order --reason 'Order numbers' --expires 90d";

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Exempts one value or one finding from a rule. Never overwrites an existing exemption.
    #[command(mut_arg("if_revision", create_only), after_help = EXAMPLE)]
    Create(Box<SetArgs>),
    /// Creates or replaces an exemption.
    Set(Box<SetArgs>),
    /// Lists the tenant's exemptions, and what each lets through.
    List(TenantArgs),
}

#[derive(Args, Debug)]
#[command(group(ArgGroup::new("subject").required(true).args(["value_file", "pointer"])))]
pub(crate) struct SetArgs {
    /// The id of the exemption.
    id: String,
    /// The inspection rule.
    #[arg(long, value_name = "ID")]
    rule: String,
    /// Exempt the value in this file; - for standard input. Only a salted digest is stored.
    #[arg(long, value_name = "FILE")]
    value_file: Option<PathBuf>,
    /// Exempt a finding: every match of --kind at this pointer, in --place of --tool.
    #[arg(long, requires_all = ["tool", "place", "kind"])]
    pointer: Option<String>,
    /// The tool. For a value it may be a pattern, and is any tool by default.
    #[arg(long)]
    tool: Option<String>,
    /// The part of the call. Optional for a value.
    #[arg(long, value_parser = PLACES)]
    place: Option<String>,
    /// The kind of finding, such as payment_card. Optional for a value.
    #[arg(long)]
    kind: Option<String>,
    /// Why the content is harmless. It goes into the audit trail.
    #[arg(long)]
    reason: String,
    /// When it expires: a time, such as 2026-12-31, or a duration from now, such as 30d.
    #[arg(long, value_parser = future_time)]
    expires: Option<u64>,
    #[arg(long, default_value = "")]
    tenant: String,
    #[command(flatten)]
    write: ConditionalArgs,
}

pub(super) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Create(args) | Command::Set(args) => Box::pin(set(session, *args)).await,
        Command::List(TenantArgs { tenant }) => Box::pin(list(session, &tenant)).await,
    }
}

fn read_value(path: &Path) -> anyhow::Result<String> {
    let value =
        if path == Path::new("-") { standard_input()? } else { only1mcp_text::read(path)?.to_string() };
    ensure!(!value.trim().is_empty(), "--value-file is empty: put the value to exempt into it");
    Ok(value)
}

async fn set(session: &Session, args: SetArgs) -> anyhow::Result<()> {
    let exemption = m::InspectionExemption {
        tenant: args.tenant,
        id: args.id.clone(),
        rule: args.rule,
        tools: args.tool.unwrap_or_else(|| "*".to_owned()),
        place: args.place,
        kind: args.kind.unwrap_or_default(),
        pointer: args.pointer.unwrap_or_default(),
        value: args.value_file.as_deref().map(read_value).transpose()?.unwrap_or_default(),
        value_digest: None,
        reason: args.reason,
        expires_at_ms: args.expires,
    };
    let (id, scope) = (args.id, scope_of(&exemption));
    let request = exemption_request(exemption, args.write.options());
    let fields = json!({EXEMPTION_KIND: id, "scope": scope});
    match session.send(request).await?.result {
        None => session.printer.done(&format!("exemption {id} is unchanged"), &fields),
        result => session.report_write(&format!("exemption {id} is set for {scope}"), result, fields),
    }
}

pub(super) async fn fetch(session: &Session, tenant: &str) -> anyhow::Result<Vec<m::InspectionExemption>> {
    let records = crate::records::list(session, EXEMPTION_KIND, tenant).await?;
    Ok(records.into_iter().filter_map(|known| exemption_of(known.record?)).collect())
}

async fn list(session: &Session, tenant: &str) -> anyhow::Result<()> {
    let now_ms = HostClock.now_ms();
    let row = |one: &m::InspectionExemption| {
        json!({
            "id": one.id,
            "rule": one.rule,
            "exempts": if one.value.is_empty() { "finding" } else { "value" },
            "tools": one.tools,
            "place": one.place,
            "kind": one.kind,
            "pointer": one.pointer,
            "scope": scope_of(one),
            "reason": one.reason,
            "expires_at": one.expires_at_ms.map(time_text),
            "status": if one.expires_at_ms.is_some_and(|end| end <= now_ms) { "expired" } else { "active" },
        })
    };
    let columns = [
        ("ID", "id"),
        ("RULE", "rule"),
        ("LETS THROUGH", "scope"),
        ("STATUS", "status"),
        ("EXPIRES", "expires_at"),
        ("REASON", "reason"),
    ];
    session.printer.list(&columns, fetch(session, tenant).await?.iter().map(row).collect())
}
