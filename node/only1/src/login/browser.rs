//! The authorization code flow with PKCE, whose redirect comes back to a loopback port. Source: RFC 8252.

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::time::Duration;

use anyhow::Context as _;
use aws_lc_rs::digest::{SHA256, digest};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Value, json};

use crate::output::Printer;
use crate::{Failure, Gateway, text_of, value_of};

/// How long the person may take.
const PERSON_TIMEOUT: Duration = Duration::from_secs(600);
const HEAD_BYTES_MAX: u64 = 256 << 10;

/// Returns the id of the client that it has registered, and the tokens.
pub(super) fn log_in(
    gateway: &Gateway,
    printer: &Printer,
    resource: &str,
    opens_browser: bool,
) -> anyhow::Result<(String, Value)> {
    let listener = TcpListener::bind("127.0.0.1:0").context("cannot listen for the browser's redirect")?;
    let redirect = format!("http://127.0.0.1:{}/", listener.local_addr()?.port());
    let client =
        gateway.post_json("register", None, &json!({"client_name": "only1", "redirect_uris": [redirect]}))?;
    let client_id = text_of(&client, "client_id").context("the gateway returned no client_id")?;
    let (state, verifier) = (random()?, random()?);
    let query = form_urlencoded::Serializer::new(String::new())
        .extend_pairs([
            ("response_type", "code"),
            ("client_id", client_id),
            ("redirect_uri", &redirect),
            ("state", &state),
            ("code_challenge", &URL_SAFE_NO_PAD.encode(digest(&SHA256, verifier.as_bytes()))),
            ("code_challenge_method", "S256"),
            ("resource", resource),
        ])
        .finish();
    let url = format!("{}/authorize?{query}", gateway.address);
    printer.prompt(&format!(
        "Log in here:\n\n  {url}\n\nIf your browser is on another machine, add --device."
    ))?;
    if opens_browser {
        // If that fails, the person opens the address by hand.
        let _ = browser().arg(&url).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
    }
    let form = [
        ("grant_type", "authorization_code"),
        ("client_id", client_id),
        ("code", &wait_for_code(listener, state)?),
        ("redirect_uri", &redirect),
        ("code_verifier", &verifier),
    ];
    Ok((client_id.to_owned(), gateway.post_form("token", &form)?))
}

/// Returns the command that opens the URL in its last argument.
fn browser() -> Command {
    let named = value_of("BROWSER");
    if named.is_none() && cfg!(windows) {
        let mut command = Command::new("rundll32");
        command.arg("url.dll,FileProtocolHandler");
        return command;
    }
    Command::new(named.as_deref().unwrap_or(if cfg!(target_os = "macos") { "open" } else { "xdg-open" }))
}

fn random() -> anyhow::Result<String> {
    let mut bytes = [0u8; 32];
    aws_lc_rs::rand::fill(&mut bytes).ok().context("cannot get random bytes from the operating system")?;
    Ok(URL_SAFE_NO_PAD.encode(bytes))
}

fn wait_for_code(listener: TcpListener, state: String) -> Result<String, Failure> {
    let (sender, receiver) = mpsc::channel();
    std::thread::spawn(move || {
        // Browsers open connections that they never use, so each has its own thread.
        for stream in listener.incoming().flatten() {
            let (sender, state) = (sender.clone(), state.clone());
            std::thread::spawn(move || answer(&stream, &state).map(|outcome| sender.send(outcome)));
        }
    });
    let timed_out = |_| Failure::new("LOGIN_TIMEOUT", "nobody logged in within ten minutes: try again");
    receiver.recv_timeout(PERSON_TIMEOUT).map_err(timed_out)?
}

/// Answers the browser. Returns `None` for another request, such as that for an icon.
fn answer(mut stream: &TcpStream, state: &str) -> Option<Result<String, Failure>> {
    let lines = BufReader::new(stream.take(HEAD_BYTES_MAX)).lines().map_while(Result::ok);
    let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
    let query = head.first()?.split(' ').nth(1)?.split_once('?').unwrap_or_default().1;
    let mut parameters: BTreeMap<_, _> = form_urlencoded::parse(query.as_bytes()).collect();
    let mut take = |name| parameters.remove(name).map(String::from);
    let outcome = (take("state").as_deref() == Some(state)).then(|| {
        let why = take("error_description").or(take("error")).unwrap_or_default();
        take("code").ok_or_else(|| Failure::new("LOGIN_REFUSED", format!("the login failed: {why}")))
    });
    let (status, text) = match outcome {
        Some(Ok(_)) => ("200 OK", "You are logged in. Close this page."),
        Some(Err(_)) => ("200 OK", "You are not logged in."),
        None => ("404 Not Found", ""),
    };
    let head = format!("HTTP/1.1 {status}\r\ncontent-type: text/plain\r\nconnection: close");
    let _ = stream.write_all(format!("{head}\r\ncontent-length: {}\r\n\r\n{text}", text.len()).as_bytes());
    outcome
}
