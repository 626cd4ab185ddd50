//! Reads dashboards, and runs the queries of their widgets.

use std::time::Duration;

use only1mcp_dashboards::{DashboardView, WidgetView, built_in, parameters};
use only1mcp_domain::limits::SQL_TIME_MS_MAX;
use only1mcp_domain::model::{AnyRecord, Dashboard, Widget};
use only1mcp_proto::admin as pb;
use tonic::{Code, Request, Status};

use crate::AdminClient;

/// Returns the dashboard in a record of the kind `dashboard`.
pub fn decode_dashboard(known: pb::KnownRecord) -> Result<Dashboard, Status> {
    if let Some(pb::record::Kind::Plain(plain)) = known.record.and_then(|record| record.kind)
        && let Ok(AnyRecord::Dashboard(dashboard)) = AnyRecord::try_from(plain)
    {
        return Ok(dashboard);
    }
    Err(Status::internal("the node's answer is incomplete"))
}

impl AdminClient {
    /// Returns `tenant`, or the caller's own if it is empty.
    pub async fn tenant_or_own(&self, tenant: &str) -> Result<String, Status> {
        if !tenant.is_empty() {
            return Ok(tenant.to_owned());
        }
        Ok(self.call_once(pb::WhoAmIRequest::default()).await?.tenant)
    }

    pub async fn dashboard(&self, tenant: &str, id: &str) -> Result<Dashboard, Status> {
        let name =
            pb::RecordName { kind: "dashboard".to_owned(), tenant: tenant.to_owned(), name: id.to_owned() };
        let request = pb::GetRecordRequest { consistency: self.consistency(), name: Some(name) };
        match self.call_once(request).await {
            Err(status) if status.code() == Code::NotFound && id == Dashboard::BUILT_IN_ID => {
                built_in(&self.tenant_or_own(tenant).await?, id).ok_or(status)
            }
            response => decode_dashboard(response?.record.unwrap_or_default()),
        }
    }

    /// Runs a widget's query in the tenant and with the parameters of `view`. An error is part of the widget.
    pub async fn run_widget(&self, view: &DashboardView, widget: &Widget) -> WidgetView {
        let mut request = Request::new(pb::RunQueryRequest {
            tenant: view.tenant.clone(),
            query: widget.query.clone(),
            parameters: parameters(&widget.query, &view.params),
            time_limit_ms: 0,
        });
        // The node limits the query's time. A client's usual deadline is meant for single responses.
        request.set_timeout(Duration::from_millis(SQL_TIME_MS_MAX));
        let result = async { self.query(request).await?.into_result().await }.await;
        WidgetView::new(widget, result.map_err(|status| status.message().to_owned()))
    }
}
