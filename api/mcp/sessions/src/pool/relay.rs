//! Messages from an upstream to a client. Ids, tokens, names and URIs are mapped, everything else passes unchanged.

use std::sync::Arc;

use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::ids::UpstreamId;
use only1mcp_mcp_protocol::json::{
    CANCELLED, Kind, Line, Message, RawObject, RequestId, RpcError, code, string, string_of,
};
use only1mcp_mcp_protocol::links::{expose_content, expose_each, expose_messages, expose_meta};
use only1mcp_mcp_protocol::modern::ALL_QUESTIONS;
use only1mcp_mcp_protocol::{ListKind, Method, Target, expose_link, expose_name};
use only1mcp_mcp_upstreams::Connection;
use serde_json::value::RawValue;

use crate::pool::UpstreamPool;
use crate::session::{SERVER_REQUESTS_MAX, ServerRequest, Session};

/// The request for a completion by the client's model. Its messages may name resources.
const SAMPLING: &str = "sampling/createMessage";

/// A message that is ready for the client. If it is a request, `server_request` is its number.
pub struct Outgoing {
    pub message: Line,
    pub server_request: Option<u64>,
}

/// Returns the id under which a client gets an upstream's request. It is also the progress token if the upstream sent
/// one.
pub(crate) fn server_request_id(number: u64) -> String {
    format!("only1mcp-{number}")
}

/// Returns the number in an id or token that `server_request_id` made.
pub fn server_request_number(id: &RawValue) -> Option<u64> {
    string_of(id)?.strip_prefix("only1mcp-")?.parse().ok()
}

/// Returns the number of the upstream's request that a client's message answers.
pub fn answered_number(message: &Message) -> Option<u64> {
    let Kind::Response { id } = &message.kind else { return None };
    server_request_number(&id.as_ref()?.raw)
}

/// Maps an upstream's notification for the client. `progress` is the client's progress token of the call to which the
/// notification belongs. Returns `None` if the client gets nothing.
pub fn notification_out(
    pool: &UpstreamPool,
    session: Option<&Arc<Session>>,
    connection: &Arc<Connection>,
    mut message: Message,
    progress: Option<&RawValue>,
) -> Option<Line> {
    let Kind::Notification { method } = &message.kind else { return None };
    for kind in ListKind::changed_by(method) {
        connection.drop_cached_list(*kind);
    }
    match method.as_str() {
        "notifications/progress" => {
            let params = message.params()?.with("progressToken", progress?.to_owned());
            message.object.set("params", params.to_raw());
        }
        // INVARIANT: P4
        "notifications/resources/updated"
            if session.is_some_and(|session| {
                let uri = message.params().and_then(|params| params.text("uri")).unwrap_or_default();
                !may_follow(pool, session, connection, &uri)
            }) =>
        {
            return None;
        }
        "notifications/tasks/status" => {
            let mut params = message.params()?;
            let shown = session?.tasks.shown(&connection.upstream.id, &params.text("taskId")?)?;
            params.set("taskId", string(&shown));
            message.object.set("params", params.to_raw());
        }
        "notifications/resources/updated" if session.is_none_or(|session| session.caller.sees_prefixes()) => {
            let params = message.params()?;
            let uri =
                pool.store.subscribed_uri(&session?.caller, &connection.upstream.id, &params.text("uri")?);
            message.object.set("params", params.with("uri", string(&uri)).to_raw());
        }
        // The upstream cancels its own request to the client.
        CANCELLED => {
            let mut params = message.params()?;
            let number = session?.find_server_request(connection, params.get("requestId")?)?;
            session?.take_server_request(number);
            params.set("requestId", string(&server_request_id(number)));
            message.object.set("params", params.to_raw());
        }
        _ => {}
    }
    if session.is_none() && !ListKind::changed_by(method).is_empty() {
        pool.announce_shared_change(&connection.upstream, method);
        return None;
    }
    if let Some(session) = session {
        session.tasks.show_related(&connection.upstream.id, &mut message.object, "params");
    }
    Some(message.object.to_line())
}

/// Whether the session's caller could still subscribe to the resource.
pub(super) fn may_follow(pool: &UpstreamPool, session: &Session, connection: &Connection, uri: &str) -> bool {
    let (caller, item) = (&session.caller, expose_name(&connection.upstream.id, uri));
    let server = caller
        .server
        .as_ref()
        .map(|known| pool.cluster.state().virtual_server(&caller.tenant, known.id.as_str()));
    pool.policy.may_call(caller, &item) && server.is_none_or(|now| now.is_some_and(|now| now.offers(&item)))
}

/// Maps an upstream's request for the client, or answers it in the gateway. `call_stream` is the stream of the call to
/// which the request belongs.
pub async fn request_out(
    session: Option<&Arc<Session>>,
    connection: &Arc<Connection>,
    message: Message,
    call_stream: Option<u64>,
) -> Option<Outgoing> {
    let Kind::Request { id, method } = &message.kind else { return None };
    if method == "ping" {
        let pong = RawObject::default()
            .with("jsonrpc", string("2.0"))
            .with("id", id.raw.clone())
            .with("result", RawObject::default().to_raw());
        reply_to_upstream(connection, &pong).await;
        return None;
    }
    let Some(session) = session.filter(|_| method != "roots/list" || connection.upstream.gets_roots()) else {
        // A shared upstream has many clients, so none of them can be asked.
        return decline(connection, id, &RpcError::no_such_method(method)).await;
    };
    let mut object = message.object.clone();
    session.tasks.show_related(&connection.upstream.id, &mut object, "params");
    if session.caller.sees_prefixes() {
        expose_sampling_request(&connection.upstream.id, &mut object);
        if let Some(mut params) = message.params().filter(|_| method == ALL_QUESTIONS) {
            expose_questions(&connection.upstream.id, &mut params);
            object.set("params", params.to_raw());
        }
    }
    match register_server_request(session, connection, id, object, call_stream) {
        Some(outgoing) => Some(outgoing),
        None => decline(connection, id, &RpcError::overloaded("client_requests", SERVER_REQUESTS_MAX)).await,
    }
}

fn register_server_request(
    session: &Arc<Session>,
    connection: &Arc<Connection>,
    id: &RequestId,
    mut object: RawObject,
    call_stream: Option<u64>,
) -> Option<Outgoing> {
    let params = object.object("params");
    let meta = params.as_ref().and_then(|params| params.object("_meta"));
    let token = meta.as_ref().and_then(|meta| meta.get("progressToken").map(ToOwned::to_owned));
    let number = session
        .add_server_request(|| ServerRequest::new(connection, id.raw.clone(), token.clone(), call_stream))?;
    let shown = string(&server_request_id(number));
    if let (Some(params), Some(meta), Some(_)) = (params, meta, token) {
        let meta = meta.with("progressToken", shown.clone());
        object.set("params", params.with("_meta", meta.to_raw()).to_raw());
    }
    object.set("id", shown);
    Some(Outgoing { message: object.to_line(), server_request: Some(number) })
}

/// Answers an upstream's request with an error, because the client will not get it.
pub async fn reject_server_request(session: &Arc<Session>, number: u64) {
    let Some(server_request) = session.take_server_request(number) else { return };
    if let Some(connection) = server_request.connection.upgrade() {
        let error = RpcError::new(code::BAD_REQUEST, "the client cannot be asked");
        reply_to_upstream(&connection, &error.to_object(server_request.id)).await;
    }
}

async fn decline(connection: &Arc<Connection>, id: &RequestId, error: &RpcError) -> Option<Outgoing> {
    reply_to_upstream(connection, &error.to_object(id.raw.clone())).await;
    None
}

async fn reply_to_upstream(connection: &Arc<Connection>, object: &RawObject) {
    if let Err(error) = connection.send_for_call(object).await {
        tracing::debug!(upstream = %connection.upstream.id, %error, "an upstream did not accept an answer");
    }
}

/// Changes the resource URIs in the member `inputRequests`.
pub fn expose_questions(upstream: &UpstreamId, holder: &mut RawObject) {
    let Some(questions) = holder.object("inputRequests") else { return };
    let exposed = questions.names().fold(RawObject::default(), |exposed, name| {
        let mut question = questions.object(name).unwrap_or_default();
        expose_sampling_request(upstream, &mut question);
        exposed.with(name, question.to_raw())
    });
    holder.set("inputRequests", exposed.to_raw());
}

fn expose_sampling_request(upstream: &UpstreamId, request: &mut RawObject) {
    let Some(mut params) = request.object("params").filter(|_| request.sorted("method") == SAMPLING) else {
        return;
    };
    let messages = expose_messages(upstream, &mut params);
    let tools = expose_each(&mut params, "tools", |tool| expose_meta(upstream, tool));
    if messages || tools {
        request.set("params", params.to_raw());
    }
}

/// Changes the resource URIs in a result to those that the client can read.
pub fn expose_result(upstream: &UpstreamId, target: &Target, result: &mut RawObject) {
    expose_meta(upstream, result);
    match target.method {
        Method::CallTool => expose_content(upstream, result),
        Method::GetPrompt => expose_messages(upstream, result),
        Method::ReadResource => {
            expose_each(result, "contents", |content| expose_requested_uri(upstream, target, content))
        }
        Method::Subscribe
        | Method::Unsubscribe
        | Method::Complete
        | Method::GetSkill
        | Method::ReadDirectory => false,
    };
}

/// Changes the resource URI in an error's data, which names the resource that was not found.
pub fn expose_error(upstream: &UpstreamId, target: &Target, answer: &mut RawObject) {
    let Some(mut error) = answer.object("error").filter(|_| target.kind == ItemKind::Resource) else {
        return;
    };
    let Some(mut data) = error.object("data") else { return };
    if expose_requested_uri(upstream, target, &mut data) {
        error.set("data", data.to_raw());
        answer.set("error", error.to_raw());
    }
}

/// Changes the member `uri`. If it is the resource that was asked for, it gets the form that the client used.
fn expose_requested_uri(upstream: &UpstreamId, target: &Target, object: &mut RawObject) -> bool {
    let Some(own_name) = object.text("uri") else { return false };
    let uri = if own_name == target.own_name {
        target.requested_name.clone()
    } else {
        expose_link(upstream, &own_name)
    };
    object.set("uri", string(&uri));
    true
}
