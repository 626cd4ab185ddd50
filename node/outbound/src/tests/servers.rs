//! Sample certificates, and servers with fixed answers.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::Request;
use parking_lot::Mutex;
use rcgen::{BasicConstraints, Certificate, CertificateParams, DnType, IsCa, Issuer, KeyPair};
use rustls::server::WebPkiClientVerifier;
use rustls::{RootCertStore, ServerConfig, SupportedProtocolVersion};
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncWrite, AsyncWriteExt as _, BufReader};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

use crate::{ClientIdentity, Connector, Outbound, OutboundError, Pin, Settings};

pub(super) const PATIENCE: Duration = Duration::from_secs(60);
type Heads = Arc<Mutex<Vec<String>>>;

pub(super) fn configured(section: Value) -> Connector {
    let settings = Settings::from_config(&serde_json::from_value(section).unwrap()).unwrap();
    Connector::new(PATIENCE).with_settings(Arc::new(settings))
}

pub(super) async fn get(client: &Outbound, url: &str) -> Result<Bytes, OutboundError> {
    let (client, request) = (client.clone(), Request::get(url).body(Default::default()).unwrap());
    Ok(tokio::spawn(async move { client.fetch(request, PATIENCE, 100).await }).await.unwrap()?.into_body())
}

pub(super) async fn await_reload() {
    tokio::time::pause();
    tokio::time::advance(crate::reload::RELOAD_INTERVAL).await;
    tokio::time::resume();
}

pub(super) fn ok(body: &str) -> String {
    format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n{body}", body.len())
}

async fn answer(stream: impl AsyncRead + AsyncWrite + Unpin, response: String, heads: Heads) -> Option<()> {
    let (mut stream, mut head) = (BufReader::new(stream), String::new());
    while stream.read_line(&mut head).await.ok()? > 0 {
        if head.ends_with("\r\n\r\n") {
            heads.lock().push(std::mem::take(&mut head));
            stream.write_all(response.as_bytes()).await.ok()?;
        }
    }
    None
}

/// Gives every request the same response. Returns its port and the requests.
pub(super) async fn answering(ip: &str, response: &str) -> (u16, Heads) {
    let (listener, heads) = (TcpListener::bind((ip, 0)).await.unwrap(), Heads::default());
    let (port, response, seen) = (listener.local_addr().unwrap().port(), response.to_owned(), heads.clone());
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(answer(stream, response.clone(), seen.clone()));
        }
    });
    (port, heads)
}

pub(super) struct Sample {
    pub(super) certificate: Certificate,
    pub(super) key: KeyPair,
    params: CertificateParams,
}

impl Sample {
    /// A certificate for 127.0.0.1. Without an issuer it is marked as a CA, as `openssl req -x509` does.
    pub(super) fn new(issuer: Option<&Self>, edit: fn(&mut CertificateParams)) -> Self {
        let (mut params, key) =
            (CertificateParams::new(["127.0.0.1".to_owned()]).unwrap(), KeyPair::generate().unwrap());
        edit(&mut params);
        let certificate = match issuer {
            Some(issuer) => params.signed_by(&key, &Issuer::from_params(&issuer.params, &issuer.key)),
            None => {
                params.distinguished_name.push(DnType::CommonName, "Sample CA");
                params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
                params.self_signed(&key)
            }
        };
        Self { certificate: certificate.unwrap(), key, params }
    }

    pub(super) fn pin(&self) -> Pin {
        Pin::of(self.certificate.der())
    }

    pub(super) fn identity(&self) -> ClientIdentity {
        ClientIdentity::from_pem(self.certificate.pem().as_bytes(), self.key.serialize_pem().as_bytes())
            .unwrap()
    }

    /// Serves HTTPS, and answers with the fingerprint of the client's certificate. Returns its URL.
    pub(super) async fn serve(
        &self,
        version: &'static SupportedProtocolVersion,
        clients: Option<&Self>,
    ) -> String {
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let verifier = clients.map_or_else(WebPkiClientVerifier::no_client_auth, |authority| {
            let mut roots = RootCertStore::empty();
            roots.add(authority.certificate.der().clone()).unwrap();
            WebPkiClientVerifier::builder_with_provider(roots.into(), provider.clone()).build().unwrap()
        });
        let config = ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(&[version])
            .unwrap()
            .with_client_cert_verifier(verifier)
            .with_single_cert(
                vec![self.certificate.der().clone()],
                self.key.serialize_der().try_into().unwrap(),
            );
        let acceptor = TlsAcceptor::from(Arc::new(config.unwrap()));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("https://{}/", listener.local_addr().unwrap());
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                stream.set_nodelay(true).unwrap();
                let Ok(stream) = acceptor.accept(stream).await else { continue };
                let client =
                    stream.get_ref().1.peer_certificates().map(|chain| Pin::of(&chain[0]).to_string());
                tokio::spawn(answer(stream, ok(&client.unwrap_or_default()), Heads::default()));
            }
        });
        url
    }
}
