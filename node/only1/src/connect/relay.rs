//! `only1 mcp`: an MCP server on standard input and output that forwards to the gateway. With it, an agent that cannot
//! run a token command uses the same login, key or run as the others.

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Write as _};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use anyhow::anyhow;
use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::{Value, json};
use ureq::Body;
use ureq::http::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE};
use ureq::http::{Method, Request, Response, StatusCode};

use crate::{Caller, Options, token};

const SESSION: &str = "mcp-session-id";
/// The agent and the gateway have their own limits, and a call may wait for an approval.
const CALL_TIMEOUT: Duration = Duration::from_secs(24 * 3600);
/// The session's stream is opened again after this time, because a laptop's sleep ends a connection silently.
const STREAM_TIMEOUT: Duration = Duration::from_secs(600);
const PAUSE: Duration = Duration::from_secs(5);
const INITIALIZED: &str = r#"{"jsonrpc":"2.0","method":"notifications/initialized"}"#;
const METHOD_NOT_FOUND: i32 = -32601;
const INTERNAL_ERROR: i32 = -32603;

#[derive(Default)]
struct Relay {
    options: Options,
    caller: Mutex<Option<Caller>>,
    session: Mutex<Session>,
    /// The id of each request that the agent waits for, by the number of its line, since some agents reuse ids.
    pending: Mutex<BTreeMap<usize, Value>>,
}

#[derive(Default)]
struct Session {
    id: String,
    /// The agent's first request, with which an ended session is replaced.
    initialize: String,
}

/// The members by which a message is routed. The rest is not parsed, so every message passes unchanged.
#[derive(Deserialize, Default)]
struct Head {
    id: Option<Value>,
    method: Option<String>,
}

pub fn relay(options: &Options) -> anyhow::Result<()> {
    let relay = Arc::new(Relay { options: options.clone(), ..Relay::default() });
    thread::scope(|scope| {
        let lines = std::io::stdin().lines().map_while(Result::ok).filter(|line| !line.trim().is_empty());
        for (number, line) in lines.enumerate() {
            let head: Head = serde_json::from_str(&line).unwrap_or_default();
            let (method, relay) = (head.method.as_deref(), &relay);
            let id = head.id.as_ref().filter(|_| method.is_some());
            relay.pending.lock().extend(id.map(|id| (number, id.clone())));
            match method {
                // The agent then uses `initialize`. Requests without a session need headers from each tool's schema.
                Some("server/discover") => relay.fail(number, METHOD_NOT_FOUND, "use initialize"),
                Some("initialize") => {
                    *relay.session.lock() = Session { id: String::new(), initialize: line.clone() };
                    relay.forward(&line, number);
                }
                _ if id.is_some() => drop(scope.spawn(move || relay.forward(&line, number))),
                _ => {
                    if method == Some("notifications/cancelled") {
                        let message: Value = serde_json::from_str(&line).unwrap_or_default();
                        relay
                            .pending
                            .lock()
                            .retain(|_, id| message.pointer("/params/requestId") != Some(&*id));
                    }
                    relay.forward(&line, number);
                }
            }
            if method == Some("notifications/initialized") {
                let relay = Arc::clone(relay);
                thread::spawn(move || relay.listen());
            }
        }
    });
    let session = std::mem::take(&mut relay.session.lock().id);
    if !session.is_empty() {
        // The gateway ends an idle session by itself.
        let _ = relay.send(&Method::DELETE, &session, "");
    }
    Ok(())
}

impl Relay {
    fn forward(&self, message: &str, number: usize) {
        let outcome = self.post(message).and_then(|answer| self.print(answer));
        let why =
            outcome.map_or_else(|error| format!("{error:#}"), |()| "the gateway sent no result".to_owned());
        self.fail(number, INTERNAL_ERROR, &why);
    }

    /// Answers a request with an error, unless it has its answer or was canceled.
    fn fail(&self, number: usize, code: i32, message: &str) {
        let Some(id) = self.pending.lock().remove(&number) else { return };
        // Some agents show only this.
        let _ = writeln!(std::io::stderr(), "{message}");
        self.emit(
            &json!({"jsonrpc": "2.0", "id": id, "error": {"code": code, "message": message}}).to_string(),
        );
    }

    fn emit(&self, text: &str) {
        let Ok(head) = serde_json::from_str::<Head>(text) else { return };
        self.pending.lock().retain(|_, id| head.method.is_some() || head.id.as_ref() != Some(id));
        // If the agent has gone, standard input ends too.
        let _ = writeln!(std::io::stdout(), "{}", text.trim().replace(['\r', '\n'], " "));
    }

    /// Sends a message in the session, and once more in a new one if that has ended.
    fn post(&self, message: &str) -> anyhow::Result<Response<Body>> {
        let used = self.session.lock().id.clone();
        let answer = self.send(&Method::POST, &used, message)?;
        let mut session = self.session.lock();
        if used.is_empty() {
            session.id = session_of(&answer);
        }
        if used.is_empty() || answer.status() != StatusCode::NOT_FOUND {
            return Ok(answer);
        }
        if session.id == used {
            let started = self.send(&Method::POST, "", &session.initialize)?;
            if !started.status().is_success() {
                return Ok(started);
            }
            session.id = session_of(&started);
            self.send(&Method::POST, &session.id, INITIALIZED)?;
        }
        let current = session.id.clone();
        drop(session);
        self.send(&Method::POST, &current, message)
    }

    /// Passes on what the gateway sends by itself, such as changes of the tools.
    fn listen(&self) {
        let mut ended = String::new();
        loop {
            let session = self.session.lock().id.clone();
            if session != ended
                && let Ok(answer) = self.send(&Method::GET, &session, "")
            {
                if answer.status().is_client_error() {
                    ended = session;
                }
                let _ = self.print(answer);
            }
            thread::sleep(PAUSE);
        }
    }

    /// A refused token is replaced once, which also picks up a new login.
    fn send(&self, method: &Method, session: &str, body: &str) -> anyhow::Result<Response<Body>> {
        let server = self.options.server().map(|id| format!("/s/{id}")).unwrap_or_default();
        let attempt = |caller: &Caller| {
            let mut request = Request::builder()
                .method(method)
                .uri(format!("{}{server}/mcp", caller.address()))
                .header(AUTHORIZATION, format!("Bearer {}", caller.credential))
                .header(CONTENT_TYPE, "application/json")
                .header(ACCEPT, "application/json, text/event-stream");
            if !session.is_empty() {
                request = request.header(SESSION, session);
            }
            let timeout = match *method {
                Method::POST => CALL_TIMEOUT,
                Method::GET => STREAM_TIMEOUT,
                _ => PAUSE,
            };
            anyhow::Ok(caller.gateway.with_timeout(timeout).open(&request.body(body.into())?)?)
        };
        let known = self.caller.lock().clone();
        match known.as_ref().map(attempt).transpose()? {
            Some(answer) if answer.status() != StatusCode::UNAUTHORIZED => Ok(answer),
            _ => {
                *self.caller.lock() = None;
                let caller = token::find(&self.options)?;
                *self.caller.lock() = Some(caller.clone());
                attempt(&caller)
            }
        }
    }

    fn print(&self, answer: Response<Body>) -> anyhow::Result<()> {
        let (status, body) = (answer.status(), answer.into_body());
        if body.mime_type() != Some("text/event-stream") {
            let text = std::io::read_to_string(body.into_reader())?;
            if status.is_success() {
                self.emit(&text);
                return Ok(());
            }
            let refusal: Value = serde_json::from_str(&text).unwrap_or_default();
            let why = refusal.pointer("/error/message").and_then(Value::as_str);
            return Err(anyhow!("the gateway answers {status}: {}", why.unwrap_or("no reason is given")));
        }
        let mut data = String::new();
        for line in BufReader::new(body.into_reader()).lines() {
            match line?.as_str() {
                "" => self.emit(&std::mem::take(&mut data)),
                line => data.extend(line.strip_prefix("data:")),
            }
        }
        Ok(())
    }
}

fn session_of(answer: &Response<Body>) -> String {
    answer.headers().get(SESSION).and_then(|id| id.to_str().ok()).unwrap_or_default().to_owned()
}
