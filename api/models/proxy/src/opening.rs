//! Holds back the beginning of a stream until its first content, so that another target can still take the request.

use std::pin::Pin;

use axum::body::Body;
use bytes::Bytes;
use futures_util::stream::{StreamExt as _, iter};
use http_body_util::BodyExt as _;
use only1mcp_domain::limits::UPSTREAM_MESSAGE_BYTES_MAX;
use only1mcp_model_wire::{EventKind, SseFramer, UsageReader, late_error_body, late_error_status};
use tokio::time::{Duration, Instant, sleep_until};

use crate::attempt::Attempt;
use crate::watch::Interruption;

/// After this time from its first byte, a stream that may be reasoning is released without content.
const HOLD: Duration = Duration::from_secs(10);
/// The first events of a response repeat its instructions and tools.
const HELD_BYTES_MAX: usize = 1 << 20;

pub(crate) enum Opening {
    /// The whole stream, including what was held back.
    Begun(Body),
    /// The body of the provider's error.
    Failed(Bytes),
}

impl Attempt<'_> {
    /// `reader` meters what is read here. `silence` ends the wait for a provider that has not begun to generate.
    pub(crate) async fn read_opening(
        &self,
        mut body: Body,
        reader: &mut UsageReader,
        mut silence: Pin<&mut impl Future<Output = Interruption>>,
    ) -> Result<Opening, Interruption> {
        let mut frame = tokio::select! {
            biased;
            frame = self.metered(reader, self.unless_silent(body.frame())) => frame?,
            why = &mut silence => return Err(why),
        };
        let (mut framer, until) = (SseFramer::new(UPSTREAM_MESSAGE_BYTES_MAX), Instant::now() + HOLD);
        let (mut held, mut held_bytes) = (Vec::new(), 0);
        loop {
            let chunk = frame.transpose().map_err(|_| self.failed("sent a stream that broke off"))?;
            let chunk = chunk.map(|frame| frame.into_data().unwrap_or_default());
            held.extend(chunk.clone());
            held_bytes += chunk.as_ref().map_or(0, Bytes::len);
            let is_over = chunk.is_none();
            framer.push(chunk.unwrap_or_default());
            while !reader.has_output() && !reader.ended() {
                let event =
                    framer.next_event().map_err(|_| self.failed("sent an event that is too large"))?;
                let Some(event) = event.or_else(|| is_over.then(|| framer.finish())?) else { break };
                if reader.event(&event) == EventKind::Error && late_error_status(&event.data()).is_some() {
                    return Ok(Opening::Failed(late_error_body(&event.data())));
                }
            }
            let has_begun = reader.has_output() || reader.ended() || !reader.usage().estimated;
            if is_over && !has_begun {
                return Err(self.failed("ended its stream before any content"));
            }
            if has_begun || held_bytes > HELD_BYTES_MAX {
                break;
            }
            let may_be_reasoning = reader.blocks() > 0 || self.generates_silently || !self.ends_if_silent();
            frame = tokio::select! {
                biased;
                () = sleep_until(until), if may_be_reasoning => break,
                why = &mut silence, if !may_be_reasoning => return Err(why),
                frame = self.metered(reader, self.unless_silent(body.frame())) => frame?,
            };
        }
        Ok(Opening::Begun(Body::from_stream(iter(held).map(Ok).chain(body.into_data_stream()))))
    }
}
