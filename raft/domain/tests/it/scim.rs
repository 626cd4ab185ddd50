//! A change that a provider sends by SCIM takes effect in the same entry.

use only1mcp_domain::Rejection;
use only1mcp_domain::command::{Changes, Command, RecordChange, RecordWrite};
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::Provider;
use only1mcp_domain::model::*;
use only1mcp_domain::state::{State, Versioned};

use crate::apply_world::*;
use crate::login_policy::with;
use crate::logins::*;

pub fn company() -> Provider {
    let projects = [("engineering".to_owned(), "rocket".to_owned())].into();
    Provider { scim_principal: "bot".to_owned(), projects, ..provider() }
}

pub fn command(world: &World, id: &str, what: Provisioned) -> Command {
    let user = world.state.scim_user(&company(), &principal_id(id)).filter(|user| !user.value.deleted);
    let revision =
        user.map(|user| user.revision).or(world.state.scim_group(&company(), id).map(|group| group.revision));
    let Provider { tenant, id: provider, .. } = company();
    Command::Provision(Box::new(Provision {
        tenant,
        provider,
        id: RecordId::new(id).unwrap(),
        revision: revision.unwrap_or(0),
        what,
    }))
}

pub fn provision(world: &mut World, id: &str, what: Provisioned) -> Result<(), Rejection> {
    world.submit(&by_key("acme", "bot"), command(world, id, what)).outcome.map(drop)
}

/// All have the same user name.
pub fn user(id: &str, enabled: bool) -> Provisioned {
    let person = Box::new(Principal { enabled, projects: Vec::new(), ..principal("acme", id) });
    Provisioned::User { person, profile: Confidential::default(), names: vec!["name".to_owned()] }
}

pub fn group(name: &str, joined: &[&str], left: &[&str]) -> Provisioned {
    let [joined, left] = [joined, left].map(|ids| ids.iter().map(|id| principal_id(id)).collect());
    Provisioned::Group { name: name.to_owned(), external_id: String::new(), joined, left }
}

pub fn eve(world: &World) -> &Principal {
    &world.state.principals[&(tenant_id("acme"), principal_id("eve"))].value
}

/// Eve is an engineer, by SCIM and by her login `k1`.
pub fn with_eve() -> World {
    let mut world = with(company());
    provision(&mut world, "eve", user("eve", true)).unwrap();
    provision(&mut world, "g1", group("engineering", &["eve"], &[])).unwrap();
    assert_eq!(
        (roles(&world, "eve").join(" "), eve(&world).projects.len()),
        ("developer viewer".to_owned(), 1)
    );
    log_in(&mut world, login("l1", "eve", "k1", &["engineering"], false)).unwrap();
    world
}

#[test]
fn lost_group_takes_roles_and_projects_however_it_is_lost() {
    let is_out = |world: &World| {
        world.assert_mirrored();
        !roles(world, "eve").contains(&"developer".to_owned()) && eve(world).projects.is_empty()
    };
    for what in [group("engineering", &[], &["eve"]), group("renamed", &[], &[]), Provisioned::GroupGone] {
        let mut world = with_eve();
        provision(&mut world, "g1", what).unwrap();
        assert!(is_out(&world));
    }
    let mut world = with_eve();
    world.must(put(Provider { roles: Default::default(), projects: Default::default(), ..company() }));
    assert!(is_out(&world));
}

#[test]
fn renamed_group_keeps_its_roles_until_another_takes_its_name() {
    let mut world = at_level(RELEASE_36);
    world.must(put(company()));
    provision(&mut world, "eve", user("eve", true)).unwrap();
    let mut has_access_after = |id, what| {
        provision(&mut world, id, what).unwrap();
        world.assert_mirrored();
        (roles(&world, "eve").contains(&"developer".to_owned()), !eve(&world).projects.is_empty())
    };
    assert_eq!(has_access_after("g1", group("engineering", &["eve"], &[])), (true, true));
    assert_eq!(has_access_after("g1", group("renamed", &[], &[])), (true, true));
    assert_eq!(has_access_after("g2", group("engineering", &[], &[])), (false, false));
    assert_eq!(has_access_after("g2", Provisioned::GroupGone), (false, false));
    assert_eq!(has_access_after("eve", user("eve", true)), (false, false));
}

#[test]
fn leaver_loses_logins_and_keys_for_good() {
    for what in [user("eve", false), Provisioned::UserGone] {
        let mut world = with_eve();
        world.must(put(key("acme", "eve", "k2")));
        provision(&mut world, "eve", what).unwrap();
        assert!(log_in(&mut world, login("l1", "eve", "k3", &[], false)).is_err());
        provision(&mut world, "eve", user("eve", true)).unwrap();
        assert!(eve(&world).enabled && !is_good(&world, "k1") && !is_good(&world, "k2"));
        world.must(put(Principal { enabled: false, ..eve(&world).clone() }));
        provision(&mut world, "eve", user("eve", true)).unwrap();
        assert!(!eve(&world).enabled, "an administrator disabled her");
        world.assert_mirrored();
    }
}

#[test]
fn only_the_named_account_provisions_and_names_are_unique() {
    let mut world = with_eve();
    let gone = command(&world, "eve", Provisioned::UserGone);
    assert!(matches!(world.submit(&by_key("acme", "ann"), gone).outcome, Err(Rejection::Forbidden { .. })));
    for (id, what) in [("other", user("other", true)), ("g2", group("Engineering", &[], &[]))] {
        assert!(matches!(provision(&mut world, id, what), Err(Rejection::AlreadyExists { .. })));
    }
    assert!(provision(&mut world, "g1", group("engineering", &["dev"], &[])).is_err(), "he is no user");
    world.must(put_role("acme", "helpdesk", &["UserModify"], &[]));
    world.must(put(grant("acme", "g", "dev", "helpdesk")));
    let refused = world.submit(&by_key("acme", "dev"), put(key("acme", "bot", "k2"))).outcome.unwrap_err();
    assert!(refused.to_string().contains("GlobalAdmin"), "{refused}");
    let write = RecordWrite::Delete {
        kind: "provider".into(),
        tenant: tenant_id("acme"),
        name: "company".into(),
        if_revision: None,
    };
    world.must(Command::Change(Changes {
        source: None,
        take_over: false,
        list: vec![RecordChange { write, signature: None }],
    }));
    assert!(world.state.plain.scim_users.is_empty() && world.state.plain.scim_groups.is_empty());
    world.assert_mirrored();
}

/// EARLIER_SCIM_GROUPS_PER_TENANT_MAX, SCIM_GROUPS_PER_PERSON_MAX
#[test]
fn groups_are_bounded() {
    let mut world = with_eve();
    let mut member = world.state.scim_user(&company(), &principal_id("eve")).unwrap().clone();
    let mut rows = world.mirror.clone();
    for number in 2..EARLIER_SCIM_GROUPS_PER_TENANT_MAX {
        let mut value = world.state.scim_group(&company(), "g1").unwrap().value.clone();
        value.name = format!("{number:016}");
        value.id = RecordId::new(&value.name).unwrap();
        member.value.groups.extend((number < SCIM_GROUPS_PER_PERSON_MAX).then(|| value.name.clone()));
        let row = only1mcp_domain::row::RowValue::from(Versioned { revision: 1, value });
        rows.insert(row.key(), row);
    }
    let row = only1mcp_domain::row::RowValue::from(member);
    rows.insert(row.key(), row);
    world.state = State::from_rows(rows.into_values()).unwrap();
    provision(&mut world, "last", group("last", &["eve"], &[])).unwrap();
    for (id, joined, max) in [
        ("more", &[][..], EARLIER_SCIM_GROUPS_PER_TENANT_MAX),
        ("0000000000005000", &["eve"], SCIM_GROUPS_PER_PERSON_MAX),
    ] {
        let refused = provision(&mut world, id, group(id, joined, &[]));
        assert!(
            matches!(refused, Err(Rejection::LimitReached { max: found, .. }) if found == max as u64),
            "{refused:?}"
        );
    }
}

#[test]
fn full_storage_keeps_no_leaver_in() {
    let (mut world, mut acme) = (with_eve(), tenant("acme"));
    acme.quotas.storage_mib = Quota::AtMost(0);
    world.must(put(acme));
    for (active, is_taken) in [(true, false), (false, true)] {
        let Provisioned::User { person, names, .. } = user("eve", active) else { panic!() };
        let longer = Provisioned::User { person, names, profile: Confidential::new("more".to_owned()) };
        assert_eq!(provision(&mut world, "eve", longer).is_ok(), is_taken);
    }
}

#[test]
fn deleted_user_does_not_count_until_enabled_again() {
    let (mut world, mut acme) = (with_eve(), tenant("acme"));
    acme.quotas.max_users = Quota::AtMost(4);
    world.must(put(acme));
    provision(&mut world, "eve", Provisioned::UserGone).unwrap();
    world.refused(put(principal("acme", "joiner")));
    set_level(&mut world, release_24::GROWTH);
    world.must(put(principal("acme", "joiner")));
    assert_eq!(world.state.user_count(&tenant_id("acme")), 4);
    world.assert_mirrored();
    let enable = put(Principal { enabled: true, ..eve(&world).clone() });
    assert!(world.refused(enable.clone()).to_string().contains("quota"));
    for active in [true, false] {
        assert!(provision(&mut world, "eve", user("eve", active)).unwrap_err().to_string().contains("quota"));
    }
    world.must(crate::approvals::delete("principal", "joiner"));
    let mut erased = world.clone();
    erased.must(crate::approvals::delete("principal", "eve"));
    world.must(enable);
    for (world, count) in [(world, 4), (erased, 3)] {
        assert_eq!(world.state.user_count(&tenant_id("acme")), count);
        world.assert_mirrored();
    }
}

#[test]
fn deactivated_user_frees_a_place_and_needs_one_to_return() {
    let (mut world, acme) = (with_eve(), tenant_id("acme"));
    world.must(put(grant("acme", "direct", "eve", "auditor")));
    let count = world.state.user_count(&acme);
    provision(&mut world, "eve", user("eve", false)).unwrap();
    let mut older = world.clone();
    set_level(&mut older, release_35::INFRASTRUCTURE - 1);
    set_level(&mut world, release_35::INFRASTRUCTURE);
    assert_eq!([&older, &world].map(|world| world.state.user_count(&acme)), [count, count - 1]);
    assert_eq!(roles(&world, "eve"), ["auditor", "developer", "viewer"], "only deletion ends grants");

    let mut full = world.state.tenants[&acme].value.clone();
    full.quotas.max_users = Quota::AtMost(count as u64);
    world.must(put(full));
    provision(&mut world.clone(), "eve", user("eve", true)).unwrap();
    world.must(put(principal("acme", "newcomer")));
    provision(&mut world, "eve", user("eve", false)).unwrap();
    assert!(matches!(provision(&mut world, "eve", user("eve", true)), Err(Rejection::LimitReached { .. })));
}

#[test]
fn suspended_tenant_accepts_only_what_takes_access_away() {
    let mut world = with_eve();
    set_level(&mut world, FEATURE_LEVEL_MAX);
    let (tenant, status) = (tenant_id("acme"), TenantStatus::Suspended);
    world.must(Command::SetTenantStatus { tenant, status, if_revision: None });
    let refused = provision(&mut world, "new", user("new", true)).unwrap_err();
    assert!(refused.to_string().contains("only deactivations and removals"), "{refused}");
    provision(&mut world, "g1", group("engineering", &[], &["eve"])).unwrap();
    provision(&mut world, "eve", user("eve", false)).unwrap();
    assert!(!eve(&world).enabled);
    assert!(provision(&mut world, "eve", user("eve", true)).is_err());
    world.must(Command::RevokeApiKey { tenant: tenant_id("acme"), key: key_id("key-bot") });
    assert!(provision(&mut world, "eve", Provisioned::UserGone).is_err());
}
