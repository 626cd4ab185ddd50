//! A stream of notifications has a gap if it is opened again without being resumed. Its link reports that in the order of
//! the unsolicited messages.

use only1mcp_mcp_protocol::json::{Message, RawObject, notification, string};
use tokio::sync::mpsc;

/// The method of the report. Its `uri` names the only resource that the stream was about.
pub const GAP: &str = "notifications/only1mcp/gap";

pub(crate) async fn report_gap(unsolicited: &mpsc::Sender<Message>, uri: Option<&str>) {
    let params = uri.map(|uri| RawObject::default().with("uri", string(uri)).to_raw());
    if let Some(report) = Message::of_line(notification(GAP, params).to_line()) {
        drop(unsolicited.send(report).await);
    }
}
