//! Tool labels, exposures, and what an admission carries for flow rules.

use only1mcp_domain::ids::CallId;
use only1mcp_domain::model::{CallFlow, ExposingCall, Exposure, FlowLabel, FlowLabels, ToolLabel};

use super::error::DecodeError;
use super::messages::{codecs, messages};
use super::parts::{Decoded, named_texts};
use crate::{log, model};

pub(crate) fn write_labels(labels: FlowLabels) -> Vec<String> {
    labels.iter().map(|label| label.name().to_owned()).collect()
}

pub(crate) fn read_labels(what: &'static str, names: &[String]) -> Decoded<FlowLabels> {
    FlowLabels::parse(names).map_err(|detail| DecodeError::invalid(what, detail))
}

/// The default is omitted, so that admissions without labels keep their bytes.
pub(super) fn write_flow(flow: CallFlow) -> Option<log::CallFlow> {
    (flow != CallFlow::default()).then(|| log::CallFlow {
        labels: write_labels(flow.labels),
        exposure_ms: flow.exposure_ms,
        is_guarded: flow.decided_on.is_some(),
        decided_on: write_labels(flow.decided_on.unwrap_or_default()),
    })
}

pub(super) fn read_flow(wire: Option<log::CallFlow>) -> Decoded<CallFlow> {
    let Some(wire) = wire else { return Ok(CallFlow::default()) };
    let decided_on = read_labels("CallFlow.decided_on", &wire.decided_on)?;
    Ok(CallFlow {
        labels: read_labels("CallFlow.labels", &wire.labels)?,
        exposure_ms: wire.exposure_ms,
        decided_on: wire.is_guarded.then_some(decided_on),
    })
}

named_texts! {
    FlowLabel: "is not a valid label",
}

codecs! {
    hex_call[] CallId => String,
        |value| value.to_string(),
        |what, wire| CallId::parse_hex(&wire).ok_or_else(|| DecodeError::invalid(what, "is not a valid call id"));
}

messages! {
    ToolLabel <=> model::ToolLabel {
        tenant: text, id: text, tools: text_list, except_tools: text_list, labels: flow_labels, exposure_ms, description,
    }
    Exposure <=> model::Exposure { tenant: text, id: text, principal: text, calls: message_list }
    ExposingCall <=> model::ExposingCall {
        label: text, call: hex_call, item, called_at as called_at_ms: number, count,
        expires_at as expires_at_ms: number,
    }
}
