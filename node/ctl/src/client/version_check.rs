//! Refuses a request that its node would not carry out as asked, because protobuf drops unknown fields silently.
//!
//! `ctl` supports nodes of its own release and of the previous one. The check is part of the transport, so it covers every
//! command and every node that a request fails over to.

use std::sync::{LazyLock, Once};
use std::time::Duration;

use http::{HeaderMap, Response};
use only1mcp_client::LEVEL_HEADER;
use only1mcp_domain::limits::FEATURE_LEVEL_MAX;
use only1mcp_proto::DESCRIPTORS;
use only1mcp_proto::admin::WRITE_PATHS;
use only1mcp_proto::grpc::progress::is_reported_at;
use prost_reflect::{DescriptorPool, DynamicMessage, Value};
use tonic::transport::Channel;
use tonic::{Code, Request, Status};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;
use tonic_types::{ErrorDetails, StatusExt as _};

const PREVIOUS_RELEASE: &str = "0.36";
/// The previous release sends this in place of [`LEVEL_HEADER`]. Those before it send neither.
const PREVIOUS_HEADER: &str = "x-schema-digest";
/// The fields of requests that the previous release lacks, and that it must not ignore. A test finds any that is missing.
const NEW_FIELDS: [&str; 12] = [
    "AskForAccessRequest.increase",
    "GroupEdit.create",
    "GroupEdit.rename",
    "GroupEdit.without_provider",
    "ImportPricesRequest.refresh",
    "LoginPolicy.device_login_disabled",
    "PlainRecord.group",
    "PlainRecord.lease",
    "PlainRecord.stop",
    "ProviderGroup.id",
    "RevokeKeyRequest.end_successors",
    "RotateKeyRequest.renewable_for_ms",
];
/// A gRPC message follows a compression flag and its length.
const PREFIX_BYTES: usize = 5;

static POOL: LazyLock<DescriptorPool> =
    LazyLock::new(|| DescriptorPool::decode(DESCRIPTORS).unwrap_or_default());

/// The release of a node, relative to that of `ctl`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Release {
    Unsupported,
    Previous,
    SameOrNewer,
}

impl Release {
    /// Returns `None` for an error, which may come from a proxy.
    pub(super) fn of_response<B>(response: &Response<B>) -> Option<Self> {
        let status = Status::from_header_map(response.headers());
        let is_ok = response.status().is_success() && status.is_none_or(|status| status.code() == Code::Ok);
        is_ok.then(|| Self::of(response.headers()))
    }

    fn of(headers: &HeaderMap) -> Self {
        match headers.get(LEVEL_HEADER).and_then(|level| level.to_str().ok()?.parse::<u32>().ok()) {
            Some(level) if level >= FEATURE_LEVEL_MAX => Self::SameOrNewer,
            _ if headers.contains_key(PREVIOUS_HEADER) => Self::Previous,
            _ => Self::Unsupported,
        }
    }

    /// Asks a node for its release. A health check needs no credentials, so it leaves no audit event.
    pub(super) async fn ask(channel: Channel, timeout: Duration) -> Result<Self, Status> {
        let mut request = Request::new(HealthCheckRequest::default());
        request.set_timeout(timeout);
        let (metadata, ..) = HealthClient::new(channel).check(request).await?.into_parts();
        Ok(Self::of(&metadata.into_headers()))
    }

    /// Returns why the node at `endpoint` cannot serve a request, and what to do. Shape: `body` is a gRPC frame.
    pub(super) fn objection(self, endpoint: &str, path: &str, body: &[u8]) -> Option<String> {
        match self {
            Self::SameOrNewer => None,
            Self::Previous => new_field(path, body).map(|field| {
                format!(
                    "{endpoint} runs version {PREVIOUS_RELEASE}, which would ignore {field}: upgrade the cluster first"
                )
            }),
            Self::Unsupported => {
                let why = format!(
                    "{endpoint} runs a version before {PREVIOUS_RELEASE}, which can ignore settings and filters: use the \
                     `ctl` of that version, or upgrade the cluster"
                );
                // A search or report without its filter would look correct.
                if is_write(path) || is_reported_at(path) {
                    return Some(why);
                }
                static WARNED: Once = Once::new();
                WARNED.call_once(|| eprintln!("warning: {why}"));
                None
            }
        }
    }
}

pub(super) fn is_write(path: &str) -> bool {
    WRITE_PATHS.contains(&path)
}

/// Returns the error for an objection. If a write may have reached a node, its outcome stays unknown. INVARIANT: P8
pub(super) fn refusal(objection: String, may_have_written: bool) -> Status {
    if may_have_written {
        return Status::unavailable(objection);
    }
    let details = ErrorDetails::with_error_info("FEATURE_LEVEL_LOW", "only1mcp", []);
    Status::with_error_details(Code::FailedPrecondition, objection, details)
}

/// Returns one of the [`NEW_FIELDS`] that a request sets.
fn new_field(path: &str, body: &[u8]) -> Option<String> {
    let (service, method) = path.strip_prefix('/')?.split_once('/')?;
    let request_type = POOL.get_service_by_name(service)?.methods().find(|rpc| rpc.name() == method)?.input();
    new_field_in(&Value::Message(DynamicMessage::decode(request_type, body.get(PREFIX_BYTES..)?).ok()?))
}

fn new_field_in(value: &Value) -> Option<String> {
    match value {
        Value::Message(message) => message.fields().find_map(|(field, value)| {
            let name = format!("{}.{}", field.parent_message().name(), field.name());
            // An explicit `false` asks for what the previous release does anyway.
            let is_new = NEW_FIELDS.contains(&name.as_str()) && *value != Value::Bool(false);
            if is_new { Some(name) } else { new_field_in(value) }
        }),
        Value::List(items) => items.iter().find_map(new_field_in),
        Value::Map(entries) => entries.values().find_map(new_field_in),
        _ => None,
    }
}

#[cfg(test)]
mod tests;
