//! Runs the company for years, with the work of its operators: backups, key rotation and node replacement.

use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context as _, Result};
use clap::builder::RangedU64ValueParser;
use only1mcp_domain::command::Command;
use only1mcp_domain::limits;
use only1mcp_domain::model::RetentionDays;
use only1mcp_domain::time::TimestampMs;

use crate::archive::ArchiveProgress;
use crate::backup::Backups;
use crate::clock::YEAR_DAYS;
use crate::company::{Company, Workload};
use crate::growth::{self, Sample};
use crate::report::Report;
use crate::site::Site;
use crate::staff::due;

/// 2027-01-01, at midnight UTC.
const START: TimestampMs = TimestampMs(1_798_761_600_000);
/// Named in the configurations only; the nodes listen on no port.
const FIRST_PORT: u16 = 7401;
const BACKUP_EVERY_DAYS: u64 = 30;
const DATA_KEY_EVERY_DAYS: u64 = 90;
/// Short enough to be at work in the baseline year.
const RETENTION: RetentionDays = RetentionDays {
    default: 365,
    authentication: 90,
    data_access: 365,
    configuration: 365,
    security: 365,
    compliance: 365,
    costs: 365,
};

fn count(max: usize) -> RangedU64ValueParser<usize> {
    RangedU64ValueParser::new().range(1..=max as u64)
}

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Simulated years. Growth is judged from 3 years on.
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=100))]
    pub years: u64,
    /// Head count. A fifth of the people are replaced each year.
    #[arg(long, default_value_t = 500, value_parser = count(1_000_000))]
    pub people: usize,
    /// Number of upstreams.
    #[arg(long, default_value_t = 50, value_parser = count(100_000))]
    pub upstreams: usize,
    /// Priced calls of each person on a working day.
    #[arg(long, default_value_t = 2, value_parser = count(1_000))]
    pub calls: usize,
    /// Makes only one day in this many a working day. It is faster, and reaches fewer bounds.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=30))]
    pub every_days: u64,
    /// Audit events per segment.
    #[arg(long, default_value_t = limits::SEGMENT_EVENTS, value_parser = count(limits::SEGMENT_EVENTS_MAX))]
    pub segment_events: usize,
    /// Keeps all segments on the node. By default they move to an archive in memory after 30 days.
    #[arg(long)]
    pub no_archive: bool,
    /// Stops after the first day with a refusal.
    #[arg(long)]
    pub fail_fast: bool,
    /// An empty directory for the nodes' data, which is kept. By default a temporary one is used and removed.
    #[arg(long)]
    pub dir: Option<PathBuf>,
}

/// Runs the soak, and passes a line to `progress` after each backup.
/// Errors: the run could not continue. Refusals and growth are not errors, but part of the report.
pub fn soak(options: &Options, progress: &dyn Fn(&str)) -> Result<Report> {
    let temporary = tempfile::Builder::new().prefix("only1mcp-soak-").tempdir()?;
    let site = Site::create(options.dir.as_deref().unwrap_or(temporary.path()), FIRST_PORT)?;
    tokio::runtime::Runtime::new()?.block_on(Box::pin(run(options, &site, progress)))
}

struct Run<'a> {
    options: &'a Options,
    site: &'a Site,
    company: Company,
    archiving: ArchiveProgress,
    backups: Backups,
    samples: Vec<Sample>,
    replaced_nodes: u64,
}

async fn run(options: &Options, site: &Site, progress: &dyn Fn(&str)) -> Result<Report> {
    let Options { people, upstreams, calls, .. } = *options;
    progress(&format!("setting up {people} people and {upstreams} upstreams"));
    let workload = Workload { people, upstreams, sessions_per_day: people, calls_per_session: calls };
    let archive = (!options.no_archive).then(Arc::default);
    let company = Box::pin(Company::found(site, workload, START, options.segment_events, archive))
        .await
        .context("setup")?;
    let retention = Command::SetRetention { days: RETENTION, if_revision: None };
    company.cluster.send(&company.cluster.operator, retention).await??;

    let mut run = Run {
        options,
        site,
        company,
        archiving: ArchiveProgress::default(),
        backups: Backups::default(),
        samples: Vec::new(),
        replaced_nodes: 0,
    };
    let (mut day, end) = (0, options.years * YEAR_DAYS);
    while day < end && (!options.fail_fast || run.company.cluster.refusals.list.is_empty()) {
        let days = day..end.min(day + options.every_days);
        day = days.end;
        let (samples, refusals) = (run.samples.len(), run.company.cluster.refusals.list.len());
        let first = days.start + 1;
        let worked = Box::pin(run.work(days)).await;
        for refusal in run.company.cluster.refusals.list.iter().skip(refusals) {
            progress(&format!("refused: {refusal}"));
        }
        worked.with_context(|| format!("day {first}"))?;
        if let Some(sample) = run.samples.get(samples) {
            let (calls, kib) = (run.company.calls.made, snapshot_bytes(sample) >> 10);
            progress(&format!("day {day} of {end}: {calls} calls, snapshot of {kib} KiB"));
        }
    }
    let report = run.report(day);
    run.company.cluster.stop().await?;
    Ok(report)
}

fn snapshot_bytes(sample: &Sample) -> u64 {
    sample.tables.values().map(|size| size.bytes).sum()
}

impl Run<'_> {
    async fn work(&mut self, days: Range<u64>) -> Result<()> {
        self.company.work(days.clone()).await?;
        let cluster = &mut self.company.cluster;
        if due(1, DATA_KEY_EVERY_DAYS, &days) > 0 {
            let rotation = cluster.node.rotation.as_ref().context("the node is not encrypted")?;
            rotation.rotate().await.context("data key rotation")?;
            rotation.rewrap(true).await.context("key-encryption key renewal")?;
        }
        if due(1, BACKUP_EVERY_DAYS, &days) > 0 {
            self.archiving.catch_up(cluster).await.context("archive")?;
            self.samples.push(Sample {
                day: days.start,
                segment_events: self.options.segment_events as u64,
                erased_people: self.company.staff.erased,
                replaced_nodes: self.replaced_nodes,
                tables: self.backups.take(cluster).await.context("backup")?,
            });
        }
        // In the middle of each year, so that backups before and after it are compared.
        if due(1, YEAR_DAYS, &(days.start + YEAR_DAYS / 2..days.end + YEAR_DAYS / 2)) > 0 {
            Box::pin(cluster.replace_node(self.site)).await.context("node replacement")?;
            self.replaced_nodes += 1;
            // The next backup is a full one, so the new node has to provide all history.
            self.backups = Backups::default();
        }
        Ok(())
    }

    fn report(&self, days: u64) -> Report {
        let cluster = &self.company.cluster;
        let (state, tables) = (cluster.node.handle.state(), growth::judge(&self.samples));
        let years = self.samples.chunk_by(|one, next| one.year() == next.year());
        Report {
            passed: cluster.refusals.list.is_empty() && !tables.iter().any(|table| table.grows),
            days,
            calls: self.company.calls.made,
            events: state.chain.index.0,
            segments: cluster.node.handle.audit_segments().0,
            archived_segments: cluster.node.handle.history().archived,
            archive_downloads: cluster.archive.as_ref().map_or(0, |archive| archive.content().downloads),
            backups: self.samples.len(),
            replaced_nodes: self.replaced_nodes,
            erased_people: self.company.staff.erased,
            key_generations: state.erasure.generation,
            retention_drops: state.dropped.len(),
            snapshot_bytes: years.filter_map(|year| year.iter().map(snapshot_bytes).max()).collect(),
            refusals: cluster.refusals.list.clone(),
            tables,
        }
    }
}
