//! Per receiver type: its guarantee, how to send to it, and whether it can be queried.

use futures_util::FutureExt as _;
use only1mcp_domain::model::Sink;
use only1mcp_domain::model::SinkType::*;
use only1mcp_domain::secret_reference::HasSecrets as _;

use super::{
    Connector, beats, chat, datadog, elastic, file, jira, mail_sms, otlp, pagerduty, postgres, s3,
    servicenow, splunk, syslog, ticket, webhook,
};
use crate::attempt::{AttemptResult, in_time};
use crate::batch::Batch;
use crate::form::Notice;

pub(crate) fn guarantee(sink: &Sink) -> &'static str {
    match sink.kind() {
        Splunk if sink.acknowledge == Some(true) => "at least once, acknowledged by the indexer",
        Splunk => "accepted before it is indexed: only reconcile finds a loss",
        Syslog if syslog::is_confirmed(sink) => {
            "read by the receiver; events that are only in its memory are lost if it fails"
        }
        Syslog => "nothing is confirmed: events can be lost silently",
        Datadog => {
            "accepted before it is indexed; events that are about 18 hours old or older are stamped with the time of sending"
        }
        Elastic => "once in each index; twice only across a rollover",
        Beats => "at least once, acknowledged into the receiver's queue",
        Otlp => "at least once, except for records that the collector rejects",
        Postgres => "exactly once",
        S3 if sink.form() == Sink::REPORTS => {
            "at least once, with checksums; a repeated run replaces its files"
        }
        S3 => "at least once, with checksums; after a crash two objects may overlap",
        File => "at least once, synced, on the node that delivers it",
        Webhook => "at least once, signed",
        Mail | Sms | Slack | Teams => {
            "accepted by the service at least once; whether it arrives is not known"
        }
        PagerDuty => {
            "one open incident for each alert; if it is resolved by hand, the next repeat opens another"
        }
        Jira | ServiceNow => {
            "one ticket for each alert instance, if the search finds a new one within 30 seconds"
        }
    }
}

impl Connector {
    pub(crate) async fn send(&self, batch: &Batch) -> AttemptResult {
        self.sink.ensure_resolved()?;
        let items = &batch.items;
        let notice = || {
            let notice = items.first().and_then(|item| Notice::of(&item.event));
            notice.map(|notice| notice.with_names(self)).ok_or("takes notices alone")
        };
        in_time(match self.kind {
            Splunk => splunk::send(self, batch).boxed(),
            Syslog => syslog::send(self, items).boxed(),
            Datadog => datadog::send(self, items).boxed(),
            Elastic => elastic::send(self, items).boxed(),
            Beats => beats::send(self, items).boxed(),
            Otlp => otlp::send(self, items).boxed(),
            Postgres if self.sink.takes_cost_records() => super::postgres_costs::send(self, batch).boxed(),
            Postgres => postgres::send(self, batch).boxed(),
            // Objects are named by their range, so a late write cannot break the order. Each request has its own
            // timeout.
            S3 => return s3::send(self, batch).boxed().await,
            File => file::send(self, items).boxed(),
            Webhook => webhook::send(self, items).boxed(),
            // Each recipient has its own timeouts.
            Mail | Sms => return mail_sms::send(self, items).boxed().await,
            Slack => chat::slack(self, notice()?).boxed(),
            Teams => chat::teams(self, notice()?).boxed(),
            PagerDuty => pagerduty::notify(self, notice()?).boxed(),
            Jira => ticket::notify(self, jira::Jira(self), notice()?).boxed(),
            ServiceNow => ticket::notify(self, servicenow::ServiceNow(self), notice()?).boxed(),
        })
        .await
    }

    /// Removes the events that the receiver already has from the batch.
    pub(crate) async fn keep_missing(&self, batch: &mut Batch) -> AttemptResult {
        self.sink.ensure_resolved()?;
        let asked = match self.kind {
            Splunk => splunk::hashes(self, batch).boxed(),
            Datadog => datadog::hashes(self, batch).boxed(),
            Elastic => elastic::hashes(self, batch).boxed(),
            Postgres => postgres::hashes(self, batch).boxed(),
            S3 if self.is_gapless() => return s3::keep_missing(self, batch).boxed().await,
            _ => return Err("cannot be queried for its events: resend a range with --all".into()),
        };
        let has = in_time(asked).await?;
        batch.items.retain(|item| !has.contains(&item.sealed.hash.to_string()));
        Ok(())
    }
}
