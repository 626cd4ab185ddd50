//! No test here has a sink at work. Those of `node` do.

use std::ops::RangeInclusive;
use std::time::Duration;

use only1mcp_cluster::{Lag, Reconciled, Replayed, Resend, SinkAnswer, SinksPort};
use only1mcp_domain::model::{Alert, Sink};

pub struct NoSinks;

impl SinksPort for NoSinks {
    fn lag<'a>(&'a self, _: &'a Sink) -> SinkAnswer<'a, Lag> {
        unreachable!()
    }

    fn guarantee(&self, _: &Sink) -> &'static str {
        unreachable!()
    }

    fn test<'a>(&'a self, _: &'a Sink) -> SinkAnswer<'a, ()> {
        unreachable!()
    }

    fn reconcile<'a>(
        &'a self,
        _: &'a Sink,
        _: RangeInclusive<u64>,
        _: u64,
        _: Resend,
    ) -> SinkAnswer<'a, Reconciled> {
        unreachable!()
    }

    fn replay<'a>(&'a self, _: &'a Alert, _: u64, _: Duration) -> SinkAnswer<'a, Replayed> {
        unreachable!()
    }
}
