//! Shared by the commands that read the audit trail: the period, the search for a follower, and progress.

use anyhow::{Context as _, ensure};
use clap::Args;
use only1mcp_proto::admin as pb;
use only1mcp_tls::host::HostClock;
use tonic::Streaming;

use crate::client::session::{Connection, Session};
use crate::conventions::time::TimeArgs;
use crate::output::{Output, printable};
use crate::parse::time_text;

#[derive(Args, Debug)]
#[command(mut_arg("from", |from| from.default_value("7d")))]
pub(super) struct PeriodArgs {
    #[command(flatten)]
    time: TimeArgs,
    /// Read the trail on the connected node even if it is the leader.
    #[arg(long)]
    here: bool,
}

/// The first message of a stream, and the rest of it.
pub(super) type OpenStream<M> = (Option<pb::TrailReader>, Streaming<M>);

impl PeriodArgs {
    /// Starts a reading on a follower if there is one, and says where. Also returns the start of the period.
    pub(super) async fn open<M>(
        &self,
        (connection, session): (&Connection, &Session),
        tenant: String,
        ask: impl AsyncFn(&Session, pb::TrailPeriod) -> anyhow::Result<OpenStream<M>>,
    ) -> anyhow::Result<(Streaming<M>, u64)> {
        let time = self.time.resolve(session, &tenant).await?;
        let (from_ms, to_ms) = (time.start_ms().unwrap_or_default(), time.past_end_ms());
        ensure!(to_ms.is_none_or(|to_ms| to_ms > from_ms), "--to must be after --from");
        let period =
            pb::TrailPeriod { tenant, from_ms, to_ms: to_ms.unwrap_or_default(), spare_leader: false };
        let (reader, stream) =
            ask(session, pb::TrailPeriod { spare_leader: !self.here, ..period.clone() }).await?;
        let followers = reader.as_ref().map(|reader| reader.followers.clone()).unwrap_or_default();
        if followers.is_empty() {
            return Ok((self.announce((reader, stream))?, from_ms));
        }
        for follower in followers {
            let endpoint = vec![format!("https://{}", follower.admin_address)];
            let other = Connection { endpoint, ..connection.clone() };
            match async { ask(&Session::open(&other, Output::Table).await?, period.clone()).await }.await {
                Ok(opened) => return Ok((self.announce(opened)?, from_ms)),
                Err(error) => eprintln!("warning: {}: {error:#}; trying another node", follower.name),
            }
        }
        Ok((self.announce(ask(session, period).await?)?, from_ms))
    }

    fn announce<M>(&self, (reader, stream): OpenStream<M>) -> anyhow::Result<Streaming<M>> {
        let reader = reader.context("the node's answer is incomplete")?;
        let role = match (reader.is_leader, self.here) {
            (false, _) => "a follower",
            (true, true) => "the leader",
            (true, false) => "the leader, because no follower is available",
        };
        eprintln!("the audit trail is read by {}, {role}", printable(&reader.name));
        Ok(stream)
    }

    pub(super) fn show(from_ms: u64, progress: &pb::TrailProgress) {
        let now = HostClock.now_ms();
        let (done, all) = (now.saturating_sub(progress.reached_ms), now.saturating_sub(from_ms));
        let percent = done.saturating_mul(100).checked_div(all).unwrap_or_default().min(99);
        eprintln!("{} events read, back to {} ({percent}%)", progress.events, time_text(progress.reached_ms));
    }
}

/// Returns what to say of events that could not be read; `None` if there are none.
pub(super) fn unreadable_text(events: u64) -> Option<String> {
    (events > 0)
        .then(|| format!("not included: up to {events} events whose payload was dropped or cannot be read"))
}
