//! Lets a new commit index wait briefly for the next entry, which carries it at no cost.
//!
//! openraft sends each follower an empty append after every commit, which doubles the messages. Most followers have no
//! caller that waits for another node's activity. Only time is at stake: a follower that needs an index waits for it.

use std::collections::BTreeMap;

use futures_util::stream::{self, BoxStream, Fuse};
use futures_util::{Stream, StreamExt as _};
use openraft::raft::AppendEntriesRequest;
use tokio::sync::watch;
use tokio::time::{Duration, sleep};

use crate::types::TypeConfig;

const DELAY_MAX: Duration = Duration::from_millis(5);

type Append = AppendEntriesRequest<TypeConfig>;

/// The log indexes whose commit followers should learn of at once.
#[derive(Clone, Debug, Default)]
pub struct UrgentCommits(watch::Sender<Urgent>);

#[derive(Debug, Default)]
struct Urgent {
    for_all: u64,
    by_node: BTreeMap<u64, u64>,
}

impl UrgentCommits {
    /// Every node has to act on the entry at `index`.
    pub fn for_all(&self, index: u64) {
        self.0.send_modify(|urgent| {
            urgent.for_all = index;
            urgent.by_node.retain(|_, awaited| *awaited > index);
        });
    }

    /// `node` waits until it has applied `index`.
    pub fn for_node(&self, node: u64, index: u64) {
        self.0.send_modify(|urgent| {
            let awaited = urgent.by_node.entry(node).or_default();
            *awaited = index.max(*awaited);
        });
    }

    /// Returns the appends for `node`, without the empty ones that a later one replaces in time.
    pub(super) fn coalesce(
        &self,
        node: u64,
        appends: impl Stream<Item = Append> + Send + Unpin + 'static,
    ) -> BoxStream<'static, Append> {
        let follower = Follower { node, appends: appends.fuse(), urgent: self.0.subscribe(), sent: None };
        stream::unfold(follower, async |mut follower| Some((follower.next().await?, follower))).boxed()
    }
}

struct Follower<S> {
    node: u64,
    appends: Fuse<S>,
    urgent: watch::Receiver<Urgent>,
    /// The commit index in the latest append.
    sent: Option<u64>,
}

impl<S: Stream<Item = Append> + Unpin> Follower<S> {
    // INVARIANT: P8 (openraft dates a lease from when it yields an append, so the one sent is always the newest)
    async fn next(&mut self) -> Option<Append> {
        let mut append = self.appends.next().await?;
        // The first append of a stream is a heartbeat or a probe, and never waits.
        if let Some(sent) = self.sent.filter(|_| append.entries.is_empty()) {
            let node = self.node;
            let is_urgent =
                |urgent: &Urgent| urgent.for_all > sent || urgent.by_node.get(&node) > Some(&sent);
            let mut delay = std::pin::pin!(sleep(DELAY_MAX));
            while append.entries.is_empty() {
                tokio::select! {
                    biased;
                    later = self.appends.next() => match later {
                        Some(later) => append = later,
                        None => break,
                    },
                    _ = self.urgent.wait_for(is_urgent) => break,
                    () = &mut delay => break,
                }
            }
        }
        self.sent = append.leader_commit.map(|id| id.index);
        Some(append)
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;
    use only1mcp_storage::{LogPosition, SavedVote};
    use openraft::EntryPayload;
    use tokio::sync::mpsc;
    use tokio_stream::wrappers::UnboundedReceiverStream;

    use super::*;
    use crate::convert;
    use crate::types::RaftEntry;

    const FOLLOWER: u64 = 2;

    struct Link {
        urgent: UrgentCommits,
        input: mpsc::UnboundedSender<Append>,
        output: BoxStream<'static, Append>,
    }

    impl Link {
        /// Returns a link on which the commit of entry 2 waits.
        fn waiting() -> Self {
            let (urgent, (input, appends)) = (UrgentCommits::default(), mpsc::unbounded_channel());
            let output = urgent.coalesce(FOLLOWER, UnboundedReceiverStream::new(appends));
            let mut link = Self { urgent, input, output };
            link.append(1, 0);
            assert_eq!(link.sent(), Some((1, 0)));
            link.append(2, 0);
            assert_eq!(link.sent(), None);
            link
        }

        fn append(&self, commit: u64, entries: u64) {
            let id = |index| convert::log_id(LogPosition { term: 1, node: 1, index });
            let entry = |more| RaftEntry { log_id: id(commit + more), payload: EntryPayload::Blank };
            let append = Append {
                vote: convert::vote(SavedVote { term: 1, node: 1, committed: true }),
                prev_log_id: Some(id(commit)),
                entries: (1..=entries).map(entry).collect(),
                leader_commit: Some(id(commit)),
            };
            self.input.send(append).unwrap();
        }

        /// Returns the commit index and the number of entries of the append that is sent now.
        fn sent(&mut self) -> Option<(u64, usize)> {
            let append = self.output.next().now_or_never()??;
            Some((append.leader_commit?.index, append.entries.len()))
        }
    }

    #[tokio::test(start_paused = true)]
    async fn next_entry_carries_the_commit() {
        let mut link = Link::waiting();
        link.append(2, 1);
        assert_eq!(link.sent(), Some((2, 1)));
        sleep(DELAY_MAX).await;
        assert_eq!(link.sent(), None);
    }

    #[tokio::test(start_paused = true)]
    async fn later_commits_do_not_extend_the_delay() {
        let mut link = Link::waiting();
        sleep(DELAY_MAX - Duration::from_millis(1)).await;
        link.append(3, 0);
        assert_eq!(link.sent(), None);
        sleep(Duration::from_millis(1)).await;
        assert_eq!(link.sent(), Some((3, 0)));
    }

    #[tokio::test(start_paused = true)]
    async fn awaited_commit_is_sent_at_once() {
        let mut link = Link::waiting();
        link.urgent.for_node(FOLLOWER + 1, 2);
        link.urgent.for_node(FOLLOWER, 1);
        assert_eq!(link.sent(), None);
        link.urgent.for_node(FOLLOWER, 2);
        assert_eq!(link.sent(), Some((2, 0)));
        link.urgent.for_all(3);
        link.append(3, 0);
        assert_eq!(link.sent(), Some((3, 0)));
    }

    #[tokio::test(start_paused = true)]
    async fn last_append_of_a_stream_is_not_lost() {
        let mut link = Link::waiting();
        link.input = mpsc::unbounded_channel().0;
        assert_eq!(link.sent(), Some((2, 0)));
        assert!(link.output.next().await.is_none());
    }
}
