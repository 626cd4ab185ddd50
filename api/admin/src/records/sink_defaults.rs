//! Fills in the defaults of a sink. An existing sink keeps what it has, because its receiver is set up for that.

use only1mcp_domain::State;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{Sink, SinkType};
use only1mcp_proto::model as m;

/// Selects newline framing, except over UDP. This value is never stored.
const AUTO_NEWLINE: &str = "auto_newline";

pub(super) fn fill(sink: &mut m::Sink, state: &State) {
    let Some(kind) = SinkType::parse(&sink.r#type) else { return };
    let key = TenantId::new(&sink.tenant).ok().zip(RecordId::new(&sink.id).ok());
    let stored = key.and_then(|key| state.plain.sinks.get(&key)).map(|stored| &stored.value);
    let stored = stored.filter(|stored| stored.kind() == kind);
    if kind == SinkType::Syslog && ["", AUTO_NEWLINE].contains(&sink.framing.as_str()) {
        sink.framing = framing(sink, stored).to_owned();
    }
    // Notices are read by people, who need names.
    if !kind.takes_trail() && sink.personal.is_empty() {
        sink.personal = stored.map_or("clear", |stored| &stored.personal).to_owned();
    }
}

/// Whether the sink lacks its receiver or credentials. A file's section creates such a sink disabled, which is no stop.
pub(super) fn is_placeholder(sink: &m::Sink) -> bool {
    let needs_login = ["s3", "jira", "servicenow", "postgres"].contains(&sink.r#type.as_str());
    let has_receiver =
        if needs_login { !sink.user.is_empty() } else { !sink.url.is_empty() || !sink.to.is_empty() };
    !has_receiver && sink.secret.is_empty() && !sink.node_identity
}

fn framing<'s>(sink: &m::Sink, stored: Option<&'s Sink>) -> &'s str {
    match stored.filter(|stored| !stored.url.starts_with("udp:")) {
        _ if sink.url.starts_with("udp:") => "",
        _ if sink.framing == AUTO_NEWLINE => Sink::NEWLINE,
        Some(stored) => &stored.framing,
        None if sink.url.starts_with("tcp:") => Sink::NEWLINE,
        // RFC 5425 requires octet counting over TLS.
        None => "",
    }
}
