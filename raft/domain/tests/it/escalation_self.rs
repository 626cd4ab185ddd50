//! P10 for what issuers give to themselves: exemptions, copies of borrowed or limited roles, and run-as keys.

use only1mcp_domain::command::Command;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;

use crate::apply_world::*;
use crate::escalation::*;
use crate::escalation_keys::using;
use crate::logins::{is_good, put, set_level};
use crate::oracle_rule_records::{acme, mask};

fn upgraded(world: &World) -> World {
    let mut world = world.clone();
    set_level(&mut world, release_35::SUCCESSION);
    world
}

/// Level 26 still accepts the command from `lena`.
#[track_caller]
fn now_refused(world: &World, command: Command, why: &str) {
    allowed(&mut world.clone(), &by("lena"), command.clone());
    refused(&upgraded(world), &by("lena"), command, why);
}

fn mask_for_leads() -> Command {
    put(Mask {
        roles: vec![role_id("lead")],
        except_roles: vec![role_id("exempt")],
        ..mask(&acme(), "m", "files__*")
    })
}

fn lead() -> World {
    let mut world = world();
    world.must(put_role("acme", "exempt", &[], &[]));
    world.must(put(role_for("lena", "payroll")));
    world
}

#[test]
fn lead_takes_no_exemption_through_an_offer() {
    let mut world = lead();
    world.must(mask_for_leads());
    let own = || put(AccessOffer { askers: vec![role_id("lead")], ..break_glass("exempt") });
    now_refused(&world, own(), "the mask m");
    allowed(&mut upgraded(&world), &by("lena"), put(break_glass("exempt")));
    allowed(&mut world, &by("lena"), own());
    now_refused(&world, take("a", "exempt"), "the mask m");

    allowed(&mut world, &by("ann"), put(break_glass("exempt")));
    now_refused(&world, put(role_for("lena", "on-call")), "the mask m");
    world.must(put(role_for("lena", "on-call")));
    allowed(&mut upgraded(&world), &by("lena"), take("a", "exempt"));
}

#[test]
fn exemption_keeps_its_terms() {
    let (mut world, plain) = (lead(), || role_for("lena", "exempt"));
    world.must(mask_for_leads());
    for held in [
        Grant { conditions: with_mfa(), ..plain() },
        Grant { expires_at: hours(3), ..plain() },
        Grant { starts_at: hours(1), ..plain() },
    ] {
        world.must(put(held.clone()));
        now_refused(&world, put(grant("acme", "again", "lena", "exempt")), "the mask m");
        allowed(&mut upgraded(&world), &by("lena"), put(Grant { expires_at: hours(2), ..held }));
    }
    world.must(put(Role { constraints: in_office(), ..role("acme", "exempt", &[], &[]) }));
    now_refused(&world, put_role("acme", "exempt", &[], &[]), "the mask m");
}

#[test]
fn break_glass_is_not_copied_into_a_direct_grant() {
    let mut world = world();
    world.must(put(break_glass("admin")));
    world.must(put(role_for("lena", "on-call")));
    allowed(&mut world, &by("lena"), take("a", "admin"));
    let copy = |person| put(Grant { expires_at: hours(1), ..role_for(person, "admin") });
    now_refused(&world, copy("lena"), "approval or break-glass");
    let mut world = upgraded(&world);
    allowed(&mut world, &by("lena"), copy("noor"));
    allowed(&mut world, &by("lena"), create(ApiKey { expires_at: hours(1), ..key("acme", "ann", "short") }));
    refused(&world, &using(&world, "short"), copy("lena"), "approval or break-glass");
}

#[test]
fn lead_gets_no_second_allowance() {
    for constraints in [
        Constraints { max_requests_per_hour: Some(5), ..Constraints::default() },
        Constraints { cost_limit_daily_pico_usd: Some(5), ..Constraints::default() },
    ] {
        let mut world = world();
        for id in ["first", "copy"] {
            world.must(put(Role { constraints: constraints.clone(), ..role("acme", id, &["ToolAll"], &[]) }));
        }
        world.must(put(role_for("lena", "first")));
        for second in [put(role_for("lena", "copy")), put_role("acme", "lead", &["RoleAssign"], &["copy"])] {
            now_refused(&world, second, "limited role or grant");
        }
        allowed(&mut upgraded(&world), &by("lena"), put(role_for("noor", "copy")));
    }
}

#[test]
fn run_as_key_ends_with_a_new_rule_for_the_impersonator() {
    let mut world = lead();
    world.must(put_role("acme", "lead", &["UserImpersonate"], &[]));
    world.must(put(role_for("noor", "payroll")));
    let run_as =
        Some(Box::new(RunAs { tenant: acme(), principal: principal_id("lena"), reason: "ticket".into() }));
    allowed(
        &mut world,
        &by("lena"),
        create(ApiKey { run_as, expires_at: hours(1), ..key("acme", "noor", "as") }),
    );
    let denied = |tools, role| deny("acme", "d", tools, DenySubject::Role(role_id(role)));
    for (mut world, rule, lasts) in [
        (upgraded(&world), denied("files__*", "lead"), false),
        (upgraded(&world), mask_for_leads(), false),
        (upgraded(&world), denied("mail__*", "lead"), true),
        (upgraded(&world), denied("files__*", "payroll"), true),
        (world, denied("files__*", "lead"), true),
    ] {
        world.must(rule.clone());
        assert_eq!(is_good(&world, "as"), lasts, "{rule:?}");
    }
}
