//! What a help desk does for people who have more rights than it has.

use only1mcp_domain::command::Command;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;

use crate::apply_world::*;
use crate::endings::assert_closed_from;
use crate::escalation::*;
use crate::logins::{log_in, login, provider, put};

fn set_enabled(enabled: bool) -> Command {
    put(Principal { enabled, projects: billing(), ..principal("acme", "noor") })
}

pub fn invite(address: &str, is_unseen: bool, factors: bool) -> Command {
    let Command::ResetCredential(plain) = reset("noor", true) else { panic!("not a reset") };
    Command::ResetCredential(Reset { address: address.to_owned(), is_unseen, factors, ..plain })
}

/// `noor` has a role that the help desk lacks.
fn world(level: u32) -> World {
    let mut world = company(level);
    world.must(put(provider()));
    world.must(put(role_for("noor", "payroll")));
    world
}

#[test]
fn help_desk_undoes_its_own_disabling() {
    assert_closed_from(RELEASE_36, &world(RELEASE_36 - 1), |world| {
        allowed(world, &by("dana"), set_enabled(false));
        world.submit(&by("dana"), set_enabled(true)).outcome.is_err()
    });
}

#[test]
fn help_desk_undoes_what_a_colleague_did_but_not_what_an_administrator_did_or_confirmed() {
    let mut world = world(FEATURE_LEVEL_MAX);
    world.must(put(role_for("lena", "desk")));
    allowed(&mut world, &by("dana"), set_enabled(false));
    allowed(&mut world.clone(), &by("lena"), set_enabled(true));
    for steps in [&[false][..], &[true, false]] {
        let mut world = world.clone();
        steps.iter().for_each(|enabled| allowed(&mut world, &by("ann"), set_enabled(*enabled)));
        allowed(&mut world, &by("dana"), set_enabled(false));
        refused(&world, &by("dana"), set_enabled(true), "somebody with more rights disabled");
    }
}

#[test]
fn help_desk_resets_a_password_by_mail_to_the_address_for_which_it_was_set() {
    let mut world = world(FEATURE_LEVEL_MAX);
    refused(&world, &by("dana"), invite("noor", true, false), "files__read");
    world.must(invite("noor", false, false));
    allowed(&mut world, &by("dana"), invite("noor", true, false));
    let accepted = accept(&world, "noor");
    allowed(&mut world, &node(1), accepted);
    for command in [invite("noor", false, false), invite("dana", true, false), invite("noor", true, true)] {
        refused(&world, &by("dana"), command, "files__read");
    }
    allowed(&mut world, &by("dana"), invite("noor", true, false));
    let accepted = accept(&world, "noor");
    allowed(&mut world, &node(1), accepted);
    world.assert_mirrored();
}

#[test]
fn password_account_is_linked_at_its_first_single_sign_on() {
    let mut world = world(RELEASE_36 - 1);
    world.must(reset("noor", true));
    assert_closed_from(RELEASE_36, &world, |world| {
        let is_refused = log_in(world, login("l1", "noor", "k1", &[], false)).is_err();
        let credential = world.state.credential(&tenant_id("acme"), &principal_id("noor"));
        assert_eq!(credential.is_invited(world.state.log_time), is_refused);
        is_refused
    });
}
