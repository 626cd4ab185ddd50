//! Runs a SQL query.

use only1mcp_dashboards::{Column, QueryResult};
use only1mcp_proto::admin as pb;
use pb::run_query_response::Part;
use tonic::{Request, Status, Streaming};

use crate::AdminClient;

/// The result of a query, as it arrives. Dropping it ends the query.
pub struct QueryRows {
    pub columns: Vec<pb::SqlColumn>,
    /// Whether `cost_records` held only the caller's rows. It is known once the result has ended.
    pub own_costs_only: bool,
    received: u64,
    parts: Streaming<pb::RunQueryResponse>,
}

impl AdminClient {
    /// Runs a query until its columns are known.
    pub async fn query(&self, request: Request<pb::RunQueryRequest>) -> Result<QueryRows, Status> {
        let mut parts = self.call_once(request).await?;
        let Some(Part::Header(header)) = parts.message().await?.and_then(|part| part.part) else {
            return Err(Status::data_loss("the result begins without a header"));
        };
        Ok(QueryRows { columns: header.columns, own_costs_only: false, received: 0, parts })
    }
}

impl QueryRows {
    /// Returns the next rows, and `None` once the result is complete. It must not be called after that.
    pub async fn next_rows(&mut self) -> Result<Option<Vec<pb::SqlRow>>, Status> {
        match self.parts.message().await?.and_then(|part| part.part) {
            Some(Part::Rows(rows)) => {
                self.received += rows.rows.len() as u64;
                Ok(Some(rows.rows))
            }
            Some(Part::Footer(footer)) if footer.rows == self.received => {
                self.own_costs_only = footer.own_costs_only;
                Ok(None)
            }
            _ => Err(Status::data_loss(format!("the result was interrupted after {} rows", self.received))),
        }
    }

    /// Reads the whole result, and keeps as much of it as a widget can show.
    pub async fn into_result(mut self) -> Result<QueryResult, Status> {
        let columns = std::mem::take(&mut self.columns).into_iter();
        let mut result =
            QueryResult::new(columns.map(|one| Column { name: one.name, r#type: one.r#type }).collect());
        while let Some(rows) = self.next_rows().await? {
            for row in rows {
                result.push(row.values.into_iter().map(|value| value.text).collect());
            }
        }
        Ok(result)
    }
}
