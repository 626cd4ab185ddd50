//! Who gets a group's new role when it inherits from the previous one.

use only1mcp_domain::command::Command;
use only1mcp_domain::limits::release_35;
use only1mcp_domain::model::{Principal, Provider};

use crate::apply_records::put_role;
use crate::apply_world::*;
use crate::approvals::delete;
use crate::endings::assert_closed_from;
use crate::logins::*;
use crate::scim::{company, group, provision, user};

fn mapping(name: &str, role: &str) -> Provider {
    Provider { roles: [(name.into(), role.into()), ("b".into(), "developer".into())].into(), ..company() }
}

/// The groups `name` and `b` give `developer`, from which `more` inherits. Eve's login reported `groups`.
fn logged_in(name: &str, groups: &[&str]) -> World {
    let mut world = at_level(release_35::GROUP_ROLES - 1);
    world.must(put_role("acme", "more", &[], &["developer"]));
    world.must(put(mapping(name, "developer")));
    log_in(&mut world, login("l1", "eve", "k1", groups, true)).unwrap();
    world
}

fn has(world: &World, role: &str) -> bool {
    roles(world, "eve").iter().any(|one| one == role)
}

#[test]
fn member_gets_the_new_role_and_stays_logged_in() {
    for (name, groups) in [("a", vec!["a"]), ("a", vec!["a", "b"]), ("*", vec![])] {
        assert_closed_from(release_35::GROUP_ROLES, &logged_in(name, &groups), |world| {
            world.must(put(mapping(name, "more")));
            assert!(is_good(world, "k1"));
            assert_eq!(has(world, "developer"), groups.contains(&"b"));
            !has(world, "more")
        });
    }
}

#[test]
fn nobody_else_gets_it() {
    let member = logged_in("a", &["a", "b"]);
    let after = |command: Command| {
        let mut world = member.clone();
        world.must(command);
        world
    };
    let grant = member.state.grants.values().find(|one| one.value.principal.as_str() == "eve").unwrap();
    let mut removed = member.clone();
    provision(&mut removed, "eve", user("eve", true)).unwrap();
    provision(&mut removed, "g1", group("a", &[], &[])).unwrap();
    for (case, mut world) in [
        ("in another group", logged_in("a", &["b"])),
        ("removed by SCIM", removed),
        ("revoked", after(delete("grant", grant.value.id.as_str()))),
        ("disabled", after(put(Principal { enabled: false, ..principal("acme", "eve") }))),
        ("unrelated role", after(put_role("acme", "more", &[], &["viewer"]))),
    ] {
        set_level(&mut world, release_35::GROUP_ROLES);
        world.must(put(mapping("a", "more")));
        assert!(!has(&world, "more"), "{case}");
    }
}
