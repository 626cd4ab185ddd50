//! Rotation of the archive's key.

use only1mcp_domain::command::{Command, Secret32};
use only1mcp_domain::limits::{ARCHIVE_ROTATIONS_MAX, release_35};

use crate::apply_world::node;
use crate::logins::at_level;

fn rotation(number: u32) -> Command {
    Command::RotateArchiveKey { number, key: Secret32([number.to_le_bytes()[0]; 32]) }
}

#[test]
fn each_key_covers_the_events_from_its_rotation_on() {
    assert!(at_level(release_35::INFRASTRUCTURE - 1).submit(&node(1), rotation(2)).outcome.is_err());
    let mut world = at_level(release_35::INFRASTRUCTURE);
    world.refused(rotation(2));
    let before = world.state.chain.index;
    world.submit(&node(1), rotation(2)).outcome.unwrap();
    let second = world.state.chain.index;
    assert!(world.submit(&node(1), rotation(2)).outcome.is_err());
    world.submit(&node(1), rotation(3)).outcome.unwrap();
    let cluster = world.state.cluster.clone().unwrap();
    let keys = [before, second, world.state.chain.index]
        .map(|last| cluster.rotated_archive_key(last).map(|key| key.0[0]));
    assert_eq!(keys, [None, Some(2), Some(3)]);
    world.assert_mirrored();
}

#[test]
fn rotations_are_bounded() {
    let mut world = at_level(release_35::INFRASTRUCTURE);
    let accepted = (2..2_000).take_while(|number| world.submit(&node(1), rotation(*number)).outcome.is_ok());
    assert_eq!(accepted.count(), ARCHIVE_ROTATIONS_MAX);
}
