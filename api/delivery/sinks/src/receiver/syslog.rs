//! Syslog has no acknowledgments. Each batch therefore uses its own connection and counts as delivered once the
//! receiver closes it.
//! Source: RFC 5424; RFC 5425 (TLS), RFC 6587 (TCP), RFC 5426 (UDP).

use std::net::SocketAddr;

use only1mcp_domain::audit::Severity;
use only1mcp_domain::model::Sink;
use only1mcp_outbound::OutboundError;
use tokio::io::AsyncWriteExt as _;
use tokio::net::UdpSocket;
use tokio::time::{Duration, sleep, timeout};

use super::Connector;
use super::connect::{broken, not_connected};
use super::tunnel::{is_rejected, open_until_dropped};
use crate::attempt::AttemptResult;
use crate::batch::Item;
use crate::form::{or, own, time};

/// "log audit"
const FACILITY: u8 = 13;
/// Below rsyslog's default limit.
const MESSAGE_BYTES_DEFAULT: u64 = 8_000;

pub(super) fn is_confirmed(sink: &Sink) -> bool {
    sink.url.starts_with("tls:") && sink.acknowledge != Some(false)
}

/// A receiver would truncate or split a longer message.
fn message(link: &Connector, item: &Item) -> String {
    let event = &item.event;
    let severity = match event.severity {
        Severity::Info => 6,
        Severity::Notice => 5,
        Severity::Warning => 4,
        Severity::Critical => 2,
    };
    let head = format!(
        "<{}>1 {} - only1mcp - {} - ",
        FACILITY * 8 + severity,
        time(event.log_time.0),
        event.kind.name()
    );
    let mut line = link.line(item, own::document(link, item));
    for field_bytes_max in [512, 24] {
        if (head.len() + line.len()) as u64 > or(link.sink.bytes_max, MESSAGE_BYTES_DEFAULT) {
            line = link.line(item, own::shortened(&own::document(link, item), field_bytes_max));
        }
    }
    head + &line
}

pub(super) async fn send(link: &Connector, items: &[Item]) -> AttemptResult {
    let messages: Vec<String> = items.iter().map(|item| message(link, item)).collect();
    let ((host, port), connector) = (link.host()?, link.client()?.connector());
    if link.sink.url.starts_with("udp:") {
        let addresses = connector.resolve(&host, port).await.map_err(not_connected)?;
        return datagrams(&addresses, &messages).await.map_err(broken);
    }
    // Messages hold no line end: JSON and CEF escape it.
    let frame = |message: &String| match link.sink.framing.as_str() {
        Sink::NEWLINE => format!("{message}\n"),
        _ => format!("{} {message}", message.len()),
    };
    let frames: String = messages.iter().map(frame).collect();
    let is_tunneled = connector.is_tunneled(&host, port).map_err(not_connected)?;
    let is_tls = link.sink.url.starts_with("tls:");
    let mut stream = if is_tunneled && is_tls {
        link.secure(open_until_dropped(link.tcp().await?)).await?
    } else {
        link.socket().await?
    };
    stream.write_all(frames.as_bytes()).await.map_err(broken)?;
    if is_tunneled && !is_tls && is_rejected(&mut stream).await {
        return Err("closed the connection before the end of the batch".into());
    }
    stream.shutdown().await.map_err(broken)?;
    let mut nowhere = tokio::io::sink();
    let closed = tokio::io::copy(&mut stream, &mut nowhere);
    if is_confirmed(&link.sink) {
        return closed.await.map(drop).map_err(|error| match OutboundError::of(&error) {
            // TLS 1.3 reports a missing client certificate only now.
            error if error.is_client_certificate() => not_connected(error),
            _ => "did not close TLS in good order; if it never does, set `acknowledge: false`".into(),
        });
    }
    match timeout(Duration::from_secs(2), closed).await {
        Ok(Err(error)) if error.kind() != std::io::ErrorKind::UnexpectedEof => Err(broken(error)),
        _ => Ok(()),
    }
}

async fn datagrams(addresses: &[SocketAddr], messages: &[String]) -> std::io::Result<()> {
    let to = addresses.first().ok_or(std::io::ErrorKind::NotFound)?;
    let socket = UdpSocket::bind(if to.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" }).await?;
    socket.connect(to).await?;
    for burst in messages.chunks(16) {
        for message in burst {
            socket.send(message.as_bytes()).await?;
        }
        // There is no other flow control to protect the receiver's buffer.
        sleep(Duration::from_millis(2)).await;
    }
    socket.take_error()?.map_or(Ok(()), Err)
}
