//! `ctl login` and `ctl logout`: administers in the name of a person who logs in at its company's provider. The tokens
//! stay in a file that this person alone can read.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use clap::Args;
use http::header::CONTENT_TYPE;
use http::{Method, Request, Response, StatusCode};
use http_body_util::Full;
use only1mcp_outbound::oauth::{TokenClient, TokenError, TokenErrorKind, Tokens};
use only1mcp_outbound::{Connector, Outbound};
use only1mcp_storage::atomic_file::{AtomicFile, Temporary};
use only1mcp_tls::host::HostClock;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Duration, timeout};
use url::Url;

use crate::client::session::Connection;

const ANSWER: Duration = Duration::from_secs(20);
const ANSWER_BYTES_MAX: usize = 256 << 10;
/// How long the person may take.
const PERSON: Duration = Duration::from_secs(600);
/// A token that expires sooner is renewed.
const RENEW_MS: u64 = 60_000;

#[derive(Args, Debug)]
pub struct LoginArgs {
    /// The address at which people of your tenant connect their MCP clients, such as
    /// https://mcp.example.com/t/acme/mcp.
    url: String,
    /// Only print the address to open.
    #[arg(long)]
    no_browser: bool,
}

/// The login state that is saved between commands.
#[derive(Serialize, Deserialize)]
struct SavedLogin {
    /// The admin addresses that it is for. No other server gets the token.
    endpoints: Vec<String>,
    issuer: String,
    client_id: String,
    access_token: String,
    refresh_token: String,
    /// Units: milliseconds since the Unix epoch.
    good_until: u64,
}

/// The file that stores the tokens; `None` if the user has no configuration directory.
fn place() -> Option<PathBuf> {
    let directory = |name: &str| std::env::var_os(name).filter(|path| !path.is_empty()).map(PathBuf::from);
    let config = directory("XDG_CONFIG_HOME").or_else(|| Some(directory("HOME")?.join(".config")))?;
    Some(config.join("only1mcp").join("login.json"))
}

impl SavedLogin {
    fn read() -> anyhow::Result<Option<Self>> {
        let Some(path) = place().filter(|path| path.exists()) else { return Ok(None) };
        let text = std::fs::read(&path).with_context(|| format!("cannot read {}", path.display()))?;
        let saved = serde_json::from_slice(&text);
        saved.map(Some).with_context(|| format!("{} is damaged: delete it and log in again", path.display()))
    }

    fn write(&self) -> anyhow::Result<()> {
        use std::os::unix::fs::DirBuilderExt as _;
        let path =
            place().context("neither HOME nor XDG_CONFIG_HOME is set, so the login cannot be saved")?;
        let directory = path.parent().unwrap_or(Path::new("."));
        std::fs::DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
        AtomicFile::private(&path)
            .replace(Temporary::Unique, &serde_json::to_vec_pretty(self)?)
            .with_context(|| format!("cannot write {}", path.display()))
    }

    /// Takes over the answer to a request for tokens.
    fn renewed(self, tokens: Tokens) -> anyhow::Result<Self> {
        let lifetime_ms = tokens.expires_in_s.unwrap_or_default().saturating_mul(1_000);
        let good_until = HostClock.now_ms().saturating_add(lifetime_ms);
        let access_token = tokens.access_token.context("no access_token came")?;
        let refresh_token = tokens.refresh_token.context("no refresh_token came")?;
        Ok(Self { access_token, refresh_token, good_until, ..self })
    }
}

/// Sends requests to the gateway, which is known by the system's authorities or by `--ca`.
struct Gateway(Connector);

impl Gateway {
    fn new(connection: &Connection) -> anyhow::Result<Self> {
        Ok(Self(connection.http_client()?.connector().clone()))
    }

    /// Returns the answer, which must be JSON.
    /// Errors: the gateway's own words, if it refuses.
    async fn ask(&self, url: &str, kind: &str, body: Option<String>) -> anyhow::Result<Value> {
        let method = if body.is_some() { Method::POST } else { Method::GET };
        let request = Request::builder().method(method).uri(url).header(CONTENT_TYPE, kind);
        let request = request.body(body.unwrap_or_default().into_bytes())?;
        let answer = self.send(request).await.map_err(anyhow::Error::msg)?;
        let (status, body) = (answer.status(), answer.into_body());
        let response: Value = serde_json::from_slice(&body).unwrap_or_default();
        if status == StatusCode::OK || status == StatusCode::CREATED {
            return Ok(response);
        }
        match text_of(&response, "error_description").or(text_of(&response, "error")) {
            Some(why) => bail!("{why}"),
            None => bail!("{url} answers {status}: is it the address that MCP clients use?"),
        }
    }

    async fn send(&self, request: Request<Vec<u8>>) -> Result<Response<Vec<u8>>, String> {
        // The gateway may close an idle connection just as the browser returns, and a code can be redeemed only once.
        // So each request has its own client.
        let (client, url): (Outbound, _) = (Outbound::with(self.0.clone()), request.uri().clone());
        let answer = Box::pin(client.fetch(request.map(Full::from), ANSWER, ANSWER_BYTES_MAX)).await;
        Ok(answer.map_err(|error| format!("cannot reach {url}: {error}"))?.map(Vec::from))
    }

    async fn token(&self, issuer: &str, client: &str, grant: &[(&str, &str)]) -> Result<Tokens, TokenError> {
        let url = format!("{issuer}/token");
        Box::pin(TokenClient::new(&url, client, "").request(grant, |request| self.send(request))).await
    }
}

fn text_of<'t>(response: &'t Value, name: &str) -> Option<&'t str> {
    response.get(name).and_then(Value::as_str)
}

fn random() -> anyhow::Result<String> {
    let mut bytes = [0u8; 32];
    aws_lc_rs::rand::fill(&mut bytes).ok().context("cannot get random bytes from the operating system")?;
    Ok(URL_SAFE_NO_PAD.encode(bytes))
}

/// Returns the tenant's authorization server for the address of its MCP endpoint.
fn issuer_of(url: &str) -> anyhow::Result<String> {
    let issuer = url.trim_end_matches('/');
    let issuer = issuer.strip_suffix("/mcp").unwrap_or(issuer);
    let parsed = Url::parse(issuer).with_context(|| format!("{url} is not a valid URL"))?;
    let names_tenant = parsed.path_segments().is_some_and(|mut parts| parts.next() == Some("t"));
    ensure!(names_tenant, "{url} names no tenant: give it as https://HOST/t/TENANT/mcp");
    Ok(issuer.to_owned())
}

pub(crate) async fn login(connection: &Connection, args: &LoginArgs) -> anyhow::Result<()> {
    let issuer = issuer_of(&args.url)?;
    let gateway = Gateway::new(connection)?;
    let listener =
        TcpListener::bind("127.0.0.1:0").await.context("cannot listen for the browser's redirect")?;
    let back = format!("http://127.0.0.1:{}/", listener.local_addr()?.port());
    let wanted = json!({"client_name": "only1mcp ctl", "redirect_uris": [back]}).to_string();
    let client = gateway.ask(&format!("{issuer}/register"), "application/json", Some(wanted)).await?;
    let client_id = text_of(&client, "client_id").context("the gateway returned no client_id")?.to_owned();
    let (state, verifier) = (random()?, random()?);
    let challenge = URL_SAFE_NO_PAD.encode(Sha256::digest(verifier.as_bytes()));
    let resource = format!("{issuer}/admin");
    let address = Url::parse_with_params(
        &format!("{issuer}/authorize"),
        [
            ("response_type", "code"),
            ("client_id", &client_id),
            ("redirect_uri", &back),
            ("state", &state),
            ("code_challenge", &challenge),
            ("code_challenge_method", "S256"),
            ("resource", &resource),
        ],
    )?;
    println!("Log in here:\n\n  {address}\n");
    if !args.no_browser {
        let program = if cfg!(target_os = "macos") { "open" } else { "xdg-open" };
        // Without one, the person opens the address by hand.
        let _ = std::process::Command::new(program).arg(address.as_str()).spawn();
    }
    let code = timeout(PERSON, returned(&listener, &state)).await.context("the login timed out")??;
    let form = [
        ("grant_type", "authorization_code"),
        ("code", &code),
        ("redirect_uri", &back),
        ("code_verifier", &verifier),
    ];
    let response = gateway.token(&issuer, &client_id, &form).await?;
    let saved = SavedLogin {
        endpoints: connection.endpoints(),
        issuer,
        client_id,
        access_token: String::new(),
        refresh_token: String::new(),
        good_until: 0,
    };
    saved.renewed(response)?.write()?;
    println!(
        "You are logged in. `only1mcp ctl` uses this login where no key is given; `ctl logout` revokes it."
    );
    Ok(())
}

/// Waits until the browser comes back with a code.
async fn returned(listener: &TcpListener, state: &str) -> anyhow::Result<String> {
    loop {
        let (mut stream, _) = listener.accept().await?;
        let Ok(Ok(asked)) = timeout(ANSWER, read_address(&mut stream)).await else { continue };
        let response = |name: &str| {
            let found = asked.query_pairs().find(|(known, _)| known == name);
            found.map(|(_, value)| value.into_owned()).unwrap_or_default()
        };
        // Browsers also ask for an icon.
        if response("state") != state {
            let _ = stream.write_all(b"HTTP/1.1 404 Not Found\r\ncontent-length: 0\r\n\r\n").await;
            continue;
        }
        let code = response("code");
        let text =
            if code.is_empty() { "You are not logged in." } else { "You are logged in. Close this page." };
        let head = "HTTP/1.1 200 OK\r\ncontent-type: text/plain\r\nconnection: close";
        let _ = stream
            .write_all(format!("{head}\r\ncontent-length: {}\r\n\r\n{text}", text.len()).as_bytes())
            .await;
        ensure!(!code.is_empty(), "the login failed: {}", response("error_description"));
        return Ok(code);
    }
}

/// Reads the address that a browser asks for.
async fn read_address(stream: &mut TcpStream) -> anyhow::Result<Url> {
    let mut head = Vec::new();
    while !head.windows(4).any(|end| end == b"\r\n\r\n") {
        ensure!(
            head.len() < ANSWER_BYTES_MAX && stream.read_buf(&mut head).await? > 0,
            "no request was received"
        );
    }
    let head = String::from_utf8_lossy(&head).into_owned();
    let path = head.split(' ').nth(1).context("the request has no path")?;
    Ok(Url::parse("http://127.0.0.1/")?.join(path)?)
}

/// Revokes the login session locally and on every node.
pub(crate) async fn logout(connection: &Connection) -> anyhow::Result<()> {
    let Some(saved) = SavedLogin::read()? else { bail!("nobody is logged in") };
    let form = [("token", saved.refresh_token.as_str()), ("client_id", saved.client_id.as_str())];
    let form = url::form_urlencoded::Serializer::new(String::new()).extend_pairs(form).finish();
    let url = format!("{}/revoke", saved.issuer);
    Gateway::new(connection)?.ask(&url, "application/x-www-form-urlencoded", Some(form)).await?;
    if let Some(path) = place() {
        std::fs::remove_file(path)?;
    }
    println!("You are logged out.");
    Ok(())
}

/// Returns the token of the logged-in user, if there is one.
pub(crate) async fn token(connection: &Connection) -> anyhow::Result<Option<String>> {
    let Some(saved) = SavedLogin::read()? else { return Ok(None) };
    if let Some(other) = connection.endpoints().iter().find(|endpoint| !saved.endpoints.contains(endpoint)) {
        bail!(
            "you are logged in for {}, and not for {other}: run `only1mcp ctl login {}/mcp` with that --endpoint",
            saved.endpoints.join(" and "),
            saved.issuer
        );
    }
    if HostClock.now_ms().saturating_add(RENEW_MS) < saved.good_until {
        return Ok(Some(saved.access_token));
    }
    let form = [("grant_type", "refresh_token"), ("refresh_token", saved.refresh_token.as_str())];
    let tokens = match Gateway::new(connection)?.token(&saved.issuer, &saved.client_id, &form).await {
        Err(error) if error.kind == TokenErrorKind::Unavailable => {
            bail!("your login cannot be renewed at the moment ({error}): try again")
        }
        result => result.with_context(|| format!("run `only1mcp ctl login {}/mcp`", saved.issuer))?,
    };
    let saved = saved.renewed(tokens)?;
    saved.write()?;
    Ok(Some(saved.access_token))
}

#[cfg(test)]
mod tests {
    use super::issuer_of;

    #[test]
    fn address_of_clients_leads_to_the_tenant() {
        for given in [
            "https://mcp.example.com/t/acme/mcp",
            "https://mcp.example.com/t/acme/mcp/",
            "https://mcp.example.com/t/acme",
        ] {
            assert_eq!(issuer_of(given).unwrap(), "https://mcp.example.com/t/acme");
        }
        assert!(
            issuer_of("https://mcp.example.com/mcp").unwrap_err().to_string().contains("names no tenant")
        );
        assert!(issuer_of("mcp.example.com").is_err());
    }
}
