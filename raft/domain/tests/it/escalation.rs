//! P10 for grants, roles, offers, mappings and invitations: each known way to gain rights, beside the use that must work.

use only1mcp_domain::Rejection;
use only1mcp_domain::command::{Actor, Changes, Command, RecordChange, RecordCommand, RecordWrite};
use only1mcp_domain::decide::Context;
use only1mcp_domain::ids::{Digest, ProjectId, RecordId};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::limits::with_rows;
use crate::login_policy::{pass_ms, policy};
use crate::logins::{at_level, provider, put};
use crate::oracle_world::TestZones;

pub const HOUR_MS: u64 = 3_600_000;

/// `lena` has only `RoleAssign`, `dana` only `UserModify`, and `noor` nothing.
pub fn company(level: u32) -> World {
    let mut world = at_level(level);
    for (id, permissions) in [
        ("lead", &["RoleAssign"][..]),
        ("desk", &["UserModify"]),
        ("payroll", &["ToolExecute(files__read)"]),
        ("on-call", &[]),
        ("approver", &[]),
    ] {
        world.must(put_role("acme", id, permissions, &[]));
    }
    for id in ["lena", "dana", "noor"] {
        world.must(put(Principal { projects: billing(), ..principal("acme", id) }));
        world.must(create(key("acme", id, &format!("key-{id}"))));
    }
    world.must(put(role_for("lena", "lead")));
    world.must(put(role_for("dana", "desk")));
    world
}

pub fn world() -> World {
    company(release_35::DELEGATION)
}

pub fn billing() -> Vec<ProjectId> {
    vec![ProjectId::new("billing").unwrap()]
}

pub fn by(person: &str) -> Actor {
    by_key("acme", person)
}

pub fn hours(count: u64) -> Option<TimestampMs> {
    Some(TimestampMs(START_MS + count * HOUR_MS))
}

pub fn role_for(person: &str, role: &str) -> Grant {
    grant("acme", &format!("{person}-{role}"), person, role)
}

pub fn create(key: ApiKey) -> Command {
    Command::Record(RecordCommand::CreateApiKey(key))
}

pub fn revoke_grant(id: &str) -> Command {
    Command::Record(RecordCommand::RevokeGrant { tenant: tenant_id("acme"), grant: grant_id(id) })
}

pub fn delete(kind: &str, name: &str) -> Command {
    let write = RecordWrite::Delete {
        kind: kind.to_owned(),
        tenant: tenant_id("acme"),
        name: name.to_owned(),
        if_revision: None,
    };
    Command::Change(Changes {
        source: None,
        take_over: false,
        list: vec![RecordChange { write, signature: None }],
    })
}

pub fn with_mfa() -> Constraints {
    Constraints { mfa_required: true, ..Constraints::default() }
}

pub fn in_office() -> Constraints {
    Constraints { ip_allowlist: Some(vec!["10.0.0.0/8".parse().unwrap()]), ..Constraints::default() }
}

pub fn context(world: &World, mfa: bool, office: bool) -> Context<'static> {
    let (now, ip) = (world.state.log_time, if office { "10.0.0.1" } else { "192.0.2.7" }.parse().ok());
    Context { now, ip, mfa, project: None, server: None, zones: &TestZones, call: Default::default() }
}

/// The actor as an admitting node describes it.
pub fn admitted(world: &World, actor: Actor, mfa: bool, office: bool) -> Actor {
    let met = world.state.conditions_met((&actor.tenant, &actor.principal), &context(world, mfa, office));
    Actor { conditions_met: met, ..actor }
}

pub fn break_glass(role: &str) -> AccessOffer {
    AccessOffer {
        tenant: tenant_id("acme"),
        id: RecordId::new("emergency").unwrap(),
        askers: vec![role_id("on-call")],
        roles: vec![role_id(role)],
        tools: Vec::new(),
        approvers: Approvers::default(),
        for_ms_max: HOUR_MS,
        break_glass: true,
        description: String::new(),
        issued_by: None,
    }
}

pub fn on_approval(role: &str, approvers: &[&str]) -> AccessOffer {
    let approvers =
        Approvers { roles: approvers.iter().map(|id| role_id(id)).collect(), ..Approvers::default() };
    let id = RecordId::new("request").unwrap();
    AccessOffer { id, askers: Vec::new(), approvers, break_glass: false, ..break_glass(role) }
}

pub fn take(id: &str, role: &str) -> Command {
    let wanted = ApprovalSubject::BreakGlass(role_id(role));
    let step = ApprovalStep::Ask { wanted, for_ms: HOUR_MS, reason: "outage".to_owned() };
    Command::Approval(Box::new(ApprovalChange {
        tenant: tenant_id("acme"),
        id: RecordId::new(id).unwrap(),
        encrypted_item: None,
        step,
    }))
}

pub fn reset(person: &str, invites: bool) -> Command {
    let invitation = invites.then(|| (key_id("invitation"), Digest([1; 32])));
    let (tenant, principal) = (tenant_id("acme"), principal_id(person));
    Command::ResetCredential(Reset {
        tenant,
        principal,
        factors: false,
        invitation,
        address: String::new(),
        is_unseen: false,
    })
}

pub fn accept(world: &World, person: &str) -> Command {
    let (tenant, principal) = (tenant_id("acme"), principal_id(person));
    Command::Prove(Box::new(Proof {
        version: world.state.credential(&tenant, &principal).version,
        tenant,
        principal,
        provider: provider().id,
        step: AuthStep::Accepted,
        method: Some(Method::Password),
        counter: None,
        login: None,
        kept: None,
    }))
}

#[track_caller]
pub fn allowed(world: &mut World, actor: &Actor, command: Command) {
    world.submit(actor, command).outcome.unwrap();
}

#[track_caller]
pub fn refused(world: &World, actor: &Actor, command: Command, why: &str) {
    let text = world.clone().submit(actor, command).outcome.unwrap_err().to_string();
    assert!(text.contains(why), "{text}");
}

#[test]
fn conditional_administrator_gives_only_when_the_conditions_hold_and_keeps_them() {
    for (conditions, name) in [(with_mfa(), "second factor"), (in_office(), "networks")] {
        let mut world = world();
        world.must(put(Grant { conditions: conditions.clone(), ..role_for("lena", "admin") }));
        let (unmet, met) =
            (admitted(&world, by("lena"), false, false), admitted(&world, by("lena"), true, true));
        refused(&world, &unmet, put(role_for("lena", "admin")), "GlobalAdmin");
        refused(&world, &unmet, put(Grant { conditions, ..role_for("noor", "admin") }), "GlobalAdmin");
        refused(&world, &unmet, put_role("acme", "lead", &["GlobalAdmin"], &[]), "GlobalAdmin");
        refused(&world, &met, put(role_for("lena", "admin")), name);
        allowed(&mut world, &met, put(role_for("noor", "admin")));
        allowed(&mut world, &met, put(role_for("lena", "developer")));
    }
}

#[test]
fn second_factor_of_the_login_policy_is_a_condition() {
    let mut world = world();
    world.must(put(role_for("lena", "payroll")));
    world.must(put(role_for("lena", "desk")));
    world.must(put(LoginPolicy { mfa_roles: vec!["payroll".to_owned()], ..policy() }));
    let waived = || put(Grant { waive_mfa: true, ..role_for("bot", "payroll") });
    refused(&world, &by("lena"), waived(), "do not hold");
    refused(&world, &by("lena"), reset("lena", true), "does not hold");
    let with_factor = admitted(&world, by("lena"), true, false);
    refused(&world, &with_factor, waived(), "second factor");
    allowed(&mut world, &with_factor, put(role_for("noor", "payroll")));
}

#[test]
fn what_is_given_keeps_every_limit_of_the_giver() {
    let (plain, none) = (role_for("lena", "payroll"), Constraints::default);
    let under = |conditions| Grant { conditions, ..plain.clone() };
    let calls = CallConditions { read_only: Some(true), ..CallConditions::default() }.shared();
    let servers = Some(vec![RecordId::new("sales").unwrap()]);
    for (held, name) in [
        (Grant { expires_at: hours(5), ..plain.clone() }, "expiry"),
        (Grant { projects: billing(), ..plain.clone() }, "projects"),
        (under(Constraints { allowed_servers: servers, ..none() }), "virtual servers"),
        (under(Constraints { calls, ..none() }), "call conditions"),
        (under(Constraints { max_requests_per_hour: Some(5), ..none() }), "hourly request limit"),
        (under(Constraints { cost_limit_daily_pico_usd: Some(5), ..none() }), "daily cost limit"),
        (under(in_office()), "networks"),
    ] {
        let mut world = world();
        world.must(put(held.clone()));
        let lena = admitted(&world, by("lena"), true, true);
        refused(&world, &lena, put(plain.clone()), name);
        refused(&world, &lena, put(role_for("noor", "payroll")), name);
        refused(&world, &lena, put_role("acme", "lead", &["RoleAssign"], &["payroll"]), name);
        allowed(
            &mut world,
            &lena,
            put(Grant { id: grant_id("same"), principal: principal_id("noor"), ..held }),
        );
    }
}

#[test]
fn role_includes_what_its_members_can_take_or_approve() {
    for (offer, role) in [
        (break_glass("admin"), "on-call"),
        (on_approval("admin", &["approver"]), "approver"),
        (on_approval("admin", &[]), "lead"),
    ] {
        let mut world = world();
        allowed(&mut world, &by("lena"), put(role_for("bot", role)));
        world.must(put(offer.clone()));
        world.must(put(role_for("dana", "lead")));
        refused(&world, &by("lena"), put(role_for("noor", role)), offer.id.as_str());
        refused(&world, &by("dana"), put_role("acme", "desk", &["UserModify"], &[role]), offer.id.as_str());
        refused(&world, &by("dana"), create(key("acme", "bot", "new")), offer.id.as_str());
        allowed(&mut world, &by("ann"), put(role_for("noor", role)));
    }
}

#[test]
fn lead_who_is_on_call_puts_others_on_call() {
    let mut world = world();
    world.must(put(break_glass("admin")));
    // A membership for one project takes nothing, so it can be neither shared nor widened.
    world.must(put(Grant { projects: billing(), ..role_for("lena", "on-call") }));
    for person in ["noor", "lena"] {
        refused(&world, &by("lena"), put(role_for(person, "on-call")), "projects");
    }
    world.must(put(role_for("lena", "on-call")));
    allowed(&mut world, &by("lena"), put(role_for("noor", "on-call")));
}

#[test]
fn lead_does_not_remove_an_offer_to_join_its_role() {
    let (mut world, lena) = (world(), by("lena"));
    world.must(put(break_glass("admin")));
    refused(&world, &lena, delete("access_offer", "emergency"), "GlobalAdmin");
    refused(&world, &lena, put(break_glass("approver")), "GlobalAdmin");
    refused(&world, &lena, delete("role", "on-call"), "in use by access_offer emergency");
    allowed(&mut world, &lena, put(on_approval("approver", &["desk"])));
    allowed(&mut world, &lena, delete("access_offer", "request"));
}

#[test]
fn approver_does_not_decide_for_an_account_that_they_set_up() {
    let step = |step| {
        let (tenant, id) = (tenant_id("acme"), RecordId::new("a").unwrap());
        Command::Approval(Box::new(ApprovalChange { tenant, id, encrypted_item: None, step }))
    };
    for invites in [true, false] {
        let mut world = world();
        world.must(put(on_approval("admin", &["desk", "lead"])));
        if invites {
            allowed(&mut world, &by("dana"), reset("noor", true));
            let accepted = accept(&world, "noor");
            allowed(&mut world, &node(1), accepted);
        } else {
            allowed(&mut world, &by("dana"), create(key("acme", "noor", "seen")));
        }
        let wanted = ApprovalSubject::Role(role_id("admin"));
        allowed(
            &mut world,
            &by("noor"),
            step(ApprovalStep::Ask { wanted, for_ms: HOUR_MS, reason: "outage".to_owned() }),
        );
        let approve = step(ApprovalStep::Decide {
            approves: true,
            reason: String::new(),
            standing_ms: 0,
            on_behalf_of: None,
        });
        refused(&world, &by("dana"), approve.clone(), "another approver");
        allowed(&mut world, &by("lena"), approve);
    }
}

#[test]
fn break_glass_leaves_no_rights_behind() {
    let mut world = world();
    world.must(put(break_glass("admin")));
    world.must(put(provider()));
    world.must(put(LoginPolicy { mfa_roles: vec!["payroll".to_owned()], ..policy() }));
    world.must(put(role_for("noor", "on-call")));
    let noor = by("noor");
    allowed(&mut world, &noor, take("a", "admin"));
    world.must(revoke_grant("noor-on-call"));
    let (tenant, id) = (tenant_id("acme"), RecordId::new("l").unwrap());
    for lasting in [
        put(role_for("noor", "admin")),
        put(grant("acme", "approved:a", "noor", "admin")),
        put(Grant { expires_at: hours(1), ..role_for("noor", "on-call") }),
        put_role("acme", "desk", &["GlobalAdmin"], &[]),
        put(Provider { roles: [("*".to_owned(), "admin".to_owned())].into(), ..provider() }),
        put(Provider { issuer: "https://other.example".to_owned(), ..provider() }),
        put(Link { tenant, id, provider: provider().id, principal: principal_id("ann") }),
        put(policy()),
        delete("access_offer", "emergency"),
        create(key("acme", "ann", "new")),
        reset("ann", true),
    ] {
        refused(&world, &noor, lasting, "expiry");
    }
    allowed(&mut world, &noor, put(Provider { client_secret: "renewed".to_owned(), ..provider() }));
    allowed(&mut world, &noor, put(Grant { expires_at: hours(1), ..role_for("dev", "admin") }));

    // Nor through a short key of a permanent administrator, or an offer.
    allowed(&mut world, &noor, create(ApiKey { expires_at: hours(1), ..key("acme", "ann", "short") }));
    let as_ann = Actor { key: Some(key_id("short")), ..by("ann") };
    refused(&world, &as_ann, put(role_for("noor", "admin")), "expiry");
    refused(&world, &as_ann, create(key("acme", "ann", "long")), "expiry");
    allowed(
        &mut world,
        &as_ann,
        put(AccessOffer {
            id: RecordId::new("own").unwrap(),
            askers: vec![role_id("desk")],
            ..break_glass("admin")
        }),
    );
    pass_ms(&mut world, 2 * HOUR_MS);
    refused(&world, &by("dana"), take("b", "admin"), "wrote the offer");
    world.assert_mirrored();
}

#[test]
fn temporary_administrator_neither_redirects_invitations_nor_prolongs_logins() {
    let sender = |url: &str, password: &str| {
        put(Sender {
            tenant: tenant_id("acme"),
            id: RecordId::new(Sender::MAIL).unwrap(),
            url: url.into(),
            certificate_authority: String::new(),
            user: "mcp@acme.example".into(),
            password: password.into(),
            from: "mcp@acme.example".into(),
            token_url: String::new(),
            client_id: String::new(),
            scope: String::new(),
        })
    };
    let session = |count: u64| put(LoginPolicy { session_ms: count * HOUR_MS, ..policy() });
    let (mut world, noor) = (world(), by("noor"));
    world.must(sender("smtps://mail.acme.example", "old"));
    world.must(session(2));
    world.must(put(Grant { expires_at: hours(1), ..role_for("noor", "admin") }));
    for lasting in [sender("smtps://other.example", "old"), session(3), session(0)] {
        refused(&world, &noor, lasting, "expiry");
    }
    allowed(&mut world, &noor, sender("smtps://mail.acme.example", "new"));
    allowed(&mut world, &noor, session(1));
}

#[test]
fn offer_is_checked_against_its_author_when_it_is_taken() {
    let mut world = world();
    for (person, role) in [("lena", "payroll"), ("noor", "on-call"), ("ann", "on-call")] {
        world.must(put(role_for(person, role)));
    }
    allowed(&mut world, &by("lena"), put(break_glass("payroll")));
    allowed(&mut world.clone(), &by("noor"), take("a", "payroll"));
    world.must(revoke_grant("lena-payroll"));
    refused(&world, &by("noor"), take("a", "payroll"), "acme/lena does not hold");

    allowed(&mut world, &by("ann"), put(break_glass("admin")));
    world.must(revoke_grant("g-ann"));
    refused(&world, &by("ann"), take("a", "admin"), "acme/ann does not hold");
    allowed(&mut world, &by("noor"), take("a", "admin"));
}

#[test]
fn invitation_is_checked_against_the_inviter_when_it_is_accepted() {
    let mut world = world();
    allowed(&mut world, &by("dana"), reset("noor", true));
    let (tenant, dana) = (tenant_id("acme"), principal_id("dana"));
    let delete =
        Command::Record(RecordCommand::DeletePrincipal { tenant, principal: dana, if_revision: None });
    let namesake = Principal { created_at: TimestampMs(START_MS + 1), ..principal("acme", "dana") };
    for (changes, why) in [
        (vec![put(role_for("noor", "admin"))], "GlobalAdmin"),
        (vec![revoke_grant("dana-desk")], "no longer invite"),
        (vec![delete, put(namesake), put(role_for("dana", "admin"))], "no longer invite"),
    ] {
        let mut later = world.clone();
        changes.into_iter().for_each(|change| drop(later.must(change)));
        refused(&later, &node(1), accept(&later, "noor"), why);
    }
    world.assert_mirrored();
    let accepted = accept(&world, "noor");
    allowed(&mut world, &node(1), accepted);
}

#[test]
fn help_desk_unlocks_and_offboards_but_gives_nothing_back() {
    let (mut world, dana) = (world(), by("dana"));
    allowed(&mut world, &dana, reset("ann", false));
    allowed(&mut world, &dana, Command::RevokeApiKey { tenant: tenant_id("acme"), key: key_id("key-ann") });
    for person in ["ann", "noor"] {
        allowed(&mut world, &dana, put(Principal { enabled: false, ..principal("acme", person) }));
    }
    refused(&world, &dana, put(principal("acme", "ann")), "GlobalAdmin");
    allowed(&mut world, &dana, put(principal("acme", "noor")));
    world.must(put(Grant { projects: billing(), ..role_for("noor", "payroll") }));
    refused(
        &world,
        &dana,
        put(Principal { projects: billing(), ..principal("acme", "noor") }),
        "files__read",
    );
    allowed(&mut world, &dana, put(Principal { projects: billing(), ..principal("acme", "dev") }));
}

#[test]
fn conditions_met_max_grants_count() {
    let mut world = world();
    world.must(put(Grant { conditions: in_office(), ..grant("acme", "z", "lena", "admin") }));
    for count in 1..=CONDITIONS_MET_MAX {
        allowed(
            &mut world.clone(),
            &admitted(&world, by("lena"), false, true),
            put(role_for("noor", "admin")),
        );
        world.must(put(Grant {
            conditions: in_office(),
            ..grant("acme", &format!("a{count}"), "lena", "viewer")
        }));
    }
    refused(
        &world,
        &admitted(&world, by("lena"), false, true),
        put(role_for("noor", "admin")),
        "GlobalAdmin",
    );
}

/// ESCALATION_STEPS_MAX
#[test]
fn work_of_one_entry_is_bounded() {
    const OFFERS: usize = 50;
    let askers: Vec<_> = (0..LIST_MAX).map(|number| role_id(&format!("r{number}"))).collect();
    let rows = (0..OFFERS).map(|number| {
        let id = RecordId::new(format!("o{number}")).unwrap();
        let value = AccessOffer { id, askers: askers.clone(), ..break_glass("admin") };
        RowValue::from(Versioned { revision: 1, value })
    });
    let mut world = with_rows(&world(), rows);
    let Command::Change(mut changes) = put(role_for("noor", "on-call")) else { panic!() };
    let count = ESCALATION_STEPS_MAX / (OFFERS * LIST_MAX);
    changes.list = vec![changes.list[0].clone(); count];
    let outcome = world.submit(&by("lena"), Command::Change(changes.clone())).outcome;
    let Err(Rejection::PartRefused { position, by: why }) = outcome else { panic!("{outcome:?}") };
    assert_eq!(why.code(), "LIMIT_REACHED");
    assert!(position > count as u64 * 9 / 10, "only {position} changes passed");
    allowed(&mut world, &by("ann"), Command::Change(changes));
}
