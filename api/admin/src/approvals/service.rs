//! gRPC face of the Approvals service.

use std::sync::Arc;

use only1mcp_proto::admin as pb;
use only1mcp_proto::admin::approvals_server::Approvals;
use tonic::{Request, Response, Status};

use super::{ask, decide, read};
use crate::core::Core;

pub(crate) struct ApprovalsService(pub(crate) Arc<Core>);

impl Approvals for ApprovalsService {
    async fn list_approvals(
        &self,
        request: Request<pb::ListApprovalsRequest>,
    ) -> Result<Response<pb::ListApprovalsResponse>, Status> {
        let (call, message) = self.0.open("Approvals/ListApprovals", request).await?;
        Ok(Response::new(read::list(&self.0, &call, message).await?))
    }

    async fn get_approval(
        &self,
        request: Request<pb::GetApprovalRequest>,
    ) -> Result<Response<pb::GetApprovalResponse>, Status> {
        let (call, message) = self.0.open("Approvals/GetApproval", request).await?;
        Ok(Response::new(read::get(&self.0, &call, message).await?))
    }

    async fn decide_approval(
        &self,
        request: Request<pb::DecideApprovalRequest>,
    ) -> Result<Response<pb::DecideApprovalResponse>, Status> {
        let (call, message) = self.0.open("Approvals/DecideApproval", request).await?;
        Ok(Response::new(decide::decide(&self.0, &call, message).await?))
    }

    async fn end_approval(
        &self,
        request: Request<pb::EndApprovalRequest>,
    ) -> Result<Response<pb::EndApprovalResponse>, Status> {
        let (call, message) = self.0.open("Approvals/EndApproval", request).await?;
        Ok(Response::new(decide::end(&self.0, &call, message).await?))
    }

    async fn list_offers(
        &self,
        request: Request<pb::ListOffersRequest>,
    ) -> Result<Response<pb::ListOffersResponse>, Status> {
        let (call, message) = self.0.open("Approvals/ListOffers", request).await?;
        Ok(Response::new(ask::offers(&self.0, &call, message).await?))
    }

    async fn ask_for_access(
        &self,
        request: Request<pb::AskForAccessRequest>,
    ) -> Result<Response<pb::AskForAccessResponse>, Status> {
        let (call, message) = self.0.open("Approvals/AskForAccess", request).await?;
        Ok(Response::new(ask::ask(&self.0, &call, message).await?))
    }

    async fn break_glass(
        &self,
        request: Request<pb::BreakGlassRequest>,
    ) -> Result<Response<pb::BreakGlassResponse>, Status> {
        let (call, message) = self.0.open("Approvals/BreakGlass", request).await?;
        Ok(Response::new(ask::break_glass(&self.0, &call, message).await?))
    }
}
