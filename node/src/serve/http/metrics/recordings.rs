//! Metrics of the recorded content of calls.

use std::fmt;

use only1mcp_recordings::Recorder;

use super::{Unit, Writer, to_f64};

pub(super) fn write(recorder: &Recorder, writer: &mut Writer<'_>) -> fmt::Result {
    let help = "Arguments and results of this node's calls that it recorded";
    writer.counter("recordings_stored", help, recorder.stored())?;
    let help = "Arguments and results of this node's calls that were due and not recorded";
    let gaps = recorder.gaps().into_iter().map(|(gap, count)| (gap.name(), count));
    writer.counters("recording_gaps", help, "reason", gaps)?;
    let help = "Size of the recordings on this node, including copies of other nodes'";
    writer.gauge("recordings", help, Some(&Unit::Bytes), to_f64(recorder.usage().bytes))
}
