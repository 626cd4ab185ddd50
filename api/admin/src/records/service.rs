//! gRPC face of the Records service.

use std::sync::Arc;

use only1mcp_proto::admin as pb;
use only1mcp_proto::admin::records_server::Records;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

use super::{apply, read, watch};
use crate::core::Core;
use crate::error::AdminError;
use crate::wire;

pub(crate) struct RecordsService(pub(crate) Arc<Core>);

impl Records for RecordsService {
    type WatchRecordsStream = ReceiverStream<Result<pb::WatchRecordsResponse, Status>>;

    async fn apply(&self, request: Request<pb::ApplyRequest>) -> Result<Response<pb::ApplyResponse>, Status> {
        let (call, message) = self.0.open("Records/Apply", request).await?;
        Ok(Response::new(Box::pin(apply::apply(self.0.clone(), call, message)).await?))
    }

    async fn get_record(
        &self,
        request: Request<pb::GetRecordRequest>,
    ) -> Result<Response<pb::GetRecordResponse>, Status> {
        let (call, message) = self.0.open("Records/GetRecord", request).await?;
        Ok(Response::new(read::get(&self.0, &call, message).await?))
    }

    async fn list_records(
        &self,
        request: Request<pb::ListRecordsRequest>,
    ) -> Result<Response<pb::ListRecordsResponse>, Status> {
        let (call, message) = self.0.open("Records/ListRecords", request).await?;
        Ok(Response::new(read::list(&self.0, &call, message).await?))
    }

    async fn delete_record(
        &self,
        request: Request<pb::DeleteRecordRequest>,
    ) -> Result<Response<pb::DeleteRecordResponse>, Status> {
        let (call, message) = self.0.open("Records/DeleteRecord", request).await?;
        Ok(Response::new(read::delete(&self.0, &call, message).await?))
    }

    async fn watch_records(
        &self,
        request: Request<pb::WatchRecordsRequest>,
    ) -> Result<Response<Self::WatchRecordsStream>, Status> {
        let (call, message) = self.0.open("Records/WatchRecords", request).await?;
        let changes = watch::watch(self.0.clone(), call, message).await?;
        Ok(Response::new(ReceiverStream::new(changes)))
    }

    async fn try_provider(
        &self,
        request: Request<pb::TryProviderRequest>,
    ) -> Result<Response<pb::TryProviderResponse>, Status> {
        let core = &self.0;
        let (call, message) = core.open("Records/TryProvider", request).await?;
        let key = (call.tenant(&message.tenant)?, wire::id("provider", &message.provider)?);
        let view = core.read(&call, None, &key.0).await?;
        let provider = view.state.plain.providers.get(&key).map(|record| record.value.clone());
        let provider = provider.ok_or_else(|| AdminError::not_found_in("provider", (&key.0, &key.1)))?;
        let only1mcp_identity::Diagnosis { problems, warnings } =
            core.ports.host.try_provider(provider).await;
        Ok(Response::new(pb::TryProviderResponse { problems, warnings }))
    }

    async fn get_schema(
        &self,
        request: Request<pb::GetSchemaRequest>,
    ) -> Result<Response<pb::GetSchemaResponse>, Status> {
        let (call, pb::GetSchemaRequest {}) = self.0.open("Records/GetSchema", request).await?;
        self.0.authorize(&call, &self.0.ports.cluster.view(), &call.identity.tenant)?;
        Ok(Response::new(pb::GetSchemaResponse { json_schema: only1mcp_files::schema() }))
    }
}
