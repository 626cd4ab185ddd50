//! Simulated operators. They replace, add, promote and remove nodes, transfer leadership and raise the feature level
//! while faults strike.

use only1mcp_domain::command::Command;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::limits::FEATURE_LEVEL_MAX;
use only1mcp_domain::model::ClusterSettings;
use tokio::time::{Duration, sleep};

use crate::client::{Client, send_request};
use crate::coincidences;
use crate::node::{Answer, Request};
use crate::oracle::Life;
use crate::shared::locked;

pub const REFUSED_REMOVAL: &str = "removal that would take the quorum";
const MISMANAGED_COMMANDS: u64 = 24;

impl Client {
    /// Removes the lost node with its journal, and admits a new one.
    pub async fn replace(mut self, replaced_node: u64, new: u64) {
        self.retry_until_done(&Request::Remove(replaced_node), replaced_node).await;
        locked(&self.shared.oracle).members.retain(|member| *member != replaced_node);
        self.retry_until_done(&Request::Admit(new), replaced_node).await;
        let mut oracle = locked(&self.shared.oracle);
        oracle.members.push(new);
        oracle.replaced = true;
    }

    /// Adds a learner, which serves calls. In most worlds it becomes a voter, and in some it is removed again while it
    /// runs.
    pub async fn change(mut self, new: u64) {
        sleep(self.rng.ms(0, 2_000)).await;
        self.retry_until_done(&Request::Admit(new), new).await;
        locked(&self.shared.oracle).members.push(new);
        sleep(self.rng.ms(500, 3_000)).await;
        if self.rng.percent(60) {
            self.retry_until_done(&Request::Promote(new), new).await;
            sleep(self.rng.ms(100, 2_000)).await;
        }
        if self.rng.percent(50) {
            {
                let mut oracle = locked(&self.shared.oracle);
                oracle.leaving_learner = Some(new);
                oracle.members.retain(|member| *member != new);
                // The node does not know yet that it is being removed. Its later actions have no effect.
                oracle.lost_journals.push(Life { node: NodeId(new), number: u64::MAX });
            }
            self.retry_until_done(&Request::Remove(new), new).await;
            locked(&self.shared.oracle).removed_learner = Some(new);
        }
        locked(&self.shared.oracle).changed = true;
    }

    /// Sends random membership commands about the two voters that run. Neither may be removed while `down` is.
    pub async fn mismanage(mut self, down: u64) {
        for _ in 0..MISMANAGED_COMMANDS {
            sleep(self.rng.ms(20, 600)).await;
            let (node, about) = (self.pick_node(), self.pick_node());
            let request = match self.rng.between(0, 3) {
                _ if node == down => continue,
                0 => Request::Transfer(about),
                1 => Request::Promote(about),
                _ if about == down => continue,
                _ => Request::Remove(about),
            };
            let answer = send_request(node, &request).await;
            self.trace_answer(node, &request, answer);
            if matches!(request, Request::Remove(_)) && answer == Some(Answer::Rejected) {
                locked(&self.shared.oracle).count_fault(REFUSED_REMOVAL);
            }
        }
        locked(&self.shared.oracle).changed = true;
    }

    /// Transfers leadership to any voter occasionally. A transfer may fail, and nothing depends on it.
    pub async fn transfer(mut self) {
        while !self.is_over() && !locked(&self.shared.oracle).faults_over {
            sleep(self.rng.ms(500, 4_000)).await;
            let (node, to) = (self.pick_node(), self.pick_node());
            let answer = send_request(node, &Request::Transfer(to)).await;
            if answer == Some(Answer::Done) {
                locked(&self.shared.oracle).count_fault("leadership handed over");
            }
            self.trace_answer(node, &Request::Transfer(to), answer);
        }
    }

    pub async fn raise_level(mut self, after_ms: u64) {
        sleep(Duration::from_millis(after_ms)).await;
        let settings = ClusterSettings { feature_level: FEATURE_LEVEL_MAX, ..self.shared.settings.clone() };
        self.write(Command::SetSettings { settings, if_revision: None }, |_| {}).await;
        let mut oracle = locked(&self.shared.oracle);
        if !oracle.faults_over {
            oracle.count_coincidence(coincidences::RAISED);
        }
    }

    /// Sends the request to one node after another, but never to `except`, until it succeeds.
    async fn retry_until_done(&mut self, step: &Request, except: u64) {
        loop {
            sleep(self.rng.ms(20, 300)).await;
            let node = self.pick_node();
            if node == except {
                continue;
            }
            let answer = send_request(node, step).await;
            self.trace_answer(node, step, answer);
            if answer == Some(Answer::Done) {
                return;
            }
        }
    }

    fn trace_answer(&self, node: u64, step: &Request, answer: Option<Answer>) {
        let text = answer.map_or("no answer".to_owned(), |answer| answer.to_string());
        self.shared.trace.line(&self.name, format_args!("n{node} {step}: {text}"));
    }
}
