//! Detects that `--endpoint` names a node's HTTP port (for MCP clients) or peer port (for other nodes) in place of its
//! admin port. The errors of those ports do not say so.

use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::timeout;
use tonic::Status;
use tonic_types::StatusExt as _;

use super::session::{Connection, Stream};

const PROBE: Duration = Duration::from_secs(2);
/// How long to wait for a server that speaks first.
const LISTEN: Duration = Duration::from_millis(500);
/// The answer to `GET /health/live` is one word.
const ANSWER_BYTES_MAX: u64 = 1_024;

/// A port of a node that is not its admin port.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Port {
    Http,
    Peer,
}

impl Port {
    /// Returns the port's purpose, and the offset to the admin port in the conventional numbering.
    fn purpose_and_distance(self) -> (&'static str, u16) {
        match self {
            Self::Http => ("a node's HTTP port, for MCP clients and health checks", 2),
            Self::Peer => ("a node's peer port, for other nodes only", 1),
        }
    }
}

/// Returns a hint if a command failed because its endpoint is not an admin port.
pub(crate) async fn hint(connection: &Connection, failure: &anyhow::Error) -> Option<String> {
    let status = failure.downcast_ref::<Status>();
    let answered = status.is_some_and(|status| status.get_error_details().error_info().is_some());
    let unreached = status.is_none() && failure.chain().all(|cause| !cause.is::<tonic::transport::Error>());
    if answered || unreached {
        return None;
    }
    for endpoint in connection.endpoints() {
        let (host, port) = Connection::host_and_port(&endpoint).ok()?;
        if let Some(found) = detect(connection, &endpoint).await {
            return Some(hint_text(found, &host, port));
        }
    }
    None
}

fn hint_text(found: Port, host: &str, port: u16) -> String {
    let (what, distance) = found.purpose_and_distance();
    let host = if host.contains(':') { format!("[{host}]") } else { host.to_owned() };
    let admin = port.saturating_add(distance);
    format!(
        "{host}:{port} is {what}; use the admin port, `admin.listen` of the node's configuration: usually --endpoint \
         https://{host}:{admin}"
    )
}

/// Detects what kind of port an endpoint is, by an HTTP request without TLS and one with it.
async fn detect(connection: &Connection, endpoint: &str) -> Option<Port> {
    for secure in [false, true] {
        let Ok(Ok(stream)) = timeout(PROBE, connection.stream(endpoint, secure)).await else { continue };
        match timeout(PROBE, ask_health(stream)).await {
            Ok(Ok(answer)) if is_health(&answer) => return Some(Port::Http),
            Ok(Err(error)) if error.to_string().contains("CertificateRequired") => return Some(Port::Peer),
            Ok(_) | Err(_) => {}
        }
    }
    None
}

/// Returns whether an answer is a node's, and not that of another web server.
fn is_health(answer: &[u8]) -> bool {
    answer.starts_with(b"HTTP/1.") && (answer.ends_with(b"live\n") || answer.ends_with(b"failed\n"))
}

async fn ask_health(mut stream: Stream) -> std::io::Result<Vec<u8>> {
    let mut answer = Vec::new();
    // A server that requires a client certificate says so before any request. After a request it would close the
    // connection before its alert can be read.
    if let Ok(read) = timeout(LISTEN, stream.read_buf(&mut answer)).await {
        return read.map(|_| answer);
    }
    stream.write_all(b"GET /health/live HTTP/1.1\r\nhost: node\r\nconnection: close\r\n\r\n").await?;
    stream.flush().await?;
    let end = stream.take(ANSWER_BYTES_MAX).read_to_end(&mut answer).await;
    // An answer that is cut short is good enough here.
    if answer.is_empty() { end.map(|_| answer) } else { Ok(answer) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_web_servers_are_not_nodes() {
        assert!(is_health(b"HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\nlive\n"));
        assert!(!is_health(b"HTTP/1.1 404 Not Found\r\n\r\n") && !is_health(b"live\n"));
    }

    #[test]
    fn hint_names_the_wrong_and_the_right_port() {
        let http = hint_text(Port::Http, "127.0.0.1", 7400);
        assert!(
            http.contains("7400 is a node's HTTP port") && http.ends_with("https://127.0.0.1:7402"),
            "{http}"
        );
        let peer = hint_text(Port::Peer, "::1", 7401);
        assert!(
            peer.contains("[::1]:7401 is a node's peer port") && peer.ends_with("https://[::1]:7402"),
            "{peer}"
        );
    }
}
