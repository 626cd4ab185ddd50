//! One administrative request: its authenticated caller, where it came from, and its deadline.

use std::net::IpAddr;
use std::time::Duration;

pub use only1mcp_cluster::Identity;
use only1mcp_domain::activity::Caller;
use only1mcp_domain::command::{Actor, Via};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use tokio::time::Instant;
use tonic::metadata::MetadataMap;

/// The request id of a schedule's run is this, followed by the schedule's id.
pub(crate) const SCHEDULE_REQUEST_PREFIX: &str = "schedule/";
/// Applies if the caller sets no deadline.
const DEADLINE_DEFAULT: Duration = Duration::from_secs(10);
/// The longest deadline that a caller can set, except for a tool call.
const DEADLINE_MAX: Duration = Duration::from_secs(120);
/// Part of the caller's deadline that is reserved for sending the answer.
const ANSWER_MARGIN: Duration = Duration::from_millis(50);

/// An authenticated request.
#[derive(Clone, Debug)]
pub struct AdminCall {
    /// `Service/Method`.
    pub method: &'static str,
    pub identity: Identity,
    pub ip: Option<IpAddr>,
    pub user_agent: String,
    pub request_id: String,
    pub deadline: Instant,
    /// The request arrived at the public port, where no permission counts.
    pub(crate) is_public: bool,
    /// The deadline of a tool call, which may be as late as an upstream's call timeout allows.
    pub(crate) tool_deadline: Instant,
    /// Further pages of a list are read from the newest state, not from that of the first page.
    pub(crate) newest_pages: bool,
    /// The digest of a write as it was sent, if addresses in it have been replaced by ids since.
    pub(crate) request_digest: Option<only1mcp_domain::ids::Digest>,
}

impl AdminCall {
    pub(crate) fn new(
        method: &'static str,
        identity: Identity,
        ip: Option<IpAddr>,
        metadata: &MetadataMap,
        generated_request_id: String,
    ) -> Self {
        let request_id =
            text(metadata, "x-request-id").filter(|id| !id.is_empty()).unwrap_or(generated_request_id);
        let user_agent = text(metadata, "user-agent").unwrap_or_default();
        Self {
            method,
            identity,
            ip,
            user_agent,
            request_id,
            deadline: deadline(metadata, DEADLINE_MAX),
            is_public: false,
            tool_deadline: deadline(metadata, Duration::from_millis(limits::CALL_TIMEOUT_MS_MAX)),
            newest_pages: text(metadata, "x-pages").is_some_and(|value| value == "newest"),
            request_digest: None,
        }
    }

    /// Parses the tenant that a request names. An empty name is the caller's own tenant.
    /// Errors: the name is no tenant id.
    pub fn tenant(&self, named: &str) -> Result<TenantId, crate::error::AdminError> {
        if named.is_empty() {
            return Ok(self.identity.tenant.clone());
        }
        TenantId::new(named).map_err(|error| crate::error::AdminError::invalid("tenant", error))
    }

    pub fn via(&self) -> Via {
        if self.identity.key.is_some() { Via::ApiKey } else { Via::ClientCertificate }
    }

    /// The caller as the actor of a log entry.
    pub fn actor(&self) -> Actor {
        Actor {
            tenant: self.identity.tenant.clone(),
            principal: self.identity.principal.clone(),
            key: self.identity.key.clone(),
            via: self.via(),
            ip: self.ip,
            user_agent: self.user_agent.clone(),
            personal: None,
            request_id: self.request_id.clone(),
            conditions_met: None,
        }
    }

    /// The caller as an activity record names it.
    pub fn caller(&self) -> Caller {
        Caller {
            key: self.identity.key.clone(),
            ip: self.ip,
            user_agent: self.user_agent.clone(),
            request_id: self.request_id.clone(),
            agent: self.identity.agent.clone(),
            ..Caller::new(self.identity.tenant.clone(), self.identity.principal.clone())
        }
    }
}

/// Returns a metadata value as text, cut to the length that an audit event holds.
fn text(metadata: &MetadataMap, name: &str) -> Option<String> {
    let value = metadata.get(name)?.to_str().ok()?;
    Some(value.chars().take(limits::EVENT_TEXT_BYTES_MAX / 4).collect())
}

fn deadline(metadata: &MetadataMap, max: Duration) -> Instant {
    Instant::now() + requested_timeout(metadata).map_or(DEADLINE_DEFAULT, |time| time.min(max))
}

/// Returns the caller's own timeout, less the time for the answer.
pub(crate) fn requested_timeout(metadata: &MetadataMap) -> Option<Duration> {
    Some(parse_timeout(metadata.get("grpc-timeout")?.to_str().ok()?)?.saturating_sub(ANSWER_MARGIN))
}

/// Parses a timeout of at most eight digits and a unit.
/// Source: gRPC over HTTP/2, "Timeout".
fn parse_timeout(text: &str) -> Option<Duration> {
    let (digits, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
    if digits.len() > 8 {
        return None;
    }
    let number: u64 = digits.parse().ok()?;
    Some(match unit {
        "H" => Duration::from_secs(number.saturating_mul(3_600)),
        "M" => Duration::from_secs(number.saturating_mul(60)),
        "S" => Duration::from_secs(number),
        "m" => Duration::from_millis(number),
        "u" => Duration::from_micros(number),
        "n" => Duration::from_nanos(number),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn grpc_timeouts_are_parsed() {
        assert_eq!(parse_timeout("5S"), Some(Duration::from_secs(5)));
        assert_eq!(parse_timeout("1500000u"), Some(Duration::from_millis(1_500)));
        for bad in ["", "S", "5", "5s", "123456789S", "-1S", "5é"] {
            assert_eq!(parse_timeout(bad), None, "{bad}");
        }
    }
}
