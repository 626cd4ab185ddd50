//! Requests from a chosen loopback address.

use hyper::Method;
use serde_json::{Value, json};
use tokio::net::TcpSocket;

use crate::http::{self, Answer};
use crate::mcp::{Client, VERSION, events};

pub async fn send(
    source: &str,
    method: Method,
    url: &str,
    headers: &[(&str, &str)],
    body: String,
) -> anyhow::Result<Answer> {
    let socket = TcpSocket::new_v4()?;
    socket.bind(format!("{source}:0").parse()?)?;
    let stream = socket.connect(http::host_of(url).parse()?).await?;
    http::read(http::open_on(stream, method, url, headers, body).await?).await
}

/// Returns the status of a GET; `None` if the connection was closed.
pub async fn status(source: &str, url: &str, headers: &[(&str, &str)]) -> Option<u16> {
    send(source, Method::GET, url, headers, String::new()).await.ok().map(|answer| answer.status)
}

/// An MCP session that can be used from any address, and through any node or proxy.
pub struct Session(Client);

impl Session {
    pub async fn open(source: &str, url: &str, key: &str) -> Self {
        let mut session = Self(Client::new(url, key));
        let params = json!({"protocolVersion": VERSION, "capabilities": {}, "clientInfo": {"name": "test", "version": "1"}});
        let answer = session.post(source, url, &[], "initialize", params).await;
        let id = answer.headers.get("mcp-session-id").unwrap_or_else(|| panic!("{}", answer.text()));
        session.0.session = Some(id.to_str().unwrap().to_owned());
        session
    }

    async fn post(
        &self,
        source: &str,
        url: &str,
        more: &[(&str, &str)],
        method: &str,
        params: Value,
    ) -> Answer {
        let bearer = self.0.bearer();
        let headers = [self.0.headers(&bearer).as_slice(), more].concat();
        let body = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params});
        send(source, Method::POST, url, &headers, body.to_string()).await.unwrap()
    }

    /// Calls a tool. Returns `allowed`, or the code of the refusal.
    pub async fn call(&self, source: &str, url: &str, headers: &[(&str, &str)]) -> String {
        let params = json!({"name": "demo__echo", "arguments": {"text": "allowed"}});
        let answer = self.post(source, url, headers, "tools/call", params).await;
        let reply = if answer.is_stream() { events(&answer.text()).pop().unwrap() } else { answer.json() };
        let said = reply.pointer("/result/content/0/text").or_else(|| reply.pointer("/error/data/code"));
        said.and_then(Value::as_str).unwrap_or_else(|| panic!("{reply}")).to_owned()
    }
}
