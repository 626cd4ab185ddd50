//! The connection to the server: endpoint, credentials, and how fresh the state behind an answer must be.

use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, bail};
use clap::{Args, ValueEnum};
use hyper_util::rt::TokioIo;
use only1mcp_client::{AdminClient, Api};
use only1mcp_outbound::Connector;
use only1mcp_proto::admin as pb;
use only1mcp_proto::grpc::progress::WAIT_HEADER;
use rustls::pki_types::ServerName;
use tokio_rustls::TlsConnector;
use tonic::body::Body;
use tonic::codegen::StdError;
use tonic::metadata::{Ascii, MetadataValue};
use tonic::service::Interceptor;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::{Channel, Endpoint, Uri};
use tonic::{Request, Status};

use super::failover::Nodes;
use super::{long_operation, outbound, public};
use crate::audit::WALK;
use crate::output::{Output, Printer};
use crate::parse;
use crate::variable;

const ENDPOINT: &str = "https://127.0.0.1:7402";
pub(super) const TIMEOUT_DEFAULT: Duration = Duration::from_secs(10);
const CONNECT: Duration = Duration::from_secs(5);

#[derive(Args, Debug, Clone)]
#[command(next_help_heading = "Connection")]
pub struct Connection {
    /// The admin address of any node, as https://HOST:PORT (http:// on loopback). May be repeated or separated by
    /// commas: if a node does not answer, the next one is tried.
    ///
    /// The default is https://127.0.0.1:7402. If that is not usable, commands about your own data go to the public
    /// address of your login, or to ONLY1MCP_URL with a key.
    #[arg(long, global = true, value_delimiter = ',', env = variable("ONLY1MCP_ENDPOINT"))]
    pub endpoint: Vec<String>,
    /// Certificates of the authority that signed the nodes' certificates.
    #[arg(long, global = true, value_name = "FILE", env = variable("ONLY1MCP_CA"))]
    pub ca: Option<PathBuf>,
    /// API key. The environment or a file is safer: every process on the host can read arguments.
    #[arg(long, global = true, env = variable("ONLY1MCP_KEY"), hide_env_values = true)]
    pub key: Option<String>,
    /// A file that holds the API key. It takes precedence over `--key` and its environment variable.
    #[arg(long, global = true, value_name = "FILE")]
    pub key_file: Option<PathBuf>,
    /// Client certificate, instead of a key.
    #[arg(long, global = true, value_name = "FILE", requires = "cert_key", env = variable("ONLY1MCP_CERT"))]
    pub cert: Option<PathBuf>,
    /// The client certificate's private key.
    #[arg(long, global = true, value_name = "FILE", env = variable("ONLY1MCP_CERT_KEY"))]
    pub cert_key: Option<PathBuf>,
    /// How long one request may take, such as 500ms, 10s or 2m. Default: 10s, and 110s for long operations such as
    /// apply. By default, a query or report also waits while its node catches up.
    #[arg(long, global = true, value_parser = parse::duration_or_seconds)]
    pub timeout: Option<u64>,
    /// The consistency level of reads.
    #[arg(long, global = true, value_enum, default_value_t)]
    pub consistency: Level,
    /// With `--consistency local`: the maximum staleness of the state, such as 500ms or 10s.
    #[arg(long, global = true, value_parser = parse::duration_or_seconds)]
    pub staleness_max: Option<u64>,
    /// With `--consistency local`: the `log_index` of a write (see `--output json`) that the read must include.
    #[arg(long, global = true)]
    pub revision_min: Option<u64>,
}

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Level {
    #[default]
    Linearizable,
    Lease,
    Local,
}

/// Adds credentials and deadline to each request.
#[derive(Clone)]
pub struct Credentials {
    bearer: Option<MetadataValue<Ascii>>,
    /// `None` unless the user gave one.
    timeout: Option<Duration>,
}

impl Credentials {
    fn added_to<S>(self, service: S) -> Api
    where
        S: tower::Service<
                http::Request<Body>,
                Response = http::Response<Body>,
                Error = StdError,
                Future: Send,
            >,
        S: Clone + Send + Sync + 'static,
    {
        Api::new(InterceptedService::new(service, self)).with(long_operation::mark)
    }
}

impl Interceptor for Credentials {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        if let Some(bearer) = &self.bearer {
            request.metadata_mut().insert("authorization", bearer.clone());
        }
        if let Some(timeout) = self.timeout {
            let ms = u64::try_from(timeout.as_millis()).unwrap_or(u64::MAX);
            request.metadata_mut().insert(WAIT_HEADER, ms.into());
        }
        // Some streams set a longer deadline of their own.
        if request.metadata().get("grpc-timeout").is_none() {
            let is_long = request.extensions().get::<long_operation::LongOperation>().is_some();
            request.set_timeout(self.timeout.unwrap_or(if is_long { WALK } else { TIMEOUT_DEFAULT }));
        }
        Ok(request)
    }
}

/// An open connection, and the printer for its answers.
pub struct Session {
    client: AdminClient,
    pub(crate) printer: Printer,
    pub(crate) given_timeout_ms: Option<u64>,
    /// Set if requests go to the public port.
    public_address: Option<only1::Address>,
}

impl Deref for Session {
    type Target = AdminClient;

    fn deref(&self) -> &AdminClient {
        &self.client
    }
}

impl Session {
    /// Returns the timeout of a request that may read many records.
    pub(crate) fn long_timeout(&self) -> Duration {
        self.given_timeout_ms.map_or(WALK, Duration::from_millis)
    }

    /// Whether requests go to the public address of `tenant`, which is empty for one's own.
    pub(crate) fn is_public_for(&self, tenant: &str) -> bool {
        self.public_address.as_ref().is_some_and(|address| tenant.is_empty() || address.tenant() == tenant)
    }

    pub(crate) async fn open(connection: &Connection, output: Output) -> anyhow::Result<Self> {
        let caller = connection.public_caller().await?;
        let public_address = caller.as_ref().map(|caller| caller.address().clone());
        let api = match caller {
            Some(caller) => {
                Credentials { bearer: None, timeout: connection.timeout.map(Duration::from_millis) }
                    .added_to(tower::service_fn(move |request| public::send(caller.clone(), request)))
            }
            None => connection.api().await?,
        };
        Ok(Self {
            client: AdminClient::new(api, connection.request_timeout())
                .with_consistency(connection.read_consistency()?),
            printer: Printer::new(output),
            given_timeout_ms: connection.timeout,
            public_address,
        })
    }
}

impl Connection {
    /// Returns the connection that `--endpoint`, `--ca` and `--key` describe.
    pub fn with_key(endpoint: &str, ca: &Path, key: &str) -> Self {
        Self {
            endpoint: vec![endpoint.to_owned()],
            ca: Some(ca.to_owned()),
            key: Some(key.to_owned()),
            key_file: None,
            cert: None,
            cert_key: None,
            timeout: None,
            consistency: Level::default(),
            staleness_max: None,
            revision_min: None,
        }
    }

    /// Connects to the server.
    /// Errors: a bad endpoint, unreadable files or a network failure; the message says which.
    pub async fn api(&self) -> anyhow::Result<Api> {
        let credentials =
            Credentials { bearer: self.bearer().await?, timeout: self.timeout.map(Duration::from_millis) };
        Ok(credentials.added_to(Nodes::connect(self).await?))
    }

    pub(crate) fn request_timeout(&self) -> Duration {
        self.timeout.map_or(TIMEOUT_DEFAULT, Duration::from_millis)
    }

    /// Returns the endpoints that were given, or else the default one.
    pub(crate) fn endpoints(&self) -> Vec<String> {
        let named =
            self.endpoint.iter().map(|endpoint| endpoint.trim()).filter(|endpoint| !endpoint.is_empty());
        let named: Vec<String> = named.map(str::to_owned).collect();
        if named.is_empty() { vec![ENDPOINT.to_owned()] } else { named }
    }

    pub(super) fn has_endpoint(&self) -> bool {
        self.endpoint.iter().any(|endpoint| !endpoint.trim().is_empty())
    }

    pub(crate) fn has_key(&self) -> bool {
        self.key_file.is_some() || self.key.as_ref().is_some_and(|key| !key.trim().is_empty())
    }

    pub(crate) fn given_key(&self) -> anyhow::Result<Option<String>> {
        let given = self.key.as_deref().map(str::trim).filter(|key| !key.is_empty()).map(str::to_owned);
        Ok(self.key_file.as_deref().map(read_key).transpose()?.or(given))
    }

    async fn bearer(&self) -> anyhow::Result<Option<MetadataValue<Ascii>>> {
        let key = match self.given_key()? {
            Some(key) => key,
            None => match crate::identity::login::token(self).await {
                Ok(Some(token)) if self.cert.is_none() => token,
                Ok(_) => return Ok(None),
                Err(_) if self.cert.is_some() => return Ok(None),
                Err(error) => return Err(error),
            },
        };
        let mut value: MetadataValue<Ascii> =
            format!("Bearer {}", key.trim()).parse().context("the API key contains invalid characters")?;
        value.set_sensitive(true);
        Ok(Some(value))
    }

    fn read_consistency(&self) -> anyhow::Result<pb::Consistency> {
        use pb::consistency::Level as Wire;
        if self.consistency != Level::Local && (self.staleness_max.is_some() || self.revision_min.is_some()) {
            bail!("--staleness-max and --revision-min require --consistency local");
        }
        let level = match self.consistency {
            Level::Linearizable => Wire::Linearizable,
            Level::Lease => Wire::Lease,
            Level::Local => Wire::Local,
        };
        Ok(pb::Consistency {
            level: level.into(),
            staleness_ms_max: self.staleness_max.unwrap_or_default(),
            revision_min: self.revision_min.unwrap_or_default(),
        })
    }

    /// Opens a gRPC channel to the first endpoint.
    pub(crate) async fn channel(&self) -> anyhow::Result<Channel> {
        let named = self.endpoints().into_iter().next().context("no endpoint was given")?;
        let (host, port) = Self::host_and_port(&named)?;
        let uri: Uri = named.parse()?;
        let tls = match uri.scheme_str() {
            Some("https") => Some(self.tls(&host, &["h2"])?),
            Some("http") if is_loopback(&host) => None,
            Some("http") => {
                bail!("http:// is for loopback addresses only: the API key would be sent in the clear")
            }
            _ => bail!("{named} must begin with https:// or http://"),
        };
        let endpoint = Endpoint::from(uri).connect_timeout(CONNECT);
        let tcp = outbound::connector()?;
        let connector = tower::service_fn(move |_: Uri| {
            let (tcp, host, tls) = (tcp.clone(), host.clone(), tls.clone());
            async move { connect(&tcp, &host, port, tls).await.map(TokioIo::new) }
        });
        let connecting = endpoint.connect_with_connector(connector).await;
        connecting.with_context(|| format!("cannot connect to {named}"))
    }

    pub(crate) fn host_and_port(endpoint: &str) -> anyhow::Result<(String, u16)> {
        let uri: Uri = endpoint.parse().with_context(|| format!("{endpoint} is not a valid address"))?;
        let host = uri.host().with_context(|| format!("{endpoint} names no host"))?;
        let host = host.trim_start_matches('[').trim_end_matches(']').to_owned();
        let usual = if uri.scheme_str() == Some("http") { 80 } else { 443 };
        Ok((host, uri.port_u16().unwrap_or(usual)))
    }

    /// Opens a stream of bytes to an endpoint, for any protocol.
    pub(crate) async fn stream(&self, endpoint: &str, secure: bool) -> anyhow::Result<Stream> {
        let (host, port) = Self::host_and_port(endpoint)?;
        let tls = if secure { Some(self.tls(&host, &[])?) } else { None };
        Ok(connect(&outbound::connector()?, &host, port, tls).await?)
    }

    fn tls(&self, host: &str, protocols: &[&str]) -> anyhow::Result<(TlsConnector, ServerName<'static>)> {
        let ca: &Path = self.ca.as_deref().context(
            "--ca (or ONLY1MCP_CA) is needed to verify the node's admin port. For your own data alone, log in, or set ONLY1MCP_URL and a key",
        )?;
        let identity = self.cert.as_deref().zip(self.cert_key.as_deref());
        let config = only1mcp_tls::tls::client_config(ca, identity, protocols)?;
        let name = ServerName::try_from(host.to_owned())
            .with_context(|| format!("{host} is not a valid host name"))?;
        Ok((TlsConnector::from(Arc::new(config)), name))
    }
}

pub(crate) type Stream = Box<dyn Duplex>;

/// A stream of bytes in both directions, plain or under TLS.
pub(crate) trait Duplex: tokio::io::AsyncRead + tokio::io::AsyncWrite + Send + Unpin {}

impl<T: tokio::io::AsyncRead + tokio::io::AsyncWrite + Send + Unpin> Duplex for T {}

async fn connect(
    connector: &Connector,
    host: &str,
    port: u16,
    tls: Option<(TlsConnector, ServerName<'static>)>,
) -> std::io::Result<Stream> {
    let stream = Box::pin(connector.tcp(host, port)).await.map_err(std::io::Error::other)?;
    Ok(match tls {
        None => Box::new(stream),
        Some((connector, name)) => Box::new(connector.connect(name, stream).await?),
    })
}

fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.parse::<std::net::IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

/// Reads the API key from a file that holds it as `ctl key create` prints it.
fn read_key(file: &Path) -> anyhow::Result<String> {
    let text = only1mcp_text::read(file)?;
    let mut lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    let key = lines.next().with_context(|| format!("{} is empty", file.display()))?;
    if lines.next().is_some() {
        bail!("{} must contain only the API key, on one line", file.display());
    }
    Ok(key.to_owned())
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser, Debug)]
    struct Typed {
        #[command(flatten)]
        connection: Connection,
    }

    #[test]
    fn endpoints_are_repeated_or_separated_by_commas() {
        let typed =
            |args: &[&str]| Typed::try_parse_from([&["ctl"], args].concat()).unwrap().connection.endpoints();
        assert_eq!(
            typed(&["--endpoint", "https://a:1", "--endpoint", "https://b:1"]),
            ["https://a:1", "https://b:1"]
        );
        assert_eq!(typed(&["--endpoint", "https://a:1, https://b:1,"]), ["https://a:1", "https://b:1"]);
        assert_eq!(typed(&["--endpoint", ""]), [ENDPOINT]);
    }

    #[test]
    fn key_file_must_hold_one_line() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("key");
        let read = |text: &str| {
            std::fs::write(&file, text).unwrap();
            read_key(&file).map_err(|error| error.to_string())
        };
        assert_eq!(read("o1_a_b\n").as_deref(), Ok("o1_a_b"));
        assert_eq!(read("\u{feff}o1_a_b\r\n\r\n").as_deref(), Ok("o1_a_b"));
        assert!(read(" \n").unwrap_err().contains("is empty"));
        assert!(read("key k1 is made\no1_a_b\n").unwrap_err().contains("one line"));
    }

    #[tokio::test]
    async fn only_long_operations_get_the_long_timeout() {
        let echo = tower::service_fn(|request: http::Request<Body>| async move {
            let timeout = request.headers()["grpc-timeout"].to_str().unwrap();
            Err(StdError::from(Status::aborted(timeout)))
        });
        let client =
            AdminClient::new(Credentials { bearer: None, timeout: None }.added_to(echo), TIMEOUT_DEFAULT);
        let long = client.call_once(pb::ApplyRequest::default()).await.unwrap_err();
        let short = client.call_once(pb::GetRecordRequest::default()).await.unwrap_err();
        assert_eq!([long.message(), short.message()], ["110000m", "10000000u"]);
    }
}
