//! Administrative operations: a sink's lag, test and reconciliation, and an alert's replay. They run on the node that got
//! the request, independently of delivery.

use std::ops::RangeInclusive;
use std::time::Duration;

use only1mcp_cluster::{Lag, Reconciled, Replayed, Resend, SinkAnswer, SinksPort};
use only1mcp_domain::model::{Alert, Sink};
use only1mcp_domain::time::DAY_MS;

use crate::Runner;
use crate::attempt::AttemptResult;
use crate::batch::{Batch, last_before};
use crate::receiver::{Connector, guarantee};

impl SinksPort for Runner {
    fn lag<'a>(&'a self, sink: &'a Sink) -> SinkAnswer<'a, Lag> {
        Box::pin(async { lag(&Connector::new(&self.shared, sink)).await })
    }

    fn guarantee(&self, sink: &Sink) -> &'static str {
        guarantee(sink)
    }

    fn test<'a>(&'a self, sink: &'a Sink) -> SinkAnswer<'a, ()> {
        Box::pin(async {
            let link = Connector::new(&self.shared, sink);
            without_warnings(link.test().await, &link)
        })
    }

    fn reconcile<'a>(
        &'a self,
        sink: &'a Sink,
        range: RangeInclusive<u64>,
        from_ms: u64,
        resend: Resend,
    ) -> SinkAnswer<'a, Reconciled> {
        Box::pin(async move {
            reconcile(&Connector::new(&self.shared, sink), range, from_ms, resend)
                .await
                .map_err(|failure| failure.why)
        })
    }

    fn replay<'a>(&'a self, alert: &'a Alert, from_ms: u64, time_max: Duration) -> SinkAnswer<'a, Replayed> {
        Box::pin(crate::alert::replay(&self.shared, alert, from_ms, time_max))
    }
}

fn without_warnings(tried: AttemptResult, link: &Connector) -> Result<(), String> {
    tried.map_err(|failure| failure.why)?;
    Some(link.remarked()).filter(|remark| !remark.is_empty()).map_or(Ok(()), Err)
}

pub(crate) async fn lag(link: &Connector) -> Result<Lag, String> {
    let (port, state) = (&*link.shared.port, link.shared.port.state());
    let head = state.chain.index.0;
    let cursor = state.singleton_jobs.get(&link.sink.job()).map_or(head, |job| job.cursor.0);
    let mut batch = link.read_wanted((cursor, head), 1).await?;
    if batch.items.is_empty() {
        // Events beyond one batch were not scanned and may match.
        batch = Batch::read_first(port, (batch.to, head)).await?;
    }
    let overdue_ms = |at| state.log_time.0.saturating_sub(link.gathered_ms(at));
    Ok(batch
        .items
        .first()
        .map(|first| Lag { events: head + 1 - batch.to, ms: overdue_ms(first.event.log_time.0) })
        .unwrap_or_default())
}

async fn reconcile(
    link: &Connector,
    range: RangeInclusive<u64>,
    from_ms: u64,
    resend: Resend,
) -> AttemptResult<Reconciled> {
    let (port, (from, to)) = (&*link.shared.port, range.into_inner());
    if link.sink.takes_cost_records() {
        return Err("takes cost records, not events: create it again to fill in missing rows".into());
    }
    // Do not resend events that the receiver was configured to delete.
    let kept_ms =
        if link.sink.retention_days == 0 { u64::MAX } else { u64::from(link.sink.retention_days) * DAY_MS };
    let from_ms = from_ms.max(port.state().log_time.0.saturating_sub(kept_ms));
    let after =
        if from_ms == 0 { 0 } else { last_before(port, from_ms, to).await? }.max(from.saturating_sub(1));
    let mut items_max = link.items_max();
    loop {
        let mut batch = link.read((after, to), items_max).await?;
        let (compared, to) = (batch.items.len(), batch.to);
        if resend != Resend::All && compared > 0 {
            link.keep_missing(&mut batch).await?;
        }
        let missing: Vec<u64> = batch.items.iter().map(|item| item.sealed.index.0).collect();
        let sent =
            if resend == Resend::Nothing || missing.is_empty() { Ok(()) } else { link.send(&batch).await };
        match sent {
            Err(failure) if failure.status == 413 && compared > 1 => items_max = compared / 2,
            sent => return sent.map(|()| Reconciled { compared: compared as u64, missing, to }),
        }
    }
}
