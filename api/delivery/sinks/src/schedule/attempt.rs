//! One attempt at a run: the report is produced once, and each sink that waits for it succeeds or fails by itself.

use std::sync::Arc;

use futures_util::future::join_all;
use only1mcp_cluster::{FileReceiver, ReportAnswer, ReportFailure, ReportFile, ReportPort};
use tokio::sync::{mpsc, oneshot};

use crate::ports::JobPort;
use crate::receiver::{Connector, ReportDelivery, RunContext};

const STALE: &str = "the node lost contact with the cluster during the run";

/// `Err` if the sink did not get the whole report.
pub(super) type Delivered = Result<(), ReportFailure>;

struct Deliveries<'d> {
    port: &'d dyn JobPort,
    /// The delivery to each sink, until it fails.
    all: Vec<Result<ReportDelivery<'d>, ReportFailure>>,
}

impl FileReceiver for Deliveries<'_> {
    fn receive(&mut self, file: ReportFile) -> ReportAnswer<'_, ()> {
        Box::pin(async move {
            // Another node may hold the job by now.
            if !self.port.is_fresh() {
                return Err(ReportFailure::retryable(STALE));
            }
            for slot in &mut self.all {
                let Ok(delivery) = slot else { continue };
                let added = delivery.add(&file).await;
                if let Err(failure) = added {
                    *slot = Err(ReportFailure::retryable(failure.why));
                }
            }
            let has_failed = !self.all.is_empty() && self.all.iter().all(Result::is_err);
            if has_failed { Err(ReportFailure::retryable("every sink has failed")) } else { Ok(()) }
        })
    }
}

pub(super) struct Attempt<'a> {
    pub(super) run: RunContext<'a>,
    pub(super) links: Vec<Arc<Connector>>,
    /// Dropped when the report has been produced.
    pub(super) produced: oneshot::Sender<()>,
    /// Gets each sink's id and result as soon as that is known. Without sinks, it gets the result of the report under
    /// the empty id.
    pub(super) results: mpsc::UnboundedSender<(String, Delivered)>,
}

impl Attempt<'_> {
    pub(super) async fn make(self, port: &dyn JobPort, reports: &dyn ReportPort) {
        let Self { run, links, produced, results } = self;
        let mut deliveries =
            Deliveries { port, all: links.iter().map(|link| Ok(ReportDelivery::new(link, &run))).collect() };
        let summary = reports.run(run.schedule, run.period, &mut deliveries).await;
        drop(produced);
        if links.is_empty() {
            let _ = results.send((String::new(), summary.map(drop)));
            return;
        }
        let summary = summary
            .and_then(|text| if port.is_fresh() { Ok(text) } else { Err(ReportFailure::retryable(STALE)) });
        let (summary, results, mut finishing) = (&summary, &results, Vec::new());
        for (link, delivery) in links.iter().zip(deliveries.all) {
            finishing.push(async move {
                let _ = results.send((link.sink.id.to_string(), finish(delivery, summary).await));
            });
        }
        join_all(finishing).await;
    }
}

async fn finish(
    delivery: Result<ReportDelivery<'_>, ReportFailure>,
    summary: &Result<String, ReportFailure>,
) -> Delivered {
    let (delivery, summary) = (delivery?, summary.clone()?);
    let left_out =
        delivery.finish(&summary).await.map_err(|failure| ReportFailure::retryable(failure.why))?;
    if left_out.is_empty() { Ok(()) } else { Err(ReportFailure::permanent(left_out)) }
}
