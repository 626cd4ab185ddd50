//! The result of `Sql/RunQuery` as one CSV or JSON document, for tools that cannot read a stream of messages.

use axum::body::Body;
use axum::response::{IntoResponse as _, Response};
use futures_util::{StreamExt as _, stream};
use http::header::{ACCEPT, CONTENT_TYPE};
use http::request::Parts;
use only1mcp_files::sql_rows::{csv_header, csv_row, json_end, json_row};
use only1mcp_proto::admin as pb;
use only1mcp_proto::grpc::Responses;
use pb::run_query_response::Part;
use prost::Message as _;

use crate::error::RequestError;
use crate::request::JSON;

const PATH: &str = "/only1mcp.admin.v1.Sql/RunQuery";
/// A query that fails before its result has this size still gets an error status.
const BUFFERED_BYTES: usize = 1 << 20;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Format {
    Csv,
    Json,
}

impl Format {
    /// Returns `None` if the request asks for a stream. `Accept: application/json` does, because clients of streams send it.
    pub(crate) fn of(head: &Parts) -> Result<Option<Self>, RequestError> {
        let named =
            head.uri.query().and_then(|query| query.split('&').find_map(|pair| pair.strip_prefix("format=")));
        let accepts_csv =
            head.headers.get(ACCEPT).is_some_and(|accepted| accepted.as_bytes().starts_with(b"text/csv"));
        match named {
            _ if head.uri.path() != PATH => Ok(None),
            None => Ok(accepts_csv.then_some(Self::Csv)),
            Some("csv") => Ok(Some(Self::Csv)),
            Some("json") => Ok(Some(Self::Json)),
            Some(_) => Err(RequestError::invalid("format", "must be csv or json")),
        }
    }
}

struct Document {
    format: Format,
    responses: Responses,
    columns: Vec<pb::SqlColumn>,
    is_empty: bool,
    has_ended: bool,
}

impl Document {
    async fn next_chunk(&mut self) -> Result<String, RequestError> {
        let (mut chunk, is_csv) = (String::new(), self.format == Format::Csv);
        while chunk.len() < BUFFERED_BYTES && !self.has_ended {
            let encoded = self.responses.next().await.ok_or(RequestError::Internal)??;
            match pb::RunQueryResponse::decode(&*encoded).map_err(|_| RequestError::Internal)?.part {
                Some(Part::Header(header)) => {
                    self.columns = header.columns;
                    chunk.extend(is_csv.then(|| csv_header(&self.columns)));
                }
                Some(Part::Rows(rows)) => chunk.extend(rows.rows.iter().map(|row| match is_csv {
                    true => csv_row(row),
                    false => json_row(&self.columns, row, std::mem::take(&mut self.is_empty)),
                })),
                Some(Part::Footer(_)) => {
                    self.has_ended = true;
                    chunk.extend((!is_csv).then(|| json_end(self.is_empty)));
                }
                None => {}
            }
        }
        Ok(chunk)
    }
}

/// A later failure aborts the response, so that no client takes a part of the result for all of it.
pub(crate) async fn respond(format: Format, responses: Responses) -> Result<Response, RequestError> {
    let mut document = Document { format, responses, columns: Vec::new(), is_empty: true, has_ended: false };
    let first = document.next_chunk().await?;
    let rest = stream::try_unfold(document, |mut document| async move {
        match document.has_ended {
            true => Ok(None),
            false => document.next_chunk().await.map(|chunk| Some((chunk, document))),
        }
    });
    let media_type = if format == Format::Csv { "text/csv; charset=utf-8" } else { JSON };
    Ok(([(CONTENT_TYPE, media_type)], Body::from_stream(stream::iter([Ok(first)]).chain(rest)))
        .into_response())
}
