//! `ctl approval wait`.

use std::time::Duration;

use anyhow::{Context as _, bail};
use only1mcp_text::visible;
use tokio::time::{Instant, sleep};
use tonic::Code;

use super::command::{ApprovalRef, allows};
use super::show::{ApprovalFormatter, get};
use crate::client::session::Session;
use crate::parse::{duration_text, time_text};

const PAUSE: Duration = Duration::from_millis(500);

pub(crate) async fn wait(
    session: &Session,
    named: &ApprovalRef,
    at_most_ms: Option<u64>,
) -> anyhow::Result<()> {
    let (id, began) = (&named.id, Instant::now());
    let mut was_seen = false;
    loop {
        let approval = match get(session, named).await {
            Ok(answer) => Some(answer.approval.context("the node's answer is incomplete")?),
            Err(status) if was_seen && status.code() == Code::NotFound => bail!(
                "approval {id} has ended: its call was made, it was withdrawn, its rule has changed, or nobody \
                 decided in time. `ctl audit story --approval {id}` says which"
            ),
            // People take longer than the restart of a node.
            Err(status) if was_seen && status.code() == Code::Unavailable => None,
            Err(status) => return Err(status.into()),
        };
        match approval {
            Some(approval) if approval.status != "waiting" => {
                let record = ApprovalFormatter::of(session).record(&approval);
                let by = format!("by {}: {}", approval.decided_by, visible(&approval.answer));
                if approval.status != "refused" {
                    let sentence = format!("approval {id} is granted: {}", allows(&approval));
                    let message =
                        if approval.answer.is_empty() { sentence } else { format!("{sentence}\n{by}") };
                    return session.printer.done(&message, &record);
                }
                if !session.printer.is_table() {
                    session.printer.record(&record)?;
                }
                bail!("approval {id} is refused {by}");
            }
            Some(approval) if !was_seen => {
                eprintln!("approval {id} is pending until {}", time_text(approval.ends_at_ms));
                was_seen = true;
            }
            Some(_) | None => {}
        }
        if let Some(ms) = at_most_ms.filter(|ms| began.elapsed() >= Duration::from_millis(*ms)) {
            bail!("nobody has decided within {}: approval {id} is still pending", duration_text(ms));
        }
        sleep(PAUSE).await;
    }
}
