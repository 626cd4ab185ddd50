//! Connections between the nodes of one process, in memory. The connecting node's name replaces its certificate.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use futures_util::stream;
use only1mcp_consensus::{Connector, PeerIdentity, PeerIo, PeerService, PeerTarget};
use only1mcp_proto::peer::peer_server::PeerServer;
use parking_lot::{Mutex, MutexGuard};
use tonic::service::interceptor::InterceptedService;

const BUFFER_BYTES: usize = 1 << 20;

type Services = BTreeMap<String, PeerServer<PeerService>>;

/// The peer services of the running nodes, by node name.
#[derive(Clone, Default)]
pub struct Network(Arc<Mutex<Services>>);

impl Network {
    fn services(&self) -> MutexGuard<'_, Services> {
        self.0.lock()
    }

    pub fn attach(&self, name: &str, service: PeerServer<PeerService>) {
        self.services().insert(name.to_owned(), service);
    }

    pub fn detach(&self, name: &str) {
        self.services().remove(name);
    }

    pub fn connector(&self, name: &str) -> Arc<dyn Connector> {
        let identity = PeerIdentity { name: name.to_owned(), node: None };
        Arc::new(Endpoint { network: self.clone(), identity })
    }
}

struct Endpoint {
    network: Network,
    identity: PeerIdentity,
}

impl Connector for Endpoint {
    fn connect(&self, target: PeerTarget) -> BoxFuture<'static, io::Result<Box<dyn PeerIo>>> {
        let (service, identity) = (self.network.services().get(&target.name).cloned(), self.identity.clone());
        Box::pin(async move {
            let service = service.ok_or(io::ErrorKind::ConnectionRefused)?;
            let identify = move |mut request: tonic::Request<()>| {
                request.extensions_mut().insert(identity.clone());
                Ok(request)
            };
            let (client, server) = tokio::io::duplex(BUFFER_BYTES);
            tokio::spawn(
                tonic::transport::Server::builder()
                    .add_service(InterceptedService::new(service, identify))
                    .serve_with_incoming(stream::iter([io::Result::Ok(server)])),
            );
            Ok(Box::new(client) as Box<dyn PeerIo>)
        })
    }
}
