//! One attempt at a run: the report is produced once, and each sink that waits for it succeeds or fails by itself.

use futures_util::future::join_all;
use only1mcp_cluster::{FileReceiver, ReportAnswer, ReportFailure, ReportFile, ReportPort};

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

/// Returns one result for each of `links`, or only that of the report if there are none.
pub(super) async fn attempt(
    port: &dyn JobPort,
    reports: &dyn ReportPort,
    run: &RunContext<'_>,
    links: &[&Connector],
) -> Vec<Delivered> {
    let mut deliveries =
        Deliveries { port, all: links.iter().map(|link| Ok(ReportDelivery::new(link, run))).collect() };
    let summary = reports.run(run.schedule, run.period, &mut deliveries).await;
    if links.is_empty() {
        return vec![summary.map(drop)];
    }
    let summary = summary
        .and_then(|text| if port.is_fresh() { Ok(text) } else { Err(ReportFailure::retryable(STALE)) });
    let mut finishing = Vec::new();
    for delivery in deliveries.all {
        finishing.push(finish(delivery, &summary));
    }
    join_all(finishing).await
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
