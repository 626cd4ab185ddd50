//! The impact of losing each zone and region.
//!
//! Source: P3, P6 and "Allowances" in `raft/DESIGN.md`; the manual's pages on backups and performance.

use serde::Serialize;

use crate::plan::{Plan, Zone};
use crate::voters::{count, majority};

/// Applies to every lost node, so it is printed once.
pub const WITH_EACH_NODE: &str = "In-flight calls on a lost node fail. Other nodes adopt its MCP sessions, without \
    what upstreams held for them. Its share of budgets waits for it. If its disk is gone, that share counts as spent, \
    and its journal is lost: its unflushed records of refusals, of in-flight or just completed calls, and of answers \
    in the seal mode `journaled`. With a majority, an empty node takes part 3 to 14s after its start, and fetches \
    300,000 audit events in two minutes. Elections and joins were timed on one machine: rehearse your own.";

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    GoesOn,
    NoMajority,
    NoNode,
}

#[derive(Serialize)]
pub struct Loss {
    /// `zone` or `region`.
    pub scope: &'static str,
    pub name: String,
    pub outcome: Outcome,
    pub nodes_left: usize,
    pub voters_left: usize,
    pub stops: String,
    pub lost: &'static str,
    pub recovery: String,
}

pub fn of(plan: &Plan<'_>) -> Vec<Loss> {
    let zones =
        plan.zones.iter().map(|one| loss(plan, "zone", one.group(), |zone| zone.group() == one.group()));
    let regions =
        plan.regions.iter().map(|one| loss(plan, "region", (*one).to_owned(), |zone| zone.region == *one));
    zones.chain(regions).collect()
}

fn loss(plan: &Plan<'_>, scope: &'static str, name: String, is_gone: impl Fn(&Zone<'_>) -> bool) -> Loss {
    let left: Vec<Zone<'_>> = plan.zones.iter().filter(|zone| !is_gone(zone)).cloned().collect();
    let (nodes_left, voters_left) = (left.iter().map(|zone| zone.nodes).sum(), count(&left, |_| true));
    let (outcome, stops, lost, recovery) = if left.is_empty() {
        (
            Outcome::NoNode,
            "everything".to_owned(),
            "nothing if the disks come back. Otherwise everything since the last backup that is kept elsewhere",
            "by itself when it is back. Otherwise as long as an operator needs for new machines and `only1mcp restore`"
                .to_owned(),
        )
    } else if voters_left < majority(plan.voters()) {
        (
            Outcome::NoMajority,
            "all calls, logins and changes, on the other nodes too".to_owned(),
            "nothing if the disks come back. Otherwise also acknowledged changes and audit events that had not \
             reached the surviving node (LAG in `ctl cluster status`), and the journals of all others",
            format!(
                "when it is back, by itself with an election: {}. Otherwise never by itself: as long as an \
                 operator needs to decide, to run `only1mcp cluster recover --unsafe` on one node that is left, \
                 and to start it. That node then serves alone. All others, the lost ones too, may only return \
                 with empty disks",
                election(plan)
            ),
        )
    } else {
        let lost = if emptied(plan, &left).next().is_some() {
            "nothing that was committed. Tenants whose data stays there need their key again: keep a copy"
        } else {
            "nothing that was committed"
        };
        (Outcome::GoesOn, what_stops(plan, &left), lost, failover_time(plan, voters_left))
    };
    Loss { scope, name, outcome, nodes_left, voters_left, stops, lost, recovery }
}

/// The regions in which no node is left.
fn emptied<'a>(plan: &'a Plan<'_>, left: &'a [Zone<'_>]) -> impl Iterator<Item = &'a str> {
    plan.regions.iter().copied().filter(|region| left.iter().all(|zone| zone.region != *region))
}

/// Where a majority is left.
fn what_stops(plan: &Plan<'_>, left: &[Zone<'_>]) -> String {
    let needed = majority(plan.voters());
    let is_near = |zones: &[Zone<'_>]| count(zones, |zone| zone.region == plan.primary) >= needed;
    let mut text = "in-flight calls there".to_owned();
    for region in emptied(plan, left) {
        text += &format!(
            "; tenants whose data stays in {region}; clients that know only its load balancer, until they use another"
        );
    }
    if is_near(&plan.zones) && !is_near(left) {
        text += ". Every answer then waits for another region";
    }
    if count(left, |_| true) == needed {
        text += ". No further voter may fail";
    }
    text
}

fn failover_time(plan: &Plan<'_>, voters_left: usize) -> String {
    let others = if voters_left == plan.voters() {
        "no election, so other nodes do not pause".to_owned()
    } else {
        format!("if the leader was there, an election: {}", election(plan))
    };
    format!("{others}. Health checks drop its nodes within {}s", plan.health_check().notices_within_s())
}

fn election(plan: &Plan<'_>) -> &'static str {
    if plan.is_far() { "about 8s" } else { "about 2s" }
}
