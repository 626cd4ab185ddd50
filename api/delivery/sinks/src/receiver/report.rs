//! Delivers one run of a schedule to a sink: files to a bucket, attachments by mail, and the summary to a chat.

use std::collections::BTreeSet;

use jiff::civil::Date;
use only1mcp_cluster::{Period, ReportFile};
use only1mcp_domain::audit::Severity;
use only1mcp_domain::model::{AlertStep, ReportKind, Schedule, SinkType};
use only1mcp_reports::Calendar;
use only1mcp_senders::ATTACHMENTS_BYTES_MAX;
use serde_json::{Value, json};

use super::bucket::Bucket;
use super::mail_sms::Message;
use super::recipients::Recipients;
use super::{Connector, chat, s3};
use crate::attempt::{AttemptResult, in_time};
use crate::form::{Notice, cut, dated, or};

/// Teams takes cards of 28 KB.
const SUMMARY_BYTES_MAX: usize = 8 << 10;

/// What all deliveries of one run share.
pub(crate) struct RunContext<'r> {
    pub(crate) schedule: &'r Schedule,
    pub(crate) calendar: &'r Calendar,
    pub(crate) period: Period,
    /// When the run was due or requested. It is the same in every attempt.
    pub(crate) due_ms: u64,
    /// The log index of the request for a manual run, which has only one attempt; 0 for a scheduled one.
    pub(crate) request: u64,
}

pub(crate) struct ReportDelivery<'d> {
    link: &'d Connector,
    run: &'d RunContext<'d>,
    /// The keys of the objects that were written, below the sink's prefix.
    keys: Vec<String>,
    attachments: Vec<ReportFile>,
    bytes: usize,
}

impl<'d> ReportDelivery<'d> {
    pub(crate) fn new(link: &'d Connector, run: &'d RunContext<'d>) -> Self {
        Self { link, run, keys: Vec::new(), attachments: Vec::new(), bytes: 0 }
    }

    pub(crate) async fn add(&mut self, file: &ReportFile) -> AttemptResult {
        match self.link.kind {
            SinkType::S3 => {
                let bucket = Bucket::of(self.link).await?;
                if self.keys.is_empty() {
                    bucket.maintain().await?;
                }
                let key = if self.is_of_tables() {
                    format!("{}/{}", self.run.schedule.id, file.name)
                } else {
                    let name =
                        file.name.replace(|c: char| !c.is_ascii_alphanumeric() && !"._-".contains(c), "_");
                    format!("{}/{name}", self.directory())
                };
                s3::replace(self.link, &bucket, &key, file.content.clone()).await?;
                self.keys.push(key);
            }
            SinkType::Mail => self.attach(file.clone()),
            _ => {}
        }
        Ok(())
    }

    fn attach(&mut self, mut file: ReportFile) {
        if file.media_type.starts_with("text/csv") {
            file.content = only1mcp_text::csv_for_excel(&file.content);
        }
        self.bytes = self.bytes.saturating_add(file.content.len());
        if self.bytes <= ATTACHMENTS_BYTES_MAX {
            self.attachments.push(file);
        } else {
            self.attachments.clear();
        }
    }

    /// Completes the delivery. Returns what was left out, if a retry would not help; otherwise nothing.
    pub(crate) async fn finish(self, summary: &str) -> AttemptResult<String> {
        let (link, mut notice) = (self.link, self.notice(summary));
        match link.kind {
            SinkType::S3 => {
                self.remove_earlier_parts().await?;
                self.write_manifest().await?;
            }
            SinkType::Slack => in_time(chat::slack(link, notice)).await?,
            SinkType::Teams => in_time(chat::teams(link, notice)).await?,
            SinkType::Mail if self.bytes > ATTACHMENTS_BYTES_MAX => {
                let problem = format!(
                    "the files exceed {} MiB and were not attached: deliver this report to a bucket",
                    ATTACHMENTS_BYTES_MAX >> 20
                );
                notice.text += &format!("\nWarning: {problem}.");
                let unreached = self.mail(notice).await?;
                return Ok(if unreached.is_empty() { problem } else { format!("{unreached}; {problem}") });
            }
            SinkType::Mail => return self.mail(notice).await,
            _ => return Err("cannot receive reports".into()),
        }
        Ok(String::new())
    }

    /// Fails while a recipient is to be retried. Returns who was given up.
    async fn mail(self, notice: Notice) -> AttemptResult<String> {
        let (link, RunContext { schedule, period, due_ms, request, .. }) = (self.link, self.run);
        let id = format!("{} {} {} {due_ms} {request}", schedule.id, period.from_ms, period.to_ms);
        let message = Message { id, notice, files: self.attachments, is_test: false };
        if *request > 0 {
            return Ok(message.send_with_retries(link).await.problem());
        }
        let known = link.memory().report.take().filter(|(id, _)| *id == message.id);
        let mut recipients = known.map_or_else(|| Recipients::new(link.sink.to.len()), |(_, known)| known);
        message.send_to_pending(link, &mut recipients).await;
        if recipients.pending().is_empty() {
            return Ok(recipients.problem());
        }
        let failure = recipients.failure();
        link.memory().report = Some((message.id, recipients));
        Err(failure)
    }

    fn notice(&self, summary: &str) -> Notice {
        let RunContext { schedule, calendar, period, due_ms, .. } = self.run;
        let (tenant, id) = (&schedule.tenant, &schedule.id);
        let label = calendar.label(*period).replace('_', " to ");
        let footer = format!(
            "Period: {}\nSent by the schedule {id} of the tenant {tenant}.",
            calendar.describe(*period)
        );
        Notice {
            step: AlertStep::Raise,
            severity: Severity::Info,
            key: id.to_string(),
            title: format!("{}: {label}", or(schedule.title.as_str(), id.as_str())),
            text: format!("{}\n\n{footer}", cut(summary.trim_end(), SUMMARY_BYTES_MAX)),
            sinks: Vec::new(),
            at_ms: *due_ms,
        }
    }

    /// The files of tables are named by their partition, not by the run.
    fn is_of_tables(&self) -> bool {
        self.run.schedule.report() == ReportKind::Tables
    }

    /// Engines read every file of a partition, so the further parts of an earlier run would duplicate rows.
    async fn remove_earlier_parts(&self) -> AttemptResult {
        if !self.is_of_tables() {
            return Ok(());
        }
        let bucket = Bucket::of(self.link).await?;
        let partitions: BTreeSet<&str> =
            self.keys.iter().filter_map(|key| Some(key.rsplit_once('/')?.0)).collect();
        for partition in partitions {
            s3::remove_except(&bucket, &format!("{partition}/part-"), &self.keys).await?;
        }
        Ok(())
    }

    /// Source: `VENDORS.md`, "Cost data".
    fn directory(&self) -> String {
        let RunContext { schedule, calendar, period, due_ms, .. } = self.run;
        let day = |date: Date| date.strftime("%Y%m%d").to_string();
        match calendar.month(*period).filter(|_| schedule.layout == Schedule::CLOUDABILITY) {
            Some((first, next)) => {
                format!("{}/Only1MCP/{}-{}/{}", schedule.id, day(first), day(next), due_ms / 1_000)
            }
            None if self.is_of_tables() => format!("{}/_runs/{}", schedule.id, calendar.file_label(*period)),
            None => format!("{}/{}", schedule.id, calendar.file_label(*period)),
        }
    }

    /// The manifest is written last, so its presence shows that the files are complete.
    async fn write_manifest(&self) -> AttemptResult {
        let RunContext { schedule, period, due_ms, .. } = self.run;
        let bucket = Bucket::of(self.link).await?;
        let keys: Vec<String> = self.keys.iter().map(|key| format!("{}{key}", bucket.prefix)).collect();
        let time = |ms| dated(ms, "%FT%TZ");
        let (name, manifest): (String, Value) = if schedule.layout == Schedule::CLOUDABILITY {
            let manifest = json!({
                "content_type": "CSV", "root_dir": bucket.name, "all_report_keys": keys, "updated_at": time(*due_ms),
                "focus_version": schedule.focus_version,
            });
            (format!("{}-Manifest.json", schedule.id), manifest)
        } else {
            let manifest = json!({
                "tenant": schedule.tenant.as_str(), "schedule": schedule.id.as_str(), "report": schedule.report,
                "format": schedule.format(), "from": time(period.from_ms), "to": time(period.to_ms), "files": keys,
            });
            // Table readers skip names that start with `_`.
            ("_manifest.json".to_owned(), manifest)
        };
        s3::replace(
            self.link,
            &bucket,
            &format!("{}/{name}", self.directory()),
            format!("{manifest:#}\n").into(),
        )
        .await
    }
}
