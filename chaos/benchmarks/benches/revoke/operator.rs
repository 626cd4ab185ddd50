//! Grants and revokes over one open connection to a node's admin port, so that no process start or handshake is measured.

use std::path::Path;
use std::sync::Arc;

use hyper_util::rt::TokioIo;
use only1mcp_proto::admin::roles_client::RolesClient;
use only1mcp_proto::admin::write_result::Wait;
use only1mcp_proto::admin::{CreateGrantRequest, RevokeGrantRequest, WriteOptions};
use only1mcp_proto::model::Grant;
use rustls::pki_types::ServerName;
use serde_json::Value;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tonic::transport::{Channel, Endpoint, Uri};

pub struct Operator {
    roles: RolesClient<Channel>,
    authorization: String,
}

impl Operator {
    /// `about` is the content of `dev.json`.
    pub async fn connect(about: &Value, node: usize) -> Self {
        let ca = Path::new(about["ca"].as_str().unwrap());
        let tls = TlsConnector::from(Arc::new(only1mcp_tls::tls::client_config(ca, None, &["h2"]).unwrap()));
        let connector = tower::service_fn(move |uri: Uri| {
            let tls = tls.clone();
            async move {
                let stream = TcpStream::connect(uri.authority().unwrap().as_str()).await?;
                stream.set_nodelay(true)?;
                let name = ServerName::try_from(uri.host().unwrap().to_owned()).unwrap();
                tls.connect(name, stream).await.map(TokioIo::new)
            }
        });
        // The connector does the TLS, of which tonic must not know.
        let url = about["nodes"][node]["admin_url"].as_str().unwrap().replace("https://", "http://");
        let channel = Endpoint::from_shared(url).unwrap().connect_with_connector(connector).await.unwrap();
        let authorization = format!("Bearer {}", about["root_key"].as_str().unwrap());
        Self { roles: RolesClient::new(channel), authorization }
    }

    /// Returns the grant's id once every node has it.
    pub async fn grant(&mut self, tenant: &str, principal: &str, role: &str) -> String {
        let (tenant, principal, role) = (tenant.to_owned(), principal.to_owned(), role.to_owned());
        let grant = Some(Grant { tenant, principal, role, ..Grant::default() });
        let request = self.request(CreateGrantRequest { options: options(true), grant });
        self.roles.create_grant(request).await.unwrap().into_inner().grant_id
    }

    pub async fn revoke(&mut self, tenant: &str, grant: String, wait: bool) {
        let request =
            self.request(RevokeGrantRequest { options: options(wait), tenant: tenant.to_owned(), grant });
        let result = self.roles.revoke_grant(request).await.unwrap().into_inner().result.unwrap();
        assert_eq!(result.wait(), if wait { Wait::Everywhere } else { Wait::NotAsked });
    }

    fn request<T>(&self, message: T) -> tonic::Request<T> {
        let mut request = tonic::Request::new(message);
        request.metadata_mut().insert("authorization", self.authorization.parse().unwrap());
        request
    }
}

fn options(wait: bool) -> Option<WriteOptions> {
    Some(WriteOptions { wait, ..WriteOptions::default() })
}
