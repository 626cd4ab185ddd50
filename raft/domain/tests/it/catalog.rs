//! Pins, people's tokens for upstreams, and what records of feature level 14 refuse.

use only1mcp_apply::{Required, required};
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::{RecordId, UpstreamId};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::{Catalog, ToolPin, VirtualServer, *};

use crate::apply_world::*;
use crate::login_policy::pass_ms;
use crate::logins::{at_level, put};

fn up() -> UpstreamId {
    UpstreamId::new("up").unwrap()
}

pub fn with_oauth(change: impl FnOnce(&mut OAuth)) -> Upstream {
    let mut oauth =
        Box::new(OAuth { address: "https://mcp.example.com".to_owned(), ..OAuth::new(Flow::Login) });
    change(&mut oauth);
    Upstream {
        handling: Handling { oauth: Some(oauth), ..Handling::default() },
        headers: Vec::new(),
        session_mode: SessionMode::PerSession,
        ..upstream("system", "up")
    }
}

fn pinning(pins: bool) -> Command {
    put(Catalog {
        pin_tools: Some(pins),
        ..Catalog::new(tenant_id("system"), RecordId::new("default").unwrap())
    })
}

fn world() -> World {
    let mut world = at_level(release_17::CATALOG);
    world.must(put(with_oauth(|_| {})));
    assert!(!world.state.is_pinned(&with_oauth(|_| {})));
    world.must(pinning(true));
    world
}

fn see(world: &mut World, look: Look, tools: &[(&str, &str)]) -> bool {
    let tools = tools
        .iter()
        .map(|(name, text)| ObservedTool {
            name: (*name).to_owned(),
            definition: (*text).to_owned(),
            marks: Vec::new(),
        })
        .collect();
    world
        .submit(
            &node(1),
            Command::RecordTools(ToolObservation {
                tenant: tenant_id("system"),
                upstream: up(),
                kind: PinKind::Tool,
                look,
                tools,
            }),
        )
        .outcome
        .is_ok()
}

fn pin(world: &World, tool: &str) -> ToolPin {
    world.state.tool_pin(&tenant_id("system"), &up(), tool).unwrap().clone()
}

#[test]
fn only_the_first_look_approves_and_only_what_waits_is_approved() {
    let mut world = world();
    assert!(see(&mut world, Look::Begun, &[("a", "1")]) && see(&mut world, Look::First, &[("b", "1")]));
    assert!(see(&mut world, Look::First, &[("a", "2"), ("c", "2")]));
    let pins =
        ["a", "b", "c"].map(|tool| pin(&world, tool)).map(|pin| format!("{}>{}", pin.approved, pin.seen));
    assert_eq!(pins, ["1>2", "1>", ">2"]);
    let events = world.events.len();
    assert!(see(&mut world, Look::Later, &[("a", "2")]) && world.events.len() == events);
    let approval = put(ToolPin { approved: "2".to_owned(), seen: String::new(), ..pin(&world, "a") });
    world.clone().must(approval.clone());
    see(&mut world, Look::Later, &[("a", "3")]);
    assert!(world.refused(approval).to_string().contains("not what waits"));
    world.assert_mirrored();
    world.must(pinning(false));
    assert!(world.state.plain.tool_pins.is_empty() && !see(&mut world, Look::First, &[]));
}

#[test]
fn tool_definition_bytes_max_and_pins_per_upstream_max() {
    let mut world = world();
    for (look, letter, more) in [(Look::First, "a", 0), (Look::Later, "b", 0), (Look::Later, "c", 1)] {
        assert_eq!(
            see(&mut world, look, &[("0", &letter.repeat(TOOL_DEFINITION_BYTES_MAX + more))]),
            more == 0
        );
    }
    let names: Vec<String> = (1..PINS_PER_UPSTREAM_MAX).map(|n| n.to_string()).collect();
    assert!(see(&mut world, Look::Later, &names.iter().map(|name| (&**name, "{}")).collect::<Vec<_>>()));
    assert!(!see(&mut world, Look::Later, &[("more", "{}")]));
}

#[test]
fn refresh_claim_ms() {
    let (mut world, tenant, principal) = (world(), tenant_id("acme"), principal_id("dev"));
    let revision = |world: &World| {
        world.state.upstream_login(&tenant, &principal, &up()).map_or(0, |found| found.revision)
    };
    let keep = |world: &mut World, step, revision| {
        let reported = TokenChange {
            tenant: tenant.clone(),
            principal: principal.clone(),
            upstream: up(),
            step,
            revision,
            secrets: None,
        };
        world.submit(&node(1), Command::KeepTokens(Box::new(reported))).outcome.is_ok()
    };
    assert!(!keep(&mut world, TokenStep::Claimed, 0) && keep(&mut world, TokenStep::LoggedIn, 0));
    let read = revision(&world);
    assert!(keep(&mut world, TokenStep::Claimed, read));
    let claim = revision(&world);
    pass_ms(&mut world, REFRESH_CLAIM_MS - 1);
    assert!(!keep(&mut world, TokenStep::Claimed, claim));
    pass_ms(&mut world, 1);
    assert!(keep(&mut world, TokenStep::Claimed, claim) && !keep(&mut world, TokenStep::Ended, claim));
    for gone in [
        RecordCommand::DeleteUpstream { tenant: tenant_id("system"), upstream: up() },
        RecordCommand::DeletePrincipal {
            tenant: tenant.clone(),
            principal: principal.clone(),
            if_revision: None,
        },
    ] {
        let mut world = world.clone();
        world.must(Command::Record(gone));
        assert_eq!(revision(&world), 0);
        world.assert_mirrored();
    }
}

#[test]
fn records_are_checked_and_wait_for_their_level() {
    let server = VirtualServer::of_upstream(tenant_id("acme"), RecordId::new("up").unwrap());
    let catalog = Catalog::new(server.tenant.clone(), server.id.clone());
    let renamed = |names: [(&str, &str); 2]| {
        put(VirtualServer {
            names: names.map(|(a, b)| (a.to_owned(), b.to_owned())).into(),
            ..server.clone()
        })
    };
    let mut world = world();
    for (wrong, why) in [
        (renamed([("up__a", "x"), ("up__b", "x")]), "twice"),
        (renamed([("up__a", "x"), ("b", "y")]), "UPSTREAM__NAME"),
        (put(VirtualServer { upstream: String::new(), ..server.clone() }), "name items"),
        (put(Catalog { published: vec!["up".to_owned()], ..catalog.clone() }), "address"),
        (put(with_oauth(|oauth| oauth.client_id = "ours".to_owned())), "oauth.issuer"),
        (put(with_oauth(|oauth| oauth.issuer = "http://sso.example.com".to_owned())), "https"),
        (
            put(Upstream { session_mode: SessionMode::SharedStateless, ..with_oauth(|_| {}) }),
            "needs a caller",
        ),
    ] {
        assert!(world.refused(wrong).to_string().contains(why), "{why}");
    }
    for early in [put(server), put(catalog), put(with_oauth(|_| {}))] {
        assert!(at_level(release_17::CATALOG - 1).refused(early).to_string().contains("feature level 14"));
    }
    let upstream = Box::new(Upstream {
        handling: Handling { openapi: "{}".to_owned(), ..Handling::default() },
        ..upstream("acme", "api")
    });
    let needed = required(
        &world.state,
        &Command::Record(RecordCommand::PutUpstream { upstream, if_revision: None }),
        &operator(),
    );
    assert_eq!(
        needed,
        Required::Permission { tenant: tenant_id("system"), permission: Permission::GlobalAdmin }
    );
}
