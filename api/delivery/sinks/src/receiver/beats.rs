//! The protocol of Beats (Lumberjack 2), which Logstash takes: one window of documents, and its acknowledgment.

use serde_json::json;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::Connector;
use super::connect::broken;
use super::elastic::stamped;
use crate::attempt::AttemptResult;
use crate::batch::Item;
use crate::form::Json as _;

pub(super) async fn send(link: &Connector, items: &[Item]) -> AttemptResult {
    let number = |count: usize| u32::try_from(count).unwrap_or(u32::MAX).to_be_bytes();
    let mut frames = [b"2W".as_slice(), &number(items.len())].concat();
    for (at, item) in items.iter().enumerate() {
        let about = json!({"@metadata": {"beat": "only1mcp", "_id": item.sealed.hash.to_string()}});
        let document = stamped(item, link.document(item)).with(about).to_string();
        frames.extend(
            [b"2J".as_slice(), &number(at + 1), &number(document.len()), document.as_bytes()].concat(),
        );
    }
    let mut stream = link.socket().await?;
    stream.write_all(&frames).await.and(stream.flush().await).map_err(broken)?;
    loop {
        let mut frame = [0; 6];
        stream.read_exact(&mut frame).await.map_err(broken)?;
        let [b'2', b'A', sequence @ ..] = frame else {
            return Err("does not speak Lumberjack 2: check the port".into());
        };
        if sequence == number(items.len()) {
            let _ = stream.shutdown().await;
            return Ok(());
        }
    }
}
