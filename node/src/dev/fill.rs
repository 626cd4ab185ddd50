//! The child process of `dev --sample-data`. It plays the sample company's history on an accelerated node, and prints
//! the operator's key once everything is stored.

use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Context as _, Result, bail, ensure};
use futures_util::future::join_all;
use only1mcp_cluster::{CallFacts, CallerInfo, Identity, ReportedUsage};
use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::command::{Command, Via};
use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::ids::{AuditIndex, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{ApprovalStep, PeriodKind};
use only1mcp_domain::time::{DAY_MS, TimestampMs, Zones as _};
use only1mcp_domain::tokens::DeliveredKind;
use only1mcp_enforcer::{Service, SystemZones};
use only1mcp_sample::{DAYS, EarlyRefusal, History, SampleApproval, SampleCall, Step};

use super::fill_controls;
use crate::accelerated::{Account, Call, Clock, Environment, Network, Node};
use crate::config::NodeConfig;
use crate::host::HostClock;
use crate::{print, serve};

const CALLS_PER_LIST: usize = 25;
const PROGRESS_EVERY_DAYS: u64 = 10;
/// The corrected record is chosen among the first records of this period before the correction.
const CORRECTED_WITHIN_MS: u64 = 4 * DAY_MS;
const CORRECTION_CANDIDATES: usize = 100;

#[derive(Debug, clap::Args)]
pub struct FillArgs {
    /// The configuration of the first node.
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// A new directory that replaces the configuration's `data_dir`.
    #[arg(long, value_name = "DIR")]
    data_dir: PathBuf,
    /// The address of all sample upstreams.
    #[arg(long, value_name = "URL")]
    upstream_url: String,
}

pub async fn run(args: FillArgs) -> Result<ExitCode> {
    tokio::select! {
        key = Box::pin(fill(args)) => {
            println!("{}", key?);
            Ok(ExitCode::SUCCESS)
        }
        () = serve::signals::ended_or_stdin_closed() => Ok(ExitCode::FAILURE),
    }
}

/// Returns the operator's key.
async fn fill(args: FillArgs) -> Result<String> {
    let mut config = NodeConfig::activate(&args.config)?;
    ensure!(!args.data_dir.exists(), "{} already exists", args.data_dir.display());
    config.data_dir = args.data_dir;
    let now = TimestampMs(HostClock.now_ms());
    let month = SystemZones.period("UTC", PeriodKind::Month, now).context("the clock is out of range")?;
    let History { tenant, start, setup, steps } = History::until(now, month, &args.upstream_url)?;

    let environment = Environment {
        clock: Clock::at(start),
        network: Network::default(),
        segment_events: limits::SEGMENT_EVENTS,
        archive: None,
    };
    let (node, key) = Box::pin(Node::form(config, environment)).await?;
    let (service, operator) = (node.serve().await?, Account::operator(&key)?);
    Box::pin(node.confirm_clock(&operator, now)).await?;
    for commands in setup {
        for outcome in node.send_all(commands.into_iter().map(|command| (operator.clone(), command))).await? {
            outcome.context("a record of the sample company was rejected")?;
        }
    }
    let (mut calls, mut reported_day, mut checked_day) = (0, 0, None);
    for step in &steps {
        node.advance_to(&service, step.at).await?;
        if step.has_correction {
            Box::pin(correct(&node, &operator, &tenant, step.at)).await?;
        }
        for approval in &step.approvals {
            Box::pin(take_approval_step(&node, &operator, approval)).await?;
        }
        make_calls(&node, &service, &tenant, step).await?;
        calls += step.calls.len();
        let day = step.at.since_ms(start) / DAY_MS;
        if checked_day.replace(day) != Some(day) {
            Box::pin(fill_controls::check_day(&node, &operator, &tenant, start, day)).await?;
        }
        if day >= only1mcp_sample::review::DAY && node.handle.state().plain.access_reviews.is_empty() {
            Box::pin(review_access(&node, &operator, &tenant)).await?;
        }
        if day >= reported_day + PROGRESS_EVERY_DAYS {
            reported_day = day;
            print::progress(format!("  day {day} of {DAYS}: {calls} calls"));
        }
    }
    node.finish(service).await?;
    Ok(key)
}

/// Errors: a call was refused that the caller's roles allow.
async fn make_calls(node: &Node, service: &Service, tenant: &TenantId, step: &Step) -> Result<()> {
    let enforcer = service.enforcer();
    let mut remaining = Vec::new();
    for sample in &step.calls {
        match &sample.early_refusal {
            None => remaining.push(sample),
            Some(EarlyRefusal::Key(key)) => {
                ensure!(
                    enforcer.authenticate(key, Some(sample.ip)).is_err(),
                    "a sample decoy key gave access"
                );
            }
            Some(EarlyRefusal::Tool(reason)) => {
                let facts = to_call(tenant, sample).facts;
                enforcer.refuse_durably(&facts, ItemKind::Tool, sample.tool, *reason, None).await;
            }
        }
    }
    for sample in remaining.iter().filter(|sample| sample.is_allowed).step_by(CALLS_PER_LIST) {
        let facts = CallFacts { arguments: None, inspected: None, ..to_call(tenant, sample).facts };
        let tools =
            only1mcp_sample::TOOLS.iter().map(|tool| (tool.name.to_owned(), tool.definition_tokens()));
        Box::pin(enforcer.record_delivered(&facts, DeliveredKind::Definitions, tools.collect())).await;
    }
    for chunk in remaining.chunks(Call::AT_ONCE) {
        let calls: Vec<Call> = chunk.iter().map(|sample| to_call(tenant, sample)).collect();
        let results = join_all(calls.iter().map(|call| call.make(&enforcer))).await;
        for (sample, result) in chunk.iter().zip(results) {
            if let Err(refused) = result
                && sample.is_allowed
            {
                bail!("a sample call was refused: {}", refused.message);
            }
        }
    }
    node.wait_for_calls(service).await
}

fn to_call(tenant: &TenantId, sample: &SampleCall) -> Call {
    let caller = CallerInfo {
        project: sample.project.clone(),
        ip: Some(sample.ip),
        user_agent: sample.user_agent.to_owned(),
        request_id: sample.request_id.clone(),
        ..CallerInfo::new(Identity::of_key(tenant.clone(), sample.principal.clone(), sample.key.clone()))
    };
    Call {
        facts: CallFacts {
            input_bytes: sample.input_bytes,
            argument_tokens: Some(sample.input_bytes / limits::CONTEXT_BYTES_PER_TOKEN),
            arguments: sample.arguments().map(Into::into),
            inspected: sample.inspected().map(Arc::new),
            purpose: sample.purpose().to_owned(),
            ..CallFacts::owning(caller)
        },
        upstream: sample.upstream.clone(),
        item: sample.tool.to_owned(),
        argument_digest: sample.argument_digest,
        result_digest: sample.result_digest,
        result_bytes: sample.result_bytes,
        outcome: sample.outcome,
        used: ReportedUsage { amounts: sample.used, ..ReportedUsage::default() },
    }
}

async fn take_approval_step(node: &Node, operator: &Account, approval: &SampleApproval) -> Result<()> {
    let SampleApproval { by, change } = approval;
    let requester =
        by.clone().map(|(principal, key)| Account { tenant: change.tenant.clone(), principal, key });
    // A node parks a call in its caller's name.
    let via = if matches!(change.step, ApprovalStep::Park { .. }) {
        Via::Node(node.handle.node())
    } else {
        Via::ApiKey
    };
    let command = Command::Approval(Box::new(change.clone()));
    let outcome = node.send_via(requester.as_ref().unwrap_or(operator), via, command).await?;
    outcome.with_context(|| format!("the sample request {} was rejected", change.id))?;
    Ok(())
}

async fn review_access(node: &Node, operator: &Account, tenant: &TenantId) -> Result<()> {
    for command in only1mcp_sample::review::start(tenant)? {
        node.send(operator, command).await?.context("the sample access review was rejected")?;
    }
    let (principal, key, decisions) = only1mcp_sample::review::decisions(&node.handle.state(), tenant)?;
    let reviewer = Account { tenant: tenant.clone(), principal, key };
    for command in decisions {
        node.send(&reviewer, command).await?.context("a decision of the sample reviewer was rejected")?;
    }
    Ok(())
}

async fn correct(node: &Node, operator: &Account, tenant: &TenantId, now: TimestampMs) -> Result<()> {
    let at = TimestampMs(now.0.saturating_sub(CORRECTED_WITHIN_MS));
    let from = CostPosition { at, index: AuditIndex(0), part: 0 };
    let records = node.handle.cost_records(tenant, from, now, CORRECTION_CANDIDATES).await?;
    let correction = only1mcp_sample::correction(&records).context("there is no cost record to correct")?;
    node.send(operator, correction).await?.context("the sample correction was rejected")?;
    Ok(())
}
