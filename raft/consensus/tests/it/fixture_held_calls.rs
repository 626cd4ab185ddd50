//! Adds to the fixture what feature level 35 introduced: a drop that keeps the events of held calls.

use only1mcp_consensus::Handle;
use only1mcp_domain::audit::{DropRule, EventSet};
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::model::PayloadDrop;

use crate::retention::propose;
use crate::world::World;

fn held_call_events() -> EventSet {
    EventSet { first: AuditIndex(2), bits: vec![0b101] }
}

/// The drop finds no payload, so it needs no signature.
pub async fn add(world: &mut World) {
    let state = world.handle(1).state();
    let last = state.drops_of(AuditIndex(1)).next_back().unwrap().drop.clone();
    let rule = DropRule {
        classes: last.rule.classes.clone(),
        held_call_events: held_call_events(),
        ..state.exemptions()
    };
    propose(world, PayloadDrop { number: last.number + 1, from: last.address, dropped: 0, rule, ..last })
        .await;
}

/// Checks that the node has what [`add`] stored.
pub fn assert_present(handle: &Handle) {
    let state = handle.state();
    assert_eq!(
        state.drops_of(AuditIndex(1)).next_back().unwrap().drop.rule.held_call_events,
        held_call_events()
    );
}
