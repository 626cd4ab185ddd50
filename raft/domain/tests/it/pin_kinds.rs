//! What feature level 23 adds to pins: marked definitions wait from the start, and prompts and instructions are pinned.

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::limits::release_24;
use only1mcp_domain::model::{Catalog, Look, ObservedTool, PinKind, ToolObservation, ToolPin};

use crate::apply_world::*;
use crate::approvals::id;
use crate::logins::{at_level, put, set_level};
use crate::oracle_rule_records::acme;

fn pinning_at(level: u32) -> World {
    let mut world = at_level(level);
    world.must(put(Catalog { pin_tools: Some(true), ..Catalog::new(acme(), id("default")) }));
    world
}

/// Reports the definitions `plain` and `marked` as the first of their kind. Returns whether that was accepted.
fn see(world: &mut World, kind: PinKind) -> bool {
    let one = |name: &str, marks| ObservedTool { name: name.to_owned(), definition: "{}".to_owned(), marks };
    let tools = vec![one("plain", Vec::new()), one("marked", vec!["conceals".to_owned()])];
    let seen =
        ToolObservation { tenant: acme(), upstream: upstream_id("files"), kind, look: Look::First, tools };
    world.submit(&node(1), Command::RecordTools(seen)).outcome.is_ok()
}

fn pin(world: &World, kind: PinKind, name: &str) -> ToolPin {
    world.state.pin(&acme(), &upstream_id("files"), kind, name).unwrap().clone()
}

/// Whether `plain` and `marked` are approved.
fn approved(world: &World, kind: PinKind) -> [bool; 2] {
    ["plain", "marked"].map(|name| !pin(world, kind, name).approved.is_empty())
}

#[test]
fn marked_definitions_of_every_kind_wait_for_approval() {
    let mut world = pinning_at(release_24::PROTECTION);
    for kind in PinKind::ALL.iter().copied() {
        assert!(see(&mut world, kind));
        assert_eq!(approved(&world, kind), [true, false], "{kind:?}");
        let held = pin(&world, kind, "marked");
        world.must(put(ToolPin { approved: held.seen.clone(), seen: String::new(), ..held }));
        assert!(see(&mut world, kind));
        assert_eq!(approved(&world, kind), [true, true], "{kind:?}");
    }
    world.assert_mirrored();
    world.must(Command::Record(RecordCommand::DeleteUpstream {
        tenant: acme(),
        upstream: upstream_id("files"),
    }));
    assert!(world.state.plain.tool_pins.is_empty());
}

#[test]
fn upstream_that_was_pinned_before_the_level_keeps_what_clients_get() {
    let mut world = pinning_at(release_24::PROTECTION - 1);
    assert!(see(&mut world, PinKind::Tool) && !see(&mut world, PinKind::Prompt));
    set_level(&mut world, release_24::PROTECTION);
    for kind in PinKind::ALL.iter().copied() {
        assert!(see(&mut world, kind));
        assert_eq!(approved(&world, kind), [true, true], "{kind:?}");
    }
}
