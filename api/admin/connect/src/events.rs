//! A stream of responses as server-sent events. The last event is `end` or `error`, so that a client can tell a complete
//! stream from a broken connection.

use std::convert::Infallible;
use std::time::Duration;

use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse as _, Response};
use futures_util::{StreamExt as _, stream};
use only1mcp_proto::grpc::Responses;
use prost_reflect::MessageDescriptor;

use crate::error::RequestError;
use crate::json;

/// Keeps load balancers from closing an idle stream.
const KEEP_ALIVE: Duration = Duration::from_secs(15);

pub(crate) fn respond(output: MessageDescriptor, responses: Responses) -> Response {
    let events = stream::unfold(Some((output, responses)), |state| async move {
        let (output, mut responses) = state?;
        let Some(next) = responses.next().await else {
            return Some((Event::default().event("end").data("{}"), None));
        };
        Some(match next.map_err(RequestError::from).and_then(|encoded| json::write(&output, &encoded)) {
            Ok(message) => (Event::default().data(message.to_string()), Some((output, responses))),
            Err(error) => (Event::default().event("error").data(error.to_json().to_string()), None),
        })
    });
    Sse::new(events.map(Ok::<_, Infallible>))
        .keep_alive(KeepAlive::new().interval(KEEP_ALIVE))
        .into_response()
}

#[cfg(test)]
mod tests {
    use tonic::Status;

    use super::*;
    use crate::descriptors::methods;

    async fn events(responses: Vec<Result<Vec<u8>, Status>>) -> String {
        let method = methods().into_iter().find(|method| method.name() == "TransferLeader").unwrap();
        let body = respond(method.output(), stream::iter(responses).boxed()).into_body();
        String::from_utf8(axum::body::to_bytes(body, 1 << 20).await.unwrap().to_vec()).unwrap()
    }

    #[tokio::test]
    async fn a_stream_ends_with_one_final_event() {
        assert_eq!(
            events(vec![Ok(vec![8, 2])]).await,
            "data: {\"leader\":\"2\"}\n\nevent: end\ndata: {}\n\n"
        );
        let failed = events(vec![Ok(vec![8, 2]), Err(Status::aborted("stop")), Ok(vec![8, 3])]).await;
        let events: Vec<&str> = failed.split_terminator("\n\n").collect();
        assert_eq!(events.len(), 2, "{failed}");
        assert!(events[1].starts_with("event: error\ndata: {\"code\":\"aborted\""), "{failed}");
    }
}
