//! Self-service keys: within the policy, and never a way to gain rights or to keep them.

use only1mcp_domain::Rejection;
use only1mcp_domain::command::{Actor, Command, RecordCommand};
use only1mcp_domain::decide::{Action, CompiledPolicy, Context, Request};
use only1mcp_domain::ids::{ProjectId, UpstreamId};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::login_policy::{pass_ms, policy};
use crate::logins::*;
use crate::oracle_world::TestZones;

const HOUR_MS: u64 = 3_600_000;

fn world() -> World {
    let mut world = at_level(release_24::CONSOLE);
    world.must(put(LoginPolicy { own_keys_max: 2, ..policy() }));
    world.must(put(provider()));
    world
}

fn using(person: &str, key: &str) -> Actor {
    Actor { key: Some(key_id(key)), ..by_key("acme", person) }
}

fn own(person: &str, id: &str, ms: u64) -> ApiKey {
    let expires_at = Some(TimestampMs(START_MS + ms));
    ApiKey { self_service: Some(Box::default()), expires_at, ..key("acme", person, id) }
}

fn create(world: &mut World, actor: &Actor, key: ApiKey) -> Result<(), Rejection> {
    world.submit(actor, Command::Record(RecordCommand::CreateApiKey(key))).outcome.map(drop)
}

fn revoke(id: &str) -> Command {
    Command::RevokeApiKey { tenant: tenant_id("acme"), key: key_id(id) }
}

fn rotate(person: &str, old: &str) -> Command {
    Command::RotateApiKey { old: key_id(old), new: key("acme", person, "new"), overlap_until: TimestampMs(0) }
}

pub fn is_allowed(world: &World, person: &str, key: &str, action: Action<'_>) -> bool {
    let (tenant, principal, key) = (tenant_id("acme"), principal_id(person), key_id(key));
    let context = Context {
        now: world.state.log_time,
        ip: None,
        mfa: false,
        project: None,
        server: None,
        zones: &TestZones,
        call: Default::default(),
    };
    let request = Request {
        caller_tenant: &tenant,
        principal: &principal,
        key: Some(&key),
        tenant: &tenant,
        action,
        context,
    };
    CompiledPolicy::build(&world.state).decide(&request).is_allow()
}

/// OWN_KEY_MS_DEFAULT
#[test]
fn policy_bounds_number_and_lifetime() {
    let dev = by_key("acme", "dev");
    for level in [release_24::CONSOLE - 1, release_24::CONSOLE] {
        assert!(create(&mut at_level(level), &dev, own("dev", "k1", HOUR_MS)).is_err(), "denied by default");
    }
    let mut world = world();
    assert!(create(&mut world, &dev, ApiKey { expires_at: None, ..own("dev", "k1", 0) }).is_err());
    assert!(create(&mut world, &dev, ApiKey { label: " ".into(), ..own("dev", "k1", HOUR_MS) }).is_err());
    let latest = world.state.log_time.0 - START_MS + OWN_KEY_MS_DEFAULT;
    assert!(create(&mut world, &dev, own("dev", "k1", latest + 1)).is_err());
    create(&mut world, &dev, own("dev", "k1", latest)).unwrap();
    create(&mut world, &dev, own("dev", "k2", HOUR_MS)).unwrap();
    let third = create(&mut world, &dev, own("dev", "k3", 2 * HOUR_MS));
    assert!(matches!(third, Err(Rejection::LimitReached { max: 2, .. })), "{third:?}");
    pass_ms(&mut world, HOUR_MS);
    create(&mut world, &dev, own("dev", "k3", 2 * HOUR_MS)).unwrap();
    world.assert_mirrored();
}

/// OWN_KEYS_MAX, OWN_KEY_MS_MIN, OWN_KEY_MS_MAX, LOGO_BYTES_MAX
#[test]
fn policy_is_bounded_and_waits_for_its_level() {
    let logo = |bytes: usize| format!("{:A<bytes$}", "data:image/svg+xml;base64,");
    let policies = |over: u8| {
        [
            LoginPolicy { own_keys_max: OWN_KEYS_MAX + u32::from(over), ..policy() },
            LoginPolicy { own_key_lifetime_ms: OWN_KEY_MS_MIN - u64::from(over), ..policy() },
            LoginPolicy { own_key_lifetime_ms: OWN_KEY_MS_MAX + u64::from(over), ..policy() },
            LoginPolicy { logo: logo(LOGO_BYTES_MAX + usize::from(over)), ..policy() },
        ]
    };
    let (mut older, mut world) = (at_level(release_24::CONSOLE - 1), world());
    for (good, bad) in policies(0).into_iter().zip(policies(1)) {
        assert!(older.refused(put(good.clone())).to_string().contains("feature level 22"));
        world.must(put(good));
        world.refused(put(bad));
    }
    for bad in ["https://a.example/logo.png", "data:text/html;base64,AAAA", "data:image/png;base64,\"><"] {
        world.refused(put(LoginPolicy { logo: bad.into(), ..policy() }));
    }
}

#[test]
fn only_a_person_with_full_credentials_creates_one_for_themselves() {
    let mut world = world();
    create(&mut world, &by_key("acme", "dev"), own("dev", "own", HOUR_MS)).unwrap();
    world.must(put(ApiKey { tools: vec![glob("files__*")], ..key("acme", "dev", "tools") }));
    world.must(put(ApiKey { projects: vec![ProjectId::new("p").unwrap()], ..key("acme", "dev", "project") }));
    let by = RunAs { tenant: tenant_id("acme"), principal: principal_id("ann"), reason: "why".into() };
    let run_as = ApiKey { run_as: Some(Box::new(by)), self_service: None, ..own("dev", "run-as", HOUR_MS) };
    create(&mut world, &by_key("acme", "ann"), run_as).unwrap();
    let restricted = ["own", "tools", "project", "run-as"].map(|key| using("dev", key));
    for actor in restricted.into_iter().chain([by_certificate("acme", "dev"), by_key("acme", "ann")]) {
        assert!(create(&mut world, &actor, own("dev", "k1", HOUR_MS)).is_err(), "{actor:?}");
    }
    assert!(create(&mut world, &by_key("acme", "bot"), own("bot", "k1", HOUR_MS)).is_err());
}

#[test]
fn it_only_calls_tools() {
    let mut world = world();
    create(&mut world, &by_key("acme", "ann"), own("ann", "k1", HOUR_MS)).unwrap();
    assert!(is_allowed(&world, "ann", "k1", Action::Execute("files__read")));
    assert!(!is_allowed(&world, "ann", "k1", Action::Administer(&Permission::GlobalRead)));
    for command in
        [put_role("acme", "new", &[], &[]), rotate("ann", "k1"), rotate("ann", "key-ann"), revoke("key-ann")]
    {
        assert!(world.submit(&using("ann", "k1"), command).outcome.is_err());
    }
    assert!(world.refused(rotate("ann", "k1")).to_string().contains("self-service"));
    world.submit(&using("ann", "k1"), revoke("k1")).outcome.unwrap();
}

#[test]
fn scoped_key_does_not_reach_its_owners_other_keys() {
    for (level, reaches) in [(release_24::CONSOLE - 1, true), (release_24::CONSOLE, false)] {
        let mut world = at_level(level);
        world.must(put(ApiKey { tools: vec![glob("files__*")], ..key("acme", "dev", "k1") }));
        assert_eq!(
            world.clone().submit(&using("dev", "k1"), rotate("dev", "key-dev")).outcome.is_ok(),
            reaches
        );
        world.submit(&using("dev", "k1"), rotate("dev", "k1")).outcome.unwrap();
    }
}

#[test]
fn it_ends_no_later_than_the_key_that_created_it() {
    let mut world = world();
    world.must(put(ApiKey { self_service: None, ..own("dev", "parent", HOUR_MS) }));
    assert!(create(&mut world, &using("dev", "parent"), own("dev", "k1", HOUR_MS + 1)).is_err());
    create(&mut world, &using("dev", "parent"), own("dev", "k1", HOUR_MS)).unwrap();
    create(&mut world, &by_key("acme", "dev"), own("dev", "k2", HOUR_MS)).unwrap();
    for end in [revoke("parent"), rotate("dev", "parent")] {
        let mut world = world.clone();
        world.must(end);
        assert!(!is_good(&world, "k1") && is_good(&world, "k2"));
        world.assert_mirrored();
    }
}

#[test]
fn it_outlasts_a_logout_but_not_the_persons_leaving() {
    let mut world = world();
    let mut new = login("l1", "eve", "session", &["engineering"], true);
    new.key.login.as_mut().unwrap().second_factor = true;
    log_in(&mut world, new).unwrap();
    create(&mut world, &using("eve", "session"), own("eve", "k1", HOUR_MS)).unwrap();
    let works = |world: &World| is_allowed(world, "eve", "k1", Action::Execute("files__read"));
    let mut logged_out = world.clone();
    logged_out.must(revoke("session"));
    assert!(works(&logged_out));
    for loss in [
        put(Provider { enabled: false, ..provider() }),
        put(Principal { enabled: false, ..principal("acme", "eve") }),
        put(LoginPolicy { mfa_roles: vec!["developer".into()], own_keys_max: 2, ..policy() }),
        crate::credentials::reset("eve"),
    ] {
        let mut world = world.clone();
        world.must(loss);
        assert!(!works(&world));
    }
    let (tenant, key) = (tenant_id("acme"), key_id("session"));
    let refusal =
        Renewal { refused: true, tenant, key, renewals: 0, groups: None, provider_token: Vec::new() };
    world.submit(&node(1), Command::RenewLogin(Box::new(refusal))).outcome.unwrap();
    assert!(!is_good(&world, "k1"));
}

#[test]
fn person_disconnects_only_their_own_upstream_login() {
    let mut world = world();
    let oauth = OAuth { address: "https://mcp.example.com".to_owned(), ..OAuth::new(Flow::Login) };
    let handling = Handling { oauth: Some(Box::new(oauth)), ..Handling::default() };
    world.must(put(Upstream { handling, ..upstream("acme", "wiki") }));
    create(&mut world, &by_key("acme", "dev"), own("dev", "k1", HOUR_MS)).unwrap();
    let (tenant, principal, upstream) =
        (tenant_id("acme"), principal_id("dev"), UpstreamId::new("wiki").unwrap());
    let change = |step, revision| {
        let (tenant, principal, upstream) = (tenant.clone(), principal.clone(), upstream.clone());
        Command::KeepTokens(Box::new(TokenChange {
            tenant,
            principal,
            upstream,
            step,
            revision,
            secrets: None,
        }))
    };
    assert!(world.submit(&by_key("acme", "dev"), change(TokenStep::LoggedIn, 0)).outcome.is_err());
    world.submit(&node(1), change(TokenStep::LoggedIn, 0)).outcome.unwrap();
    let revision = world.state.upstream_login(&tenant, &principal, &upstream).unwrap().revision;
    for (actor, may) in
        [(by_key("acme", "bot"), false), (using("dev", "k1"), false), (by_key("acme", "dev"), true)]
    {
        assert_eq!(world.submit(&actor, change(TokenStep::Ended, revision)).outcome.is_ok(), may);
    }
    assert!(world.state.upstream_login(&tenant, &principal, &upstream).is_none());
}
