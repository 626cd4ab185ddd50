//! The clients of all admin services over one transport.

use std::time::Duration;

use only1mcp_proto::admin as pb;
use only1mcp_proto::admin::access_reviews_client::AccessReviewsClient;
use only1mcp_proto::admin::approvals_client::ApprovalsClient;
use only1mcp_proto::admin::audit_client::AuditClient;
use only1mcp_proto::admin::backups_client::BackupsClient;
use only1mcp_proto::admin::budgets_client::BudgetsClient;
use only1mcp_proto::admin::cluster_client::ClusterClient;
use only1mcp_proto::admin::controls_client::ControlsClient;
use only1mcp_proto::admin::costs_client::CostsClient;
use only1mcp_proto::admin::data_access_reports_client::DataAccessReportsClient;
use only1mcp_proto::admin::decisions_client::DecisionsClient;
use only1mcp_proto::admin::evidence_packs_client::EvidencePacksClient;
use only1mcp_proto::admin::forecasts_client::ForecastsClient;
use only1mcp_proto::admin::incidents_client::IncidentsClient;
use only1mcp_proto::admin::policy_client::PolicyClient;
use only1mcp_proto::admin::prices_client::PricesClient;
use only1mcp_proto::admin::principals_client::PrincipalsClient;
use only1mcp_proto::admin::privacy_client::PrivacyClient;
use only1mcp_proto::admin::recordings_client::RecordingsClient;
use only1mcp_proto::admin::records_client::RecordsClient;
use only1mcp_proto::admin::roles_client::RolesClient;
use only1mcp_proto::admin::schedules_client::SchedulesClient;
use only1mcp_proto::admin::self_service_client::SelfServiceClient;
use only1mcp_proto::admin::sinks_client::SinksClient;
use only1mcp_proto::admin::sql_client::SqlClient;
use only1mcp_proto::admin::statements_client::StatementsClient;
use only1mcp_proto::admin::subjects_client::SubjectsClient;
use only1mcp_proto::admin::tenants_client::TenantsClient;
use only1mcp_proto::admin::tools_client::ToolsClient;
use only1mcp_proto::admin::traffic_client::TrafficClient;
use only1mcp_proto::admin::upstreams_client::UpstreamsClient;
use only1mcp_proto::admin::webhooks_client::WebhooksClient;
use only1mcp_proto::grpc::progress::ID_HEADER;
use tokio::time::{Instant, sleep};
use tonic::{Response, Status};
use tonic_types::StatusExt as _;

use crate::Api;

/// A response larger than this is refused; pages stay far below.
const ANSWER_BYTES_MAX: usize = 32 << 20;
/// The pause before the next attempt if the server names none.
const RETRY: Duration = Duration::from_millis(250);

/// Calls the admin services as one principal.
#[derive(Clone)]
pub struct AdminClient {
    api: Api,
    /// How long [`AdminClient::repeat`] keeps trying.
    pub timeout: Duration,
    consistency: pb::Consistency,
}

macro_rules! clients {
    ($($name:ident $client:ident;)*) => {
        impl AdminClient {
            $(pub fn $name(&self) -> $client<Api> {
                $client::new(self.api.clone()).max_decoding_message_size(ANSWER_BYTES_MAX)
            })*
        }
    };
}

clients! {
    cluster ClusterClient;
    tenants TenantsClient;
    principals PrincipalsClient;
    self_service SelfServiceClient;
    roles RolesClient;
    records RecordsClient;
    decisions DecisionsClient;
    approvals ApprovalsClient;
    access_reviews AccessReviewsClient;
    policy PolicyClient;
    upstreams UpstreamsClient;
    tools ToolsClient;
    traffic TrafficClient;
    budgets BudgetsClient;
    webhooks WebhooksClient;
    sinks SinksClient;
    schedules SchedulesClient;
    subjects SubjectsClient;
    privacy PrivacyClient;
    prices PricesClient;
    costs CostsClient;
    forecasts ForecastsClient;
    sql SqlClient;
    audit AuditClient;
    incidents IncidentsClient;
    recordings RecordingsClient;
    data_access DataAccessReportsClient;
    evidence_packs EvidencePacksClient;
    controls ControlsClient;
    statements StatementsClient;
    backups BackupsClient;
}

impl AdminClient {
    /// Creates a client whose reads are linearizable. `api` adds the credentials.
    pub fn new(api: Api, timeout: Duration) -> Self {
        Self { api, timeout, consistency: pb::Consistency::default() }
    }

    pub fn with_consistency(self, consistency: pb::Consistency) -> Self {
        Self { consistency, ..self }
    }

    /// Lets reads of history wait while the node catches up. [`AdminClient::progress`] finds them by `id`.
    pub fn with_progress_id(self, id: &str) -> Self {
        let header =
            http::HeaderValue::from_str(id).ok().map(|id| (http::HeaderName::from_static(ID_HEADER), id));
        Self { api: self.api.with(move |request| request.headers_mut().extend(header.clone())), ..self }
    }

    /// Returns the `consistency` field of a read.
    pub fn consistency(&self) -> Option<pb::Consistency> {
        Some(self.consistency)
    }

    /// Repeats a request for as long as the server asks for that, up to the timeout.
    pub async fn repeat<T, F>(&self, attempt: impl Fn() -> F) -> Result<T, Status>
    where
        F: Future<Output = Result<Response<T>, Status>>,
    {
        let until = Instant::now() + self.timeout;
        loop {
            let status = match attempt().await {
                Ok(answer) => return Ok(answer.into_inner()),
                Err(status) => status,
            };
            let details = status.get_error_details();
            let Some(retry) = details.retry_info() else { return Err(status) };
            let pause = retry.retry_delay.unwrap_or(RETRY);
            if Instant::now() + pause >= until {
                return Err(status);
            }
            sleep(pause).await;
        }
    }
}

/// Returns the stable code of an error, or gRPC's code if the error is not the product's own.
pub fn error_code(status: &Status) -> String {
    let details = status.get_error_details();
    details.error_info().map_or_else(|| format!("{:?}", status.code()), |info| info.reason.clone())
}
