//! `ctl login`, `ctl logout` and `ctl token`: acts in the name of a person who logs in at their company's provider.

use anyhow::{Context as _, bail, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use clap::Args;
use serde_json::json;
use sha2::{Digest as _, Sha256};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Duration, timeout};
use url::Url;

use super::saved_login::{Audience, SavedLogin, lock, place};
use crate::client::gateway::{ANSWER, ANSWER_BYTES_MAX, Gateway, issuer_of, text_of};
use crate::client::session::Connection;
use crate::output::{Output, Printer, line};

/// How long the person may take.
const PERSON: Duration = Duration::from_secs(600);

#[derive(Args, Debug)]
pub struct TokenArgs {
    /// Print it as HTTP headers in JSON, as the header helper of an MCP client does.
    #[arg(long)]
    headers: bool,
}

#[derive(Args, Debug)]
pub struct LoginArgs {
    /// The address at which people of your tenant connect their MCP clients, such as
    /// https://mcp.example.com/t/acme/mcp.
    url: String,
    /// Only print the address to open.
    #[arg(long)]
    no_browser: bool,
}

fn random() -> anyhow::Result<String> {
    let mut bytes = [0u8; 32];
    aws_lc_rs::rand::fill(&mut bytes).ok().context("cannot get random bytes from the operating system")?;
    Ok(URL_SAFE_NO_PAD.encode(bytes))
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
    let ca = connection.ca.as_deref().map(std::path::absolute).transpose()?;
    let mut saved =
        SavedLogin { endpoints: connection.endpoints(), issuer, client_id, ca, ..SavedLogin::default() };
    let _lock = lock()?;
    saved.save(response, Audience::Administration)?;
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
    saved.gateway(connection)?.post(&format!("{}/revoke", saved.issuer), &form).await?;
    let _lock = lock()?;
    if let Some(path) = place() {
        std::fs::remove_file(path)?;
    }
    println!("You are logged out.");
    Ok(())
}

/// Returns the logged-in person's token for administration, if there is a login.
pub(crate) async fn token(connection: &Connection) -> anyhow::Result<Option<String>> {
    let Some(saved) = SavedLogin::read()? else { return Ok(None) };
    if let Some(other) = connection.endpoints().iter().find(|endpoint| !saved.endpoints.contains(endpoint)) {
        bail!(
            "you are logged in for {}, and not for {other}: run `only1mcp ctl login {}/mcp` with that --endpoint",
            saved.endpoints.join(" and "),
            saved.issuer
        );
    }
    saved.token(connection, Audience::Administration).await.map(Some)
}

/// Inside a run it prints the run's credential, so that a client that is set up for the login stays within the run.
pub(crate) async fn print_token(
    connection: &Connection,
    output: Output,
    args: &TokenArgs,
) -> anyhow::Result<()> {
    let token = match crate::run::enclosing_credential()? {
        Some(token) => token,
        None => {
            let saved = SavedLogin::read()?;
            let saved =
                saved.context("nobody is logged in: run `only1mcp ctl login https://HOST/t/TENANT/mcp`")?;
            saved.token(connection, Audience::Calls).await?
        }
    };
    if args.headers {
        return line(&json!({"Authorization": format!("Bearer {token}")}).to_string());
    }
    Printer::new(output).done(&token, &json!({"token": token}))
}
