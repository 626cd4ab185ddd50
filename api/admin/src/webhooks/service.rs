//! gRPC face of the Webhooks service.

use std::sync::Arc;

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::Permission;
use only1mcp_domain::redact;
use only1mcp_proto::admin as pb;
use only1mcp_proto::admin::webhooks_server::Webhooks;
use tonic::{Request, Response, Status};

use super::definitions;
use crate::call::Call;
use crate::core::Core;

pub(crate) struct WebhooksService(pub(crate) Arc<Core>);

impl WebhooksService {
    /// Redacts the addresses of webhooks that the caller may not change, because many receivers expect their key in the
    /// address.
    fn redact_addresses<'a>(&self, call: &Call, records: impl Iterator<Item = &'a mut pb::WebhookRecord>) {
        let view = self.0.ports.cluster.view();
        for webhook in records.filter_map(|record| record.webhook.as_mut()) {
            let tenant = TenantId::new(&*webhook.tenant).ok();
            let may_change = tenant.is_some_and(|tenant| {
                self.0.decide(call, &view, &tenant, &Permission::CostBudgetSet).is_allow()
            });
            if !may_change {
                webhook.url = redact::address(&webhook.url);
            }
        }
    }
}

impl Webhooks for WebhooksService {
    async fn put_webhook(
        &self,
        request: Request<pb::PutWebhookRequest>,
    ) -> Result<Response<pb::PutWebhookResponse>, Status> {
        let (call, message) = self.0.open("Webhooks/PutWebhook", request).await?;
        Ok(Response::new(definitions::put(&self.0, &call, message).await?))
    }

    async fn get_webhook(
        &self,
        request: Request<pb::GetWebhookRequest>,
    ) -> Result<Response<pb::GetWebhookResponse>, Status> {
        let (call, message) = self.0.open("Webhooks/GetWebhook", request).await?;
        let mut answer = definitions::get(&self.0, &call, message).await?;
        self.redact_addresses(&call, answer.record.iter_mut());
        Ok(Response::new(answer))
    }

    async fn list_webhooks(
        &self,
        request: Request<pb::ListWebhooksRequest>,
    ) -> Result<Response<pb::ListWebhooksResponse>, Status> {
        let (call, message) = self.0.open("Webhooks/ListWebhooks", request).await?;
        let mut answer = definitions::list(&self.0, &call, message).await?;
        self.redact_addresses(&call, answer.records.iter_mut());
        Ok(Response::new(answer))
    }

    async fn delete_webhook(
        &self,
        request: Request<pb::DeleteWebhookRequest>,
    ) -> Result<Response<pb::DeleteWebhookResponse>, Status> {
        let (call, message) = self.0.open("Webhooks/DeleteWebhook", request).await?;
        Ok(Response::new(definitions::delete(&self.0, &call, message).await?))
    }
}
