//! Failover between the nodes that `--endpoint` names. A request goes to the node that answered last, and to the next
//! one if that node cannot be reached. Sending a request twice is safe: reads change nothing, and a write keeps its
//! `command_id`. The exception is a call of a tool, which goes to one node only.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll};

use bytes::Bytes;
use http::request::Parts;
use http::{Request, Response};
use http_body_util::{BodyExt as _, Full};
use only1mcp_proto::admin::tools_methods::CALL_TOOL;
use tokio::sync::Mutex;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::{Service, StdError};
use tonic::transport::Channel;
use tonic_types::StatusExt as _;
use tower::ServiceExt as _;

use super::session::Connection;
use super::version_check::{Release, is_write, refusal};

#[derive(Clone)]
pub struct Nodes(Arc<FailoverState>);

struct FailoverState {
    nodes: Vec<Node>,
    /// The position of the node that answered last.
    current: AtomicUsize,
    /// The body of the last write that a node was sent. Each attempt of a write has the same body.
    last_write: parking_lot::Mutex<Bytes>,
}

struct Node {
    /// The arguments of the command, with this node as the only endpoint.
    connection: Connection,
    channel: Mutex<Option<Channel>>,
    /// `None` before the node's first response, and after a failure: it may restart with another version.
    release: parking_lot::Mutex<Option<Release>>,
}

impl Node {
    async fn channel(&self) -> anyhow::Result<Channel> {
        let mut cached = self.channel.lock().await;
        if let Some(channel) = &*cached {
            return Ok(channel.clone());
        }
        let opened = self.connection.channel().await?;
        *cached = Some(opened.clone());
        Ok(opened)
    }

    async fn release(&self, channel: &Channel) -> Result<Release, Status> {
        let known = *self.release.lock();
        match known {
            Some(release) => Ok(release),
            None => Box::pin(Release::ask(channel.clone(), self.connection.request_timeout())).await,
        }
    }

    fn endpoint(&self) -> String {
        self.connection.endpoints().concat()
    }
}

impl Nodes {
    /// Connects to the first node that can be reached. Errors: no node can be reached.
    pub(crate) async fn connect(connection: &Connection) -> anyhow::Result<Self> {
        let node = |endpoint: String| Node {
            connection: Connection { endpoint: vec![endpoint], ..connection.clone() },
            channel: Mutex::default(),
            release: Default::default(),
        };
        let nodes: Vec<Node> = connection.endpoints().into_iter().map(node).collect();
        let shared = FailoverState { nodes, current: AtomicUsize::new(0), last_write: Default::default() };
        let mut failed: Option<anyhow::Error> = None;
        for (position, node) in shared.nodes.iter().enumerate() {
            if let Some(failure) = failed.take() {
                eprintln!("warning: {failure:#}; trying {}", node.endpoint());
            }
            shared.current.store(position, Ordering::Relaxed);
            failed = node.channel().await.err();
            if failed.is_none() {
                break;
            }
        }
        match failed {
            Some(failure) => Err(failure),
            None => Ok(Self(Arc::new(shared))),
        }
    }

    async fn send(&self, request: Request<Body>) -> Result<Response<Body>, StdError> {
        let FailoverState { nodes, current, .. } = &*self.0;
        let (parts, body) = request.into_parts();
        let body = body.collect().await?.to_bytes();
        let first = current.load(Ordering::Relaxed);
        let mut first_failure: Option<StdError> = None;
        for step in 0..nodes.len() {
            let position = (first + step) % nodes.len();
            let Some(node) = nodes.get(position) else { continue };
            let answered = match node.channel().await {
                Ok(channel) if parts.uri.path().ends_with(CALL_TOOL.name) => {
                    return Ok(channel.oneshot(assemble(&parts, &body)).await?);
                }
                Ok(channel) => Box::pin(self.send_to(node, channel, &parts, &body)).await,
                Err(failure) => Err(failure.into()),
            };
            match answered {
                Ok(response) => {
                    current.store(position, Ordering::Relaxed);
                    return Ok(response);
                }
                Err(failure) => {
                    let last = step + 1 == nodes.len();
                    if let Some(next) = nodes.get((position + 1) % nodes.len()).filter(|_| !last) {
                        let (dead, why) = (node.endpoint(), text_with_causes(&*failure));
                        eprintln!("warning: {dead} does not answer ({why}); trying {}", next.endpoint());
                    }
                    first_failure = first_failure.or(Some(failure));
                }
            }
        }
        Err(first_failure.unwrap_or_else(|| "no endpoint was given".into()))
    }

    /// Sends a request to one node. A write is checked against the node's release first. Every request is checked against
    /// its response, because a channel reconnects silently. A refusal is a response. Errors: the node does not answer.
    async fn send_to(
        &self,
        node: &Node,
        channel: Channel,
        head: &Parts,
        body: &Bytes,
    ) -> Result<Response<Body>, StdError> {
        let (endpoint, path) = (node.endpoint(), head.uri.path());
        if is_write(path) {
            let release = match node.release(&channel).await {
                Ok(release) => release,
                // The node's own refusal, as by a network rule.
                Err(status) if status.get_error_details().error_info().is_some() => {
                    return Ok(status.into_http());
                }
                Err(status) => return Err(status.into()),
            };
            let mut last_write = self.0.last_write.lock();
            if let Some(objection) = release.objection(&endpoint, path, body) {
                return Ok(refusal(objection, *last_write == body).into_http());
            }
            *last_write = body.clone();
        }
        let answered = super::progress::send(channel, assemble(head, body)).await;
        let release = answered.as_ref().ok().and_then(Release::of_response);
        *node.release.lock() = release;
        match release.and_then(|release| release.objection(&endpoint, path, body)) {
            Some(objection) => Ok(refusal(objection, is_write(path)).into_http()),
            None => answered,
        }
    }
}

fn assemble(head: &Parts, body: &Bytes) -> Request<Body> {
    Request::from_parts(head.clone(), Body::new(Full::new(body.clone())))
}

/// Returns the text of an error and its causes.
fn text_with_causes(error: &(dyn std::error::Error + 'static)) -> String {
    let causes = std::iter::successors(Some(error), |error| error.source());
    causes.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}

impl Service<Request<Body>> for Nodes {
    type Response = Response<Body>;
    type Error = StdError;
    type Future = Pin<Box<dyn Future<Output = Result<Response<Body>, StdError>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), StdError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let nodes = self.clone();
        Box::pin(async move {
            let path = request.uri().path().to_owned();
            crate::client::long_operation::with_progress(&path, Box::pin(nodes.send(request))).await
        })
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use only1mcp_proto::admin::WhoAmIRequest;
    use only1mcp_proto::admin::principals_client::PrincipalsClient;
    use tokio::runtime::Runtime;
    use tonic::Code;
    use tonic::service::Routes;
    use tonic::transport::Server;
    use tonic::transport::server::TcpIncoming;

    use super::*;

    /// Starts a server without services, which answers every call with `Unimplemented`. Server and connections end with
    /// the runtime.
    async fn node() -> (String, Runtime) {
        let runtime = Runtime::new().unwrap();
        let incoming = TcpIncoming::bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let endpoint = format!("http://{}", incoming.local_addr().unwrap());
        runtime.spawn(async move {
            Server::builder().add_routes(Routes::default()).serve_with_incoming(incoming).await.unwrap();
        });
        (endpoint, runtime)
    }

    #[tokio::test]
    async fn requests_go_past_a_dead_node() {
        let (first, first_runtime) = node().await;
        let (second, second_runtime) = node().await;
        let mut connection = Connection::with_key(&first, Path::new(""), "key");
        connection.endpoint.push(second.clone());
        let nodes = Nodes::connect(&connection).await.unwrap();
        let mut client = PrincipalsClient::new(nodes.clone());
        assert_eq!(client.who_am_i(WhoAmIRequest::default()).await.unwrap_err().code(), Code::Unimplemented);
        assert_eq!(nodes.0.current.load(Ordering::Relaxed), 0);

        // The first node dies after the client has connected to it.
        first_runtime.shutdown_background();
        for _ in 0..2 {
            assert_eq!(
                client.who_am_i(WhoAmIRequest::default()).await.unwrap_err().code(),
                Code::Unimplemented
            );
            assert_eq!(nodes.0.current.load(Ordering::Relaxed), 1);
        }
        // The first node is dead before the client connects.
        let nodes = Nodes::connect(&connection).await.unwrap();
        assert_eq!(nodes.0.current.load(Ordering::Relaxed), 1);

        second_runtime.shutdown_background();
        assert_ne!(client.who_am_i(WhoAmIRequest::default()).await.unwrap_err().code(), Code::Unimplemented);
        assert!(Nodes::connect(&connection).await.is_err());
    }
}
