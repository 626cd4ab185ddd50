//! Asks the other members for their vote and last entry, and derives bounds on what this node may have lost.
//!
//! Whatever this node acknowledged, a leader sent it. Whatever it voted for, a candidate stored first. So the other
//! voters together bound both.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use only1mcp_domain::ids::NodeId;
use only1mcp_proto::{log, peer};
use tokio::time::timeout;

use super::evidence;
use crate::convert;
use crate::handle::Handle;
use crate::network::{Lane, PeerTarget};
use crate::types::{LogId, RaftMembership, RaftVote};

/// One node's vote and the end of its log.
#[derive(Clone, Debug)]
pub struct LogSummary {
    vote: RaftVote,
    last: Option<LogId>,
    membership: RaftMembership,
}

impl LogSummary {
    /// `None` if Raft has stopped.
    pub async fn own(handle: &Handle) -> Option<Self> {
        let summary = handle.read_raft(|state| Self {
            vote: *state.vote_ref(),
            last: state.log_ids.last().or(state.log_ids.purged()).copied(),
            membership: state.membership_state.effective().membership().clone(),
        });
        summary.await
    }

    pub fn to_wire(&self, posted: Option<peer::BatchId>) -> peer::VoteResponse {
        let membership = Some(convert::membership_to_wire(&self.membership));
        peer::VoteResponse {
            vote: Some(convert::vote_to_wire(&self.vote)),
            granted: false,
            last: self.last.as_ref().map(convert::log_id_to_wire),
            survey: Some(peer::SurveyDetails { membership, posted }),
        }
    }

    fn from_wire(response: peer::VoteResponse) -> Option<Self> {
        Some(Self {
            vote: convert::vote_from_wire(response.vote).ok()?,
            last: response.last.map(convert::log_id_from_wire),
            membership: convert::membership_from_wire(response.survey?.membership?).ok()?,
        })
    }
}

/// One round of answers, with this node's own.
pub struct Survey {
    answers: BTreeMap<u64, LogSummary>,
    own: u64,
    /// That of the most recent log, because this node may have lost membership changes too.
    pub membership: RaftMembership,
}

impl Survey {
    /// Asks the members that this node knows, and those in `reported` by an earlier round. `None` if Raft has stopped.
    pub async fn take(handle: &Handle, reported: &RaftMembership) -> Option<Self> {
        let (own, directory) = (handle.node(), handle.directory());
        let reported =
            reported.nodes().filter_map(|(id, member)| directory.target(NodeId(*id), Some(member)));
        let mut targets: BTreeMap<NodeId, PeerTarget> = reported
            .chain(directory.members(own))
            .filter_map(|target| Some((target.node?, target)))
            .collect();
        targets.remove(&own);
        let answers = join_all(targets.into_values().map(|target| ask(handle, target))).await;
        let mut answers: BTreeMap<u64, LogSummary> = answers.into_iter().flatten().collect();
        answers.insert(own.0, LogSummary::own(handle).await?);
        Some(Self::of(own.0, answers))
    }

    fn of(own: u64, answers: BTreeMap<u64, LogSummary>) -> Self {
        let newest = answers.values().max_by_key(|answer| answer.last);
        let membership = newest.map(|answer| answer.membership.clone()).unwrap_or_default();
        Self { answers, own, membership }
    }

    /// Returns the names of the voters that did not answer.
    pub fn unanswered(&self) -> Vec<String> {
        let silent = self.membership.voter_ids().filter(|voter| !self.answers.contains_key(voter));
        silent
            .filter_map(|voter| self.membership.get_node(&voter))
            .map(|member| member.name.clone())
            .collect()
    }

    fn is_complete(&self) -> bool {
        self.membership.voter_ids().next().is_some() && self.unanswered().is_empty()
    }

    /// Returns a vote at least as high as any that this node helped to win, if the answers suffice. `elections_ended`:
    /// every election from before this node's restart was decided when the round began.
    pub fn highest_vote(&self, elections_ended: bool) -> Option<RaftVote> {
        let is_unknown = |voter: &&u64| **voter == self.own || !self.answers.contains_key(*voter);
        let may_have_elected =
            |voters: &BTreeSet<u64>| voters.iter().filter(is_unknown).count() > voters.len() / 2;
        let meets_every_quorum = !self.membership.get_joint_config().iter().all(may_have_elected);
        let highest = self.answers.values().map(|answer| answer.vote).max_by_key(|vote| vote.leader_id);
        highest.filter(|_| self.is_complete() || (elections_ended && meets_every_quorum))
    }

    /// Returns an entry such that a log that reaches it has every committed entry that this node acknowledged, if the
    /// answers suffice. This node's vote must be intact, or raised to [`Survey::highest_vote`].
    pub fn floor(&self) -> Option<LogId> {
        let highest = self.answers.values().map(|answer| answer.vote.leader_id).max()?;
        // A leader has all entries that were committed under its vote or a lower one. Its commit index may not show it.
        let leader = self
            .answers
            .get(&highest.node_id)
            .filter(|answer| answer.vote.committed && answer.vote.leader_id == highest);
        if let Some(leader) = leader {
            return leader.last;
        }
        let voters =
            self.remaining_voters().cloned().unwrap_or_else(|| self.membership.voter_ids().collect());
        let ends: Option<Vec<_>> = voters.iter().map(|voter| Some(self.answers.get(voter)?.last)).collect();
        ends?.into_iter().flatten().max()
    }

    /// Returns the new voters of a joint membership if all that this node lost came after it. Each such entry needed a
    /// majority of them, so a voter that is being removed, and can no longer lead, does not count.
    fn remaining_voters(&self) -> Option<&BTreeSet<u64>> {
        let own = self.answers.get(&self.own)?;
        let [_, voters] = self.membership.get_joint_config().as_slice() else { return None };
        // A later leader may have replaced the joint membership.
        let leader = own.last?.leader_id;
        let is_current = own.membership == self.membership
            && self.answers.values().all(|answer| answer.vote.leader_id <= leader);
        (is_current && voters.len() > 1).then_some(voters)
    }
}

async fn ask(handle: &Handle, target: PeerTarget) -> Option<(u64, LogSummary)> {
    let (from, to, links) = (handle.node().0, target.node?.0, handle.links());
    let vote = Some(log::Vote { term: 0, node: from, committed: false });
    let request = peer::VoteRequest { from, to, vote, survey: true, ..Default::default() };
    let mut client = links.client(&target, Lane::Heartbeat);
    let answer =
        timeout(Duration::from_millis(handle.timing().election_ms_max), client.pre_vote(request)).await;
    links.report(&target, Lane::Heartbeat, answer.is_err());
    let response = answer.ok()?.ok()?.into_inner();
    let posted = response.survey.as_ref().and_then(|details| details.posted);
    evidence::check_posted(handle, posted).await;
    Some((to, LogSummary::from_wire(response)?))
}

#[cfg(test)]
mod tests {
    use only1mcp_storage::LogPosition;

    use super::*;
    use crate::types::Member;

    /// A node that follows `leader` in `term`, in a cluster of `voters`.
    fn summary(voters: u64, (term, leader): (u64, u64), index: u64) -> LogSummary {
        let members: BTreeMap<u64, Member> = (1..=voters).map(|id| (id, Member::default())).collect();
        LogSummary {
            vote: RaftVote::new_committed(term, leader),
            last: Some(convert::log_id(LogPosition { term: 1, node: 1, index })),
            membership: RaftMembership::new(vec![(1..=voters).collect()], members).unwrap(),
        }
    }

    /// The survey of node 1, with answers from node 1 on.
    fn survey(answers: &[LogSummary]) -> Survey {
        Survey::of(1, (1..).zip(answers.iter().cloned()).collect())
    }

    fn floor(answers: &[LogSummary]) -> Option<u64> {
        survey(answers).floor().map(|id| id.index)
    }

    #[test]
    fn without_a_leader_every_voter_must_answer() {
        let answers = [5, 7, 9].map(|index| summary(3, (1, 9), index));
        assert_eq!(floor(&answers[..2]), None);
        assert_eq!(floor(&answers), Some(9));
        assert_eq!(floor(&[summary(1, (1, 9), 5)]), Some(5));
    }

    #[test]
    fn a_leader_suffices_unless_it_was_deposed() {
        assert_eq!(floor(&[summary(3, (1, 2), 5), summary(3, (1, 2), 7)]), Some(7));
        assert_eq!(floor(&[summary(3, (2, 3), 5), summary(3, (1, 2), 7)]), None);
    }

    #[test]
    fn voters_that_were_added_in_lost_entries_must_answer_too() {
        assert_eq!(floor(&[summary(2, (1, 9), 5), summary(3, (1, 9), 7)]), None);
    }

    #[test]
    fn a_departing_voter_counts_only_if_it_may_have_the_only_copy() {
        let removing = |last: u64, term, index| {
            let members: BTreeMap<u64, Member> = (1..=last).map(|id| (id, Member::default())).collect();
            let joint =
                RaftMembership::new(vec![(1..=last).collect(), (1..last).collect()], members).unwrap();
            LogSummary { vote: RaftVote::new(term, 1), membership: joint, ..summary(last, (1, 1), index) }
        };
        let [own, behind, departing] = [8, 5, 9].map(|index| removing(3, 1, index));
        assert_eq!(floor(&[own.clone(), behind.clone(), departing.clone()]), Some(8));
        assert_eq!(floor(&[own.clone(), behind.clone()]), Some(8));
        let lost_the_change = LogSummary { vote: own.vote, ..summary(3, (1, 1), 4) };
        assert_eq!(floor(&[own]), None);
        assert_eq!(floor(&[lost_the_change, behind.clone(), departing.clone()]), Some(9));
        assert_eq!(floor(&[removing(3, 2, 8), behind, departing]), Some(9), "it has followed a later leader");
        assert_eq!(floor(&[removing(2, 1, 8), removing(2, 1, 9)]), Some(9), "it remains alone");
    }

    #[test]
    fn a_lost_vote_is_bounded_by_answers_from_every_quorum() {
        let answers = [1, 2, 4, 3, 1].map(|term| summary(5, (term, 2), 5));
        let term =
            |count, ended| survey(&answers[..count]).highest_vote(ended).map(|vote| vote.leader_id.term);
        assert_eq!([term(3, true), term(4, false)], [None, None]);
        assert_eq!([term(4, true), term(5, false)], [Some(4), Some(4)]);
    }
}
