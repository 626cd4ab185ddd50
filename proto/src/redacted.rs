//! `Debug` for messages with secrets. It prints the fields that identify a message, and nothing that must not be
//! logged.

use std::fmt;

use crate::{admin, envoy, log, model, peer, snapshot};

macro_rules! redacted {
    ($($ty:ty { $($shown:ident),* })*) => {
        $(impl fmt::Debug for $ty {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.debug_struct(stringify!($ty))$(.field(stringify!($shown), &self.$shown))*.finish_non_exhaustive()
            }
        })*
    };
}

redacted! {
    admin::CreateBackupResponse { header }
    admin::CreateJoinTokenResponse { result, token_id, expires_at_ms }
    admin::CreateKeyResponse { result, key_id, expires_at_ms }
    admin::ExportSubjectResponse { records, summary }
    admin::GetApprovalResponse { read, approval, arguments_status }
    admin::ListDataAccessRequest { tenant, data_class, from_ms, to_ms }
    admin::PutWebhookResponse { result }
    admin::RecordDifference { action, name, position, forbidden }
    admin::RecordedContent { status, bytes, proof }
    admin::ResetCredentialResponse { result }
    admin::RotateKeyResponse { result, key_id, expires_at_ms }
    admin::RunAsResponse { result, key_id, expires_at_ms }
    admin::Webhook { tenant, id, events, disabled }
    envoy::HeaderValue { key }
    envoy::HttpRequest { id, method, size }
    log::FormCluster { cluster_id, settings, node, administrator }
    log::ArchiveKey { after, created_at_ms }
    log::RotateArchiveKey { number }
    log::MetaRow { cluster_id, settings_revision, settings, next_node }
    log::OldWebhookKey { until_ms }
    log::Payload { kind }
    log::Renewal { tenant, key, renewals }
    log::ResetCredential { tenant, principal, factors }
    log::Restored { cluster_id, node, backup }
    log::StoredApiKey { info }
    log::StoredJoinToken { info }
    log::StoredWebhook { tenant, id, events, enabled }
    model::Checker { tenant, id }
    model::Confidential { }
    model::Credential { tenant, id, methods }
    model::EnvironmentVariable { name }
    model::HeaderSecret { name }
    model::HttpTransport { }
    model::InspectionExemption { tenant, id, rule }
    model::LoginPolicy { tenant, id }
    model::Provider { tenant, id, issuer }
    model::Sender { tenant, id }
    model::Sink { tenant, id }
    model::StdioTransport { env }
    model::Upstream { tenant, id, transport, session_mode, headers, enabled, oauth, tls }
    model::UpstreamTls { pins }
    model::UpstreamOauth { flow, client_id }
    peer::FetchGenerationResponse { }
    peer::ForwardMcpRequest { from, method, source, tenant, copy }
    peer::Header { name }
    peer::InstallSnapshotRequest { from, to, vote }
    peer::JoinRequest { name, addresses, region, zone, version }
    peer::ProposeRequest { from, wait_ms }
    peer::SnapshotPart { }
    snapshot::Row { key }
}

/// The bytes of an entry are left out, because they may contain any of the messages above.
impl fmt::Debug for log::payload::Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Blank(_) => f.write_str("blank"),
            Self::Entry(bytes) => write!(f, "entry of {} bytes", bytes.len()),
            Self::Membership(membership) => membership.fmt(f),
        }
    }
}
