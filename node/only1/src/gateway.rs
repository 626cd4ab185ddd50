//! HTTP requests to a tenant's public address. They follow the proxy variables, and never a redirect.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;
use ureq::config::Config;
use ureq::http::header::{AUTHORIZATION, CONTENT_TYPE};
use ureq::http::{Request, Response, Uri};
use ureq::tls::{Certificate, PemItem, RootCerts, TlsConfig, parse_pem};
use ureq::unversioned::resolver::{DefaultResolver, ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::{DefaultConnector, NextTimeout};
use ureq::{Agent, Body, Proxy};

use crate::{Address, Failure, value_of};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(20);
const ANSWER_BYTES_MAX: u64 = 256 << 20;

/// A tenant's public address, and how to reach it.
#[derive(Clone, Debug)]
pub struct Gateway {
    pub address: Address,
    /// The absolute path of the authorities that are trusted besides the system's.
    pub ca: Option<PathBuf>,
    /// The routes that are tried in turn; `None` is a direct connection.
    proxies: Vec<Option<Proxy>>,
    tls: TlsConfig,
    timeout: Duration,
    rotation: Rotation,
}

/// Resolves a name, and starts with the address at this position.
#[derive(Clone, Copy, Debug)]
struct Rotation(usize);

impl Resolver for Rotation {
    fn resolve(
        &self,
        uri: &Uri,
        config: &Config,
        timeout: NextTimeout,
    ) -> Result<ResolvedSocketAddrs, ureq::Error> {
        let mut addresses = DefaultResolver::default().resolve(uri, config, timeout)?;
        if self.0 > 0 {
            // A name server may rotate them too.
            addresses.sort_unstable();
            let first = self.0.checked_rem(addresses.len()).unwrap_or_default();
            addresses.rotate_left(first);
        }
        Ok(addresses)
    }
}

impl Gateway {
    pub fn new(address: Address, ca: Option<&Path>) -> Result<Self, Failure> {
        let is_secure = address.origin().starts_with("https:");
        let mut roots = if is_secure { system_certificates() } else { Vec::new() };
        roots.extend(ca.filter(|_| is_secure).map(read_certificates).transpose()?.into_iter().flatten());
        let tls = TlsConfig::builder()
            .root_certs(RootCerts::from(roots))
            .unversioned_rustls_crypto_provider(Arc::new(rustls::crypto::aws_lc_rs::default_provider()));
        let (ca, proxy) = (ca.and_then(|ca| std::path::absolute(ca).ok()), proxy_for(&address)?);
        Ok(Self {
            address,
            ca,
            proxies: vec![proxy],
            tls: tls.build(),
            timeout: ANSWER_TIMEOUT,
            rotation: Rotation(0),
        })
    }

    /// Sets how long a request may take.
    pub fn with_timeout(&self, timeout: Duration) -> Self {
        Self { timeout, ..self.clone() }
    }

    /// Prefers another of the host's addresses for each attempt, because a node can accept connections and still fail.
    pub(crate) fn rotated(self, attempt: usize) -> Self {
        Self { rotation: Rotation(attempt), ..self }
    }

    /// Returns the URL of the proxy that the environment names for this gateway.
    pub(crate) fn proxy(&self) -> Option<String> {
        self.proxies.last()?.as_ref().map(|proxy| proxy.uri().to_string())
    }

    /// Tries this proxy first if the environment names none. Some agents hide all variables from `only1 token`.
    pub(crate) fn with_fallback_proxy(mut self, url: Option<&str>) -> Self {
        if let Some(url) = url.filter(|_| self.proxy().is_none() && Proxy::try_from_env().is_none()) {
            self.proxies.insert(0, Proxy::new(url).ok());
        }
        self
    }

    /// Posts a form to a path below the tenant, such as `token`, and returns the answer's JSON.
    pub fn post_form(&self, path: &str, form: &[(&str, &str)]) -> Result<Value, Failure> {
        let body = form_urlencoded::Serializer::new(String::new()).extend_pairs(form).finish();
        self.read_json(&self.post(path, None, "application/x-www-form-urlencoded", body.into())?)
    }

    /// Like [`Gateway::post_form`], for JSON.
    pub fn post_json(&self, path: &str, bearer: Option<&str>, body: &Value) -> Result<Value, Failure> {
        self.read_json(&self.post(path, bearer, "application/json", body.to_string().into())?)
    }

    /// Returns the answer, whatever its status.
    pub fn post(
        &self,
        path: &str,
        bearer: Option<&str>,
        content_type: &str,
        body: Vec<u8>,
    ) -> Result<Response<Vec<u8>>, Failure> {
        let mut request =
            Request::post(format!("{}/{path}", self.address)).header(CONTENT_TYPE, content_type);
        if let Some(bearer) = bearer {
            request = request.header(AUTHORIZATION, format!("Bearer {bearer}"));
            // The API would give up after 10 seconds, also on a tool.
            request = request.header("Connect-Timeout-Ms", self.timeout.as_millis().to_string());
        }
        let invalid = |_| Failure::new("INVALID", "the key contains invalid characters");
        let (head, body) = self.open(&request.body(body).map_err(invalid)?)?.into_parts();
        let body = body.into_with_config().limit(ANSWER_BYTES_MAX).read_to_vec();
        Ok(Response::from_parts(head, body.map_err(|error| self.explain(&error))?))
    }

    /// Returns the answer as soon as it begins.
    pub(crate) fn open(&self, request: &Request<Vec<u8>>) -> Result<Response<Body>, Failure> {
        let mut outcome = Err(ureq::Error::ConnectionFailed);
        for proxy in &self.proxies {
            outcome = self.send(proxy.clone(), request.clone());
            // A request that may have arrived is not repeated, because a refresh token works once.
            if !outcome.as_ref().is_err_and(is_unsent) {
                break;
            }
        }
        outcome.map_err(|error| self.explain(&error))
    }

    /// Each request has its own connection: the gateway may close an idle one just as a code is redeemed.
    fn send(&self, proxy: Option<Proxy>, request: Request<Vec<u8>>) -> Result<Response<Body>, ureq::Error> {
        let config = Agent::config_builder()
            .user_agent(concat!("only1/", env!("CARGO_PKG_VERSION")))
            .tls_config(self.tls.clone())
            .proxy(proxy)
            .max_redirects(0)
            .http_status_as_error(false)
            .timeout_connect(Some(CONNECT_TIMEOUT))
            .timeout_global(Some(self.timeout));
        Agent::with_parts(config.build(), DefaultConnector::default(), self.rotation).run(request)
    }

    fn explain(&self, error: &ureq::Error) -> Failure {
        let (origin, why) = (self.address.origin(), error.to_string());
        if why.contains("invalid peer certificate") {
            let advice =
                "if your company has its own authority, pass its certificate with --ca or ONLY1MCP_CA";
            return Failure::new("UNTRUSTED_CERTIFICATE", format!("cannot verify {origin}: {why}; {advice}"));
        }
        let route = match self.proxies.last() {
            Some(Some(proxy)) => format!(" through the proxy {}:{}", proxy.host(), proxy.port()),
            _ => String::new(),
        };
        let advice = "check the address, your VPN and HTTPS_PROXY";
        Failure::new("UNREACHABLE", format!("cannot reach {origin}{route}: {why}; {advice}"))
    }

    /// Reads an answer of OAuth or of the Connect protocol.
    fn read_json(&self, answer: &Response<Vec<u8>>) -> Result<Value, Failure> {
        let status = answer.status();
        let body: Value = serde_json::from_slice(answer.body()).unwrap_or_default();
        if status.is_success() && body.is_object() {
            return Ok(body);
        }
        let either = |one, other| text_of(&body, one).or(text_of(&body, other));
        let failure = match either("reason", "error") {
            Some(code) => Failure::new(code, either("message", "error_description").unwrap_or(code)),
            None => Failure::new(
                "UNEXPECTED_ANSWER",
                format!("{} answers {status}: is it the address that MCP clients use?", self.address),
            ),
        };
        Err(Failure { status: Some(status.as_u16()), ..failure })
    }
}

pub fn text_of<'t>(object: &'t Value, name: &str) -> Option<&'t str> {
    object.get(name).and_then(Value::as_str)
}

fn is_unsent(error: &ureq::Error) -> bool {
    use std::io::ErrorKind::{ConnectionReset, UnexpectedEof};
    match error {
        ureq::Error::Io(error) => ![ConnectionReset, UnexpectedEof].contains(&error.kind()),
        ureq::Error::Timeout(phase) => matches!(phase, ureq::Timeout::Resolve | ureq::Timeout::Connect),
        other => matches!(
            other,
            ureq::Error::HostNotFound | ureq::Error::ConnectionFailed | ureq::Error::ConnectProxyFailed(_)
        ),
    }
}

/// `ONLY1MCP_PROXY` is for every connection. The standard variables are not for this machine's own addresses.
fn proxy_for(address: &Address) -> Result<Option<Proxy>, Failure> {
    if let Some(url) = value_of("ONLY1MCP_PROXY") {
        let invalid = |_| Failure::new("INVALID", "ONLY1MCP_PROXY is not a URL such as http://HOST:PORT");
        return Proxy::new(&url).map(Some).map_err(invalid);
    }
    let uri: Uri = address.origin().parse().unwrap_or_default();
    let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
    let is_local = host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback());
    Ok(Proxy::try_from_env().filter(|proxy| !is_local && !proxy.is_no_proxy(&uri)))
}

#[cfg(feature = "system-certificates")]
fn system_certificates() -> Vec<Certificate<'static>> {
    rustls_native_certs::load_native_certs()
        .certs
        .iter()
        .map(|der| Certificate::from_der(der).to_owned())
        .collect()
}

#[cfg(not(feature = "system-certificates"))]
fn system_certificates() -> Vec<Certificate<'static>> {
    let file = value_of("SSL_CERT_FILE").unwrap_or_else(|| "/etc/ssl/cert.pem".to_owned());
    read_certificates(Path::new(&file)).unwrap_or_default()
}

fn read_certificates(file: &Path) -> Result<Vec<Certificate<'static>>, Failure> {
    let text =
        only1mcp_text::read_pem(file).map_err(|error| Failure::new("INVALID_CA", error.to_string()))?;
    let found: Vec<_> = parse_pem(text.as_bytes())
        .filter_map(|item| if let Ok(PemItem::Certificate(one)) = item { Some(one) } else { None })
        .collect();
    match found.is_empty() {
        true => {
            Err(Failure::new("INVALID_CA", format!("{} has no certificate in PEM format", file.display())))
        }
        false => Ok(found),
    }
}
