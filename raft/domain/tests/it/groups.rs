//! A group keeps its members, access and budgets whatever happens to names, providers and upstreams.

use only1mcp_domain::Rejection;
use only1mcp_domain::groups::{CallGroups, GroupResolver};
use only1mcp_domain::ids::{RecordId, RoleId};
use only1mcp_domain::limits::{FEATURE_LEVEL_DEFAULTS, RELEASE_36};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::*;

use crate::apply_records::put_role;
use crate::apply_world::*;
use crate::approvals::delete;
use crate::ledger::budget;
use crate::logins::*;
use crate::scim::{company, group, provision, user};

fn world_at(level: u32) -> World {
    let mut world = at_level(level);
    world.must(put(company()));
    world
}

fn stored(world: &World, id: &str) -> Group {
    world.state.group(&tenant_id("acme"), id).unwrap().clone()
}

/// Gives the group a role of its own with the tools of `files`.
fn give_role(world: &mut World, group: Group) {
    let role = format!("group-{}", group.id);
    world.must(put_role("acme", &role, &["ToolExecute(files__*)"], &[]));
    world.must(put(Group { role: RoleId::new(role).ok(), ..group }));
}

fn new_group(world: &World, provider: &str, name: &str) -> Group {
    world.state.new_group(&tenant_id("acme"), RecordId::new(provider).ok().as_ref(), name).unwrap()
}

fn for_group(id: &str, text: &str) -> Budget {
    Budget { scope: BudgetScope { group: Some(text.to_owned()), ..Default::default() }, ..budget(id, 5) }
}

fn for_each(id: &str, pattern: &str) -> Budget {
    Budget { per: Some(Dimension::Group), ..for_group(id, pattern) }
}

/// Returns the accounts on which a call of the person counts, as `budget` or `budget/subject`.
fn accounts(world: &World, person: &str) -> Vec<String> {
    use only1mcp_domain::ledger::{CallUse, LimitId, uses};
    world.assert_mirrored();
    let (tenant, principal) = (tenant_id("acme"), principal_id(person));
    let path = only1mcp_domain::decide::RolePath {
        grant: grant("acme", "g", "dev", "viewer").id,
        roles: Vec::new(),
    };
    let call = CallUse {
        tenant: &tenant,
        caller_tenant: &tenant,
        principal: &principal,
        project: None,
        item: "files__read",
        upstream: &upstream("acme", "files").id,
        model: "",
        owner: &Default::default(),
        groups: &world.state.groups_of(&tenant, &principal),
        path: &path,
    };
    let accounts = uses(&world.state, &call).into_iter().filter_map(|one| match one.account.limit {
        LimitId::Budget(id) => Some(format!("{id}/{}", one.account.subject).trim_end_matches('/').to_owned()),
        _ => None,
    });
    accounts.collect()
}

fn has(world: &World, person: &str, role: &str) -> bool {
    roles(world, person).iter().any(|one| one == role)
}

fn provision_user(world: &mut World, id: &str) {
    let Provisioned::User { person, profile, .. } = user(id, true) else { panic!() };
    provision(world, id, Provisioned::User { person, profile, names: vec![id.to_owned()] }).unwrap();
}

fn log_in_at(world: &mut World, provider: &str, person: &str, groups: &[&str]) {
    let mut login = login(&format!("link-{person}"), person, &format!("login-of-{person}"), groups, true);
    login.key.login.as_mut().unwrap().provider = RecordId::new(provider).unwrap();
    log_in(world, login).unwrap();
}

fn partner() -> Provider {
    Provider { id: RecordId::new("partner").unwrap(), issuer: "https://partner.example".into(), ..provider() }
}

#[test]
fn members_get_the_role_at_once_and_keep_it_when_the_provider_is_written() {
    let mut world = world_at(FEATURE_LEVEL_DEFAULTS);
    log_in_at(&mut world, "company", "eve", &["payroll"]);
    log_in_at(&mut world, "company", "max", &["audit"]);
    let payroll = new_group(&world, "company", "payroll");
    give_role(&mut world, payroll);
    world.must(put(Provider { roles: Default::default(), ..company() }));
    assert_eq!((roles(&world, "eve"), roles(&world, "max").len()), (vec!["group-payroll".to_owned()], 0));

    world.must(put(Group { name: "Wages".into(), ..stored(&world, "payroll") }));
    assert!(has(&world, "eve", "group-payroll"));
    world.must(put(Group { reported_as: vec!["audit".into()], ..stored(&world, "payroll") }));
    assert!(!has(&world, "eve", "group-payroll") && has(&world, "max", "group-payroll"));
    world.refused(put(Group { role: None, ..stored(&world, "payroll") }));
    world.refused(delete("role", "group-payroll"));
    world.assert_mirrored();
}

#[test]
fn person_whom_the_provider_refused_before_the_upgrade_gets_no_new_role() {
    let mut world = world_at(RELEASE_36);
    log_in_at(&mut world, "company", "eve", &["payroll"]);
    let refusal = Renewal {
        refused: true,
        tenant: tenant_id("acme"),
        key: key_id("login-of-eve"),
        renewals: 0,
        groups: None,
        provider_token: Vec::new(),
    };
    world.submit(&node(1), only1mcp_domain::command::Command::RenewLogin(Box::new(refusal))).outcome.unwrap();
    set_level(&mut world, FEATURE_LEVEL_DEFAULTS);
    let payroll = new_group(&world, "company", "payroll");
    give_role(&mut world, payroll);
    assert!(!has(&world, "eve", "group-payroll"));
}

#[test]
fn login_at_one_provider_keeps_the_groups_at_another() {
    let mut world = world_at(FEATURE_LEVEL_DEFAULTS);
    world.must(put(partner()));
    world.must(put(for_group("ours", "engineering")));
    log_in_at(&mut world, "company", "eve", &["engineering"]);
    let (tenant, id) = (tenant_id("acme"), RecordId::new("second").unwrap());
    world.must(put(Link { tenant, id, provider: partner().id, principal: principal_id("eve") }));
    let mut second = login("second", "eve", "k2", &["audit"], false);
    second.key.login.as_mut().unwrap().provider = partner().id;
    log_in(&mut world, second).unwrap();
    assert_eq!(accounts(&world, "eve"), ["ours"]);
}

#[test]
fn settings_follow_a_rename_and_not_the_name() {
    let mut world = world_at(FEATURE_LEVEL_DEFAULTS);
    ["eve", "max"].iter().for_each(|id| provision_user(&mut world, id));
    provision(&mut world, "g1", group("engineering", &["eve"], &[])).unwrap();
    let engineering = stored(&world, "engineering");
    give_role(&mut world, engineering);
    let as_in_file = stored(&world, "engineering");
    world.must(put(for_group("own", "engineering")));
    world.must(put(for_each("each", "eng*")));
    let before = (roles(&world, "eve"), accounts(&world, "eve"));
    assert_eq!(before.1, ["each/engineering", "own"]);

    provision(&mut world, "g1", group("platform", &[], &[])).unwrap();
    assert_eq!(stored(&world, "engineering").name, "platform");
    provision(&mut world, "g2", group("engineering", &["max"], &[])).unwrap();
    log_in(&mut world, login("l2", "max", "k2", &["engineering"], false)).unwrap();
    world.must(put(as_in_file));
    world.must(put(company()));
    assert_eq!((roles(&world, "eve"), accounts(&world, "eve")), before);
    assert_eq!(roles(&world, "max"), ["viewer", "viewer"]);
    assert_eq!(accounts(&world, "max"), ["each/engineering-company"]);
    let projects = |id| world.state.principals[&(tenant_id("acme"), principal_id(id))].value.projects.len();
    assert_eq!([projects("eve"), projects("max")], [1, 0]);
}

#[test]
fn deleted_scim_group_leaves_nothing_to_its_namesake() {
    let mut world = world_at(FEATURE_LEVEL_DEFAULTS);
    provision_user(&mut world, "eve");
    provision(&mut world, "g1", group("payroll", &[], &[])).unwrap();
    provision(&mut world, "g2", group("choir", &[], &[])).unwrap();
    let payroll = stored(&world, "payroll");
    give_role(&mut world, payroll);
    ["g1", "g2"].iter().for_each(|id| provision(&mut world, id, Provisioned::GroupGone).unwrap());
    provision(&mut world, "g3", group("payroll", &["eve"], &[])).unwrap();
    assert!(!has(&world, "eve", "group-payroll"));
    assert!(world.state.group(&tenant_id("acme"), "choir").is_none());
    world.assert_mirrored();
}

#[test]
fn namesakes_of_two_providers_share_nothing() {
    let mut world = world_at(FEATURE_LEVEL_DEFAULTS);
    world.must(put(partner()));
    log_in_at(&mut world, "company", "eve", &["engineering"]);
    log_in_at(&mut world, "partner", "max", &["engineering"]);
    world.must(put(for_group("ours", "engineering")));
    world.must(put(for_group("theirs", "engineering-partner")));
    assert_eq!([accounts(&world, "eve"), accounts(&world, "max")], [["ours"], ["theirs"]]);

    world.must(delete("group", "engineering-partner"));
    assert_eq!((accounts(&world, "eve"), world.state.budgets.len()), (vec!["ours".to_owned()], 1));
    assert!(has(&world, "eve", "developer") && !has(&world, "max", "developer"));
}

#[test]
fn deletion_takes_the_role_and_a_later_provider_fills_no_group() {
    let mut world = world_at(FEATURE_LEVEL_DEFAULTS);
    for name in ["payroll", "sales"] {
        let group = new_group(&world, "company", name);
        give_role(&mut world, group);
    }
    world.must(put(grant("acme", "added", "bot", "group-sales")));
    world.must(delete("group", "sales"));
    assert!(roles(&world, "bot").is_empty());
    world.must(delete("provider", "company"));
    assert_eq!(of_tenant(&world.state.plain.groups, &tenant_id("acme")).count(), 1);
    world.must(put(company()));
    log_in_at(&mut world, "company", "eve", &["payroll"]);
    assert!(!has(&world, "eve", "group-payroll"));
    world.assert_mirrored();
}

#[test]
fn groups_move_to_the_renamed_provider() {
    let mut world = world_at(FEATURE_LEVEL_DEFAULTS);
    let engineering = stored(&world, "engineering");
    give_role(&mut world, engineering);
    world.must(put(for_each("each", "eng*")));
    world.must(put(Provider { id: RecordId::new("okta").unwrap(), ..provider() }));
    log_in_at(&mut world, "okta", "eve", &["engineering"]);
    world.must(delete("provider", "company"));
    log_in_at(&mut world, "okta", "max", &["engineering"]);
    for person in ["eve", "max"] {
        assert!(has(&world, person, "group-engineering"), "{person}");
        assert_eq!(accounts(&world, person), ["each/engineering"]);
    }
    assert_eq!(world.state.groups_named(&tenant_id("acme"), "engineering").len(), 1);
}

#[test]
fn deleted_upstream_leaves_the_group() {
    let mut world = world_at(FEATURE_LEVEL_DEFAULTS);
    world.must(put_role("acme", "crew", &["ToolExecute(files__*)", "ToolExecute(files-2__read)"], &[]));
    world.must(put(Group { role: RoleId::new("crew").ok(), ..new_group(&world, "", "crew") }));
    world.must(put_role("acme", "tools-of-dev", &["ToolExecute(files__read)"], &[]));
    world.must(delete("upstream", "files"));
    let personal = &world.state.roles[&(tenant_id("acme"), RoleId::new("tools-of-dev").unwrap())].value;
    assert!(personal.permissions.is_empty());
    let role = &world.state.roles[&(tenant_id("acme"), RoleId::new("crew").unwrap())].value;
    assert_eq!(Vec::from_iter(role.permissions.iter().map(Permission::text)), ["ToolExecute(files-2__read)"]);
}

#[test]
fn budgets_find_groups_that_only_logins_report() {
    let mut world = at_level(FEATURE_LEVEL_DEFAULTS);
    world.must(put(for_group("early", "Sales EMEA")));
    world.must(put(company()));
    world.must(put(for_each("teams", "team-*")));
    let mut names: Vec<String> = (0..300).map(|number| format!("app-{number}")).collect();
    names.extend(["Sales EMEA", "team-a"].map(str::to_owned));
    log_in_at(&mut world, "company", "eve", &Vec::from_iter(names.iter().map(String::as_str)));
    world.must(put(for_group("late", "app-299")));
    assert_eq!(accounts(&world, "eve"), ["early", "late", "teams/team-a"]);
}

#[test]
fn inherited_role_ends_with_the_mapping() {
    let mut world = world_at(FEATURE_LEVEL_DEFAULTS);
    world.must(put_role("acme", "own", &[], &["developer", "auditor"]));
    world.must(put(Group { role: RoleId::new("own").ok(), ..stored(&world, "engineering") }));
    world.must(put(Provider { roles: Default::default(), ..company() }));
    let role = &world.state.roles[&(tenant_id("acme"), RoleId::new("own").unwrap())].value;
    assert_eq!(role.inherits_from, [RoleId::new("auditor").unwrap()]);
}

/// INVARIANT: P10
#[test]
fn only_an_administrator_attaches_a_provider_or_deletes() {
    let mut world = world_at(FEATURE_LEVEL_DEFAULTS);
    world.must(put_role("acme", "lead", &["RoleAssign"], &[]));
    world.must(put(grant("acme", "lead", "bot", "lead")));
    let (crew, payroll) = (new_group(&world, "", "crew"), new_group(&world, "company", "payroll"));
    give_role(&mut world, payroll);
    let payroll = stored(&world, "payroll");
    let mut by_lead = |command| world.submit(&by_key("acme", "bot"), command).outcome.map(drop);
    by_lead(put(crew.clone())).unwrap();
    by_lead(put(Group { name: "Wages".into(), ..payroll.clone() })).unwrap();
    for group in [
        Group { provider: payroll.provider.clone(), ..crew },
        Group { reported_as: vec!["*".into()], ..payroll.clone() },
        Group { provider: None, ..payroll },
    ] {
        assert!(
            matches!(by_lead(put(group)), Err(Rejection::PartRefused { by, .. }) if matches!(*by, Rejection::BeyondEntitlement { .. }))
        );
    }
    assert!(by_lead(delete("group", "crew")).is_err());
}

#[test]
fn upgrade_keeps_all_access_and_accounts() {
    let mut world = at_level(RELEASE_36);
    world.must(put_role("acme", "group-sales", &["ToolExecute(files__*)"], &["viewer"]));
    let mut mapping = company();
    mapping.roles.insert("Sales EMEA".into(), "group-sales".into());
    world.must(put(mapping));
    world.must(put(partner()));
    world.must(put(grant("acme", "added", "bot", "group-sales")));
    provision_user(&mut world, "sue");
    for name in ["team-a", "Oncall", "Pager"] {
        provision(&mut world, "g1", group(name, &["sue"], &[])).unwrap();
    }
    log_in_at(&mut world, "company", "eve", &["engineering", "Sales EMEA", "choir", "unnamed"]);
    log_in_at(&mut world, "partner", "max", &["engineering", "choir"]);
    let texts = ["engineering", "Sales EMEA", "sales-emea", "Oncall", "pager", "choir", "nobody", "team-*"];
    for (number, text) in texts.into_iter().enumerate() {
        world.must(put(for_group(&format!("b{number}"), text)));
    }
    world.must(put(Budget { per: Some(Dimension::Group), ..budget("each", 5) }));
    world.refused(put(new_group(&world, "", "early")));
    let everybody =
        |world: &World| ["eve", "max", "sue", "bot", "dev"].map(|id| (roles(world, id), accounts(world, id)));
    let mut before = everybody(&world);
    assert_eq!(before[0].1, ["b0", "b1", "b5", "each/Sales EMEA", "each/choir", "each/engineering"]);

    set_level(&mut world, FEATURE_LEVEL_DEFAULTS);
    assert_eq!(everybody(&world), before);
    // The original file of the provider takes nothing.
    world.must(put(company()));
    renew(&mut world, "login-of-eve", 0, Some(&["engineering", "Sales EMEA", "choir"])).unwrap();
    assert_eq!(everybody(&world), before);

    world.must(delete("group", "engineering-partner"));
    before[1] = (vec!["viewer".to_owned()], vec!["b5".to_owned(), "each/choir".to_owned()]);
    assert_eq!(everybody(&world), before);
}

#[test]
fn call_keeps_its_groups_including_those_that_get_a_record_later() {
    let (acme, eve) = (tenant_id("acme"), principal_id("eve"));
    assert_eq!(world_at(RELEASE_36).state.groups_to_record(&acme, &acme, &eve), None);
    let mut world = world_at(FEATURE_LEVEL_DEFAULTS);
    world.must(put(for_group("payroll", "payroll")));
    log_in_at(&mut world, "company", "eve", &["payroll", "On Call", "chess"]);
    let recorded = world.state.groups_to_record(&acme, &acme, &eve).unwrap();
    let text = CallGroups::text(Some(&recorded));
    let selects = |world: &World, name: &str| {
        world.state.words_for_group(&acme, name).split(' ').any(|word| text.split(' ').any(|own| own == word))
    };
    assert!(selects(&world, "On Call") && !selects(&world, "sales"));
    assert_eq!(world.state.groups_to_record(&tenant_id("other"), &acme, &eve), Some(CallGroups::default()));

    world.must(put(for_group("sales", "sales")));
    world.must(put(for_group("duty", "On Call")));
    world.must(put(Group { reported_as: vec!["wages".into()], ..stored(&world, "payroll") }));
    assert!(selects(&world, "on-call") && selects(&world, "payroll") && !selects(&world, "sales"));
    assert_eq!(world.state.groups_of(&acme, &eve), ["on-call"]);
    assert_eq!(world.state.groups_of_call(&acme, &recorded), ["on-call", "payroll"]);
    let resolver = GroupResolver::new(&world.state, &acme);
    assert!(resolver.ids(text).is_superset(&["on-call", "payroll"].into()));
}
