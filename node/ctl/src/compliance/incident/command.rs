//! The arguments of `ctl compliance incident`, and its writes.

use std::path::PathBuf;

use anyhow::{Context as _, ensure};
use clap::{Args, Subcommand};
use only1mcp_client::incident::{scope_of, with_scope, write_request};
use only1mcp_domain::{limits, secret};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::Incident;
use only1mcp_tls::host::HostClock;
use serde_json::json;

use super::{evidence, report};
use crate::audit::progress::Progress;
use crate::client::session::Session;
use crate::client::write::{ConditionalArgs, WriteArgs};
use crate::conventions::time::TimeArgs;
use crate::parse::past_time;

const EXAMPLE: &str = "A key has leaked:
  only1mcp ctl key revoke KEY_ID --wait
  only1mcp ctl compliance incident open leaked-key --api-key KEY_ID --from 3d --ticket jira --evidence leaked-key
  only1mcp ctl compliance incident update leaked-key --notified-at 0s
  only1mcp ctl compliance incident close leaked-key --resolution 'Key revoked, customers informed'";

#[derive(Subcommand, Debug)]
#[command(after_help = EXAMPLE)]
pub(crate) enum Command {
    /// Reports what happened, starts the 72-hour deadline, and places a legal hold on the principals involved.
    #[command(visible_alias = "create")]
    Open(Box<OpenArgs>),
    /// Reports what happened, and changes nothing.
    Investigate {
        #[command(flatten)]
        scope: ScopeArgs,
        #[command(flatten)]
        output: ReportArgs,
    },
    /// Shows an incident with its current report.
    Show {
        /// The id of the incident.
        id: String,
        #[command(flatten)]
        output: ReportArgs,
    },
    /// Lists incidents with their deadlines. Closed ones are listed for 30 days.
    List {
        #[arg(long, default_value = "")]
        tenant: String,
    },
    /// Records the notification of the authority, or adds holds and tickets. `ctl compliance incident edit ID` changes
    /// the rest.
    Update {
        /// When you notified the supervisory authority: a time, or a duration before now. 0s is now.
        #[arg(long, value_name = "TIME", value_parser = past_time)]
        notified_at: Option<u64>,
        /// An additional principal to place under the legal hold. May be repeated.
        #[arg(long, value_name = "PRINCIPAL")]
        hold: Vec<String>,
        /// An additional sink to notify. May be repeated.
        #[arg(long, value_name = "SINK")]
        ticket: Vec<String>,
        #[command(flatten)]
        target: TargetArgs,
    },
    /// Closes an incident and its tickets, and lifts its legal holds. This cannot be undone.
    Close {
        /// The outcome, such as why no notification was needed. It stays in the audit trail.
        #[arg(long)]
        resolution: String,
        #[command(flatten)]
        target: TargetArgs,
    },
}

/// An event must match all that are given.
#[derive(Args, Debug)]
#[command(group = clap::ArgGroup::new("scope").required(true).multiple(true)
    .args(["api_key", "principal", "upstream", "from", "to", "period"]))]
pub(crate) struct ScopeArgs {
    /// The id of a key or login, or the whole key, of which only the id is sent.
    #[arg(long, value_name = "ID")]
    api_key: Option<String>,
    /// A person or service account, by id or email address.
    #[arg(long)]
    principal: Option<String>,
    /// The id of an upstream.
    #[arg(long)]
    upstream: Option<String>,
    #[command(flatten)]
    time: TimeArgs,
}

#[derive(Args, Debug)]
pub(crate) struct ReportArgs {
    #[arg(long, default_value = "")]
    tenant: String,
    /// Also write the report as PDF, HTML and JSON, with the proofs of its events, into this new directory.
    #[arg(long, value_name = "DIR")]
    evidence: Option<PathBuf>,
}

#[derive(Args, Debug)]
pub(crate) struct OpenArgs {
    /// A name for the incident, such as leaked-key-2026-12.
    id: String,
    #[command(flatten)]
    scope: ScopeArgs,
    /// One line about the incident; its id by default. It stays in the audit trail, so name no data subjects.
    #[arg(long)]
    title: Option<String>,
    /// When you became aware of it: a time (UTC) or a duration before now; now by default. The deadline is 72 hours later.
    #[arg(long, value_name = "TIME", value_parser = past_time)]
    aware_at: Option<u64>,
    /// A sink to notify. Jira, ServiceNow and PagerDuty get one ticket, which closes with the incident. May be repeated.
    #[arg(long, value_name = "SINK")]
    ticket: Vec<String>,
    #[command(flatten)]
    output: ReportArgs,
}

#[derive(Args, Debug)]
pub(crate) struct TargetArgs {
    /// The id of the incident.
    id: String,
    #[arg(long, default_value = "")]
    tenant: String,
    #[command(flatten)]
    write: ConditionalArgs,
}

impl ScopeArgs {
    async fn in_tenant(self, session: &Session, tenant: &str) -> anyhow::Result<pb::IncidentScope> {
        let time = self.time.resolve(session, tenant).await?;
        Ok(pb::IncidentScope {
            tenant: tenant.to_owned(),
            api_key: secret::without_secret(self.api_key.as_deref().unwrap_or_default()).to_owned(),
            principal: self.principal.unwrap_or_default(),
            upstream: self.upstream.unwrap_or_default(),
            since_ms: time.start_ms().unwrap_or_default(),
            until_ms: time.end_ms().unwrap_or_default(),
        })
    }
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Open(args) => Box::pin(open(session, *args)).await,
        Command::Investigate { scope, output } => {
            let scope = scope.in_tenant(session, &output.tenant).await?;
            let found = Box::pin(investigate(session, scope, &output)).await?;
            Box::pin(present(session, None, &found, &output)).await
        }
        Command::Show { id, output } => {
            let (incident, _) = session.get_incident(&output.tenant, &id).await?;
            let found = Box::pin(investigate(session, scope_of(&incident), &output)).await?;
            Box::pin(present(session, Some(&incident), &found, &output)).await
        }
        Command::List { tenant } => report::list(session, &session.list_incidents(&tenant).await?),
        Command::Update { target, notified_at, hold, ticket } => {
            let edit = |incident: &mut Incident| {
                ensure!(
                    incident.closed_at_ms == 0 || (hold.is_empty() && ticket.is_empty()),
                    "the incident is closed"
                );
                incident.notified_at_ms = notified_at.unwrap_or(incident.notified_at_ms);
                add_missing(&mut incident.legal_holds, hold);
                add_missing(&mut incident.sinks, ticket);
                Ok(())
            };
            Box::pin(change(session, target, "updated", edit)).await
        }
        Command::Close { target, resolution } => {
            let edit = |incident: &mut Incident| {
                ensure!(incident.closed_at_ms == 0, "the incident is already closed");
                incident.closed_at_ms = HostClock.now_ms().max(incident.aware_at_ms);
                incident.resolution = resolution;
                Ok(())
            };
            Box::pin(change(session, target, "closed, and its legal holds are lifted", edit)).await
        }
    }
}

fn add_missing(list: &mut Vec<String>, names: Vec<String>) {
    for name in names {
        if !list.contains(&name) {
            list.push(name);
        }
    }
}

async fn investigate(
    session: &Session,
    scope: pb::IncidentScope,
    output: &ReportArgs,
) -> anyhow::Result<pb::IncidentReport> {
    if let Some(directory) = &output.evidence {
        evidence::ensure_unused(directory)?;
    }
    let mut progress: Option<Progress> = None;
    let show = |index: u64, end: u64| {
        progress.get_or_insert_with(|| Progress::new("investigating", index, end)).show(index);
    };
    Ok(session.investigate(scope, show).await?)
}

async fn present(
    session: &Session,
    incident: Option<&Incident>,
    found: &pb::IncidentReport,
    output: &ReportArgs,
) -> anyhow::Result<()> {
    report::print(session, incident, found).await?;
    let Some(directory) = &output.evidence else { return Ok(()) };
    let written = Box::pin(evidence::write(session, incident, found, directory)).await;
    written.context("the evidence is incomplete: use `show` or `investigate` with a new --evidence directory")
}

async fn open(session: &Session, args: OpenArgs) -> anyhow::Result<()> {
    let OpenArgs { id, scope, title, aware_at, ticket, output } = args;
    let scope = scope.in_tenant(session, &output.tenant).await?;
    let found = Box::pin(investigate(session, scope, &output)).await?;
    let scope = found.scope.clone().context("the node's answer is incomplete")?;
    let incident = Incident {
        title: title.unwrap_or_else(|| id.clone()),
        legal_holds: found.principals_to_hold.clone(),
        sinks: ticket,
        ..with_scope(&id, scope, aware_at.unwrap_or(found.as_of_ms))
    };
    let request = write_request(incident.clone(), WriteArgs::default().options().unwrap_or_default());
    let applied = session.send(request).await?;
    ensure!(
        applied.result.is_some(),
        "the incident {id} already exists: see it with `show`, or choose another id"
    );
    crate::output::warn(&applied.warnings);
    if incident.legal_holds.len() > limits::RETENTION_HOLDS_MAX {
        eprintln!(
            "warning: with this many legal holds, retention drops nothing of the tenant until the incident is closed"
        );
    }
    Box::pin(present(session, Some(&incident), &found, &output)).await
}

async fn change(
    session: &Session,
    target: TargetArgs,
    done: &str,
    edit: impl FnOnce(&mut Incident) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let TargetArgs { id, tenant, write } = target;
    let (mut incident, revision) = session.get_incident(&tenant, &id).await?;
    edit(&mut incident)?;
    let request = write_request(incident, write.options_or(revision).unwrap_or_default());
    let result = session.send(request).await?.result;
    if result.is_none() {
        return session.printer.done(&format!("incident {id} is unchanged"), &json!({"incident": id}));
    }
    session.report_write(&format!("incident {id} is {done}"), result, json!({"incident": id}))
}
