//! Who may use models and provider tools: decisions, their recheck in `apply`, and delegation.

use only1mcp_apply::offer_for;
use only1mcp_domain::Outcome;
use only1mcp_domain::activity::{Admission, CALL_ACTIONS, ItemKind, Record, RulesMet, is_call_action};
use only1mcp_domain::audit::carries_proposer_signature;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::decide::{
    Action, CallContext, CompiledPolicy, Context, Decision, Denial, Evidence, Reason, Request, explain,
    smallest_grant,
};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::{
    AccessOffer, ApiKey, ApprovalSubject, CallConditions, DeclaredModel, DenyRule, DenySubject, Environment,
    FlowLabels, ModelProvider, Permission, Upstream,
};

use crate::apply_world::*;
use crate::flow::label;
use crate::logins::{at_level, put};
use crate::oracle_rule_records::acme;
use crate::oracle_world::TestZones;

const MODEL: &str = "ai__small";
const SEARCH: &str = "ai__tool.web_search";
const BOTH: [&str; 2] = ["ModelUse(ai__*)", "ProviderToolUse(ai__tool.web_search)"];

fn provider(models: &[&str]) -> Upstream {
    let models = models.iter().map(|name| DeclaredModel { name: (*name).to_owned(), ..Default::default() });
    let mut provider = upstream("acme", "ai");
    provider.handling.models =
        Some(Box::new(ModelProvider { models: models.collect(), ..Default::default() }));
    provider
}

/// `acme` with the provider `ai`. `bot` has each permission by a role of its own: `r0`, `r1` and so on.
fn world(permissions: &[&str]) -> World {
    let mut world = at_level(release_35::MODELS);
    world.must(put_upstream(provider(&["small", "large"])));
    for (number, permission) in permissions.iter().copied().enumerate() {
        let id = format!("r{number}");
        world.must(put_role("acme", &id, &[permission], &[]));
        world.must(Command::Record(RecordCommand::CreateGrant(grant("acme", &id, "bot", &id))));
    }
    world
}

fn with_request<T>(
    world: &World,
    key: &str,
    item: &str,
    tools: &[&str],
    run: impl FnOnce(&CompiledPolicy, &Request<'_>) -> T,
) -> T {
    let (tenant, principal, key) = (&acme(), &principal_id("bot"), &key_id(key));
    let tools: Vec<String> = tools.iter().map(|tool| (*tool).to_owned()).collect();
    let exposure = Some(world.state.exposure_of(tenant, key));
    let call = CallContext { provider_tools: &tools, exposure, ..CallContext::default() };
    let context = Context {
        now: world.state.log_time,
        ip: None,
        mfa: false,
        project: None,
        server: None,
        zones: &TestZones,
        call,
    };
    let action = Action::Execute(item);
    run(
        &CompiledPolicy::build(&world.state),
        &Request { tenant, caller_tenant: tenant, principal, key: Some(key), action, context },
    )
}

fn decide(world: &World, item: &str, tools: &[&str]) -> Result<Evidence, Denial> {
    with_request(world, "key-bot", item, tools, |policy, request| {
        let cached = policy.decide_with(&policy.find(request.caller(), request.tenant, item), request);
        assert_eq!(cached, policy.decide(request));
        match cached {
            Decision::Allow(evidence) => Ok(evidence),
            Decision::Deny(denial) => Err(denial),
        }
    })
}

/// Applies the admission of a call of `MODEL`, and returns whether it stands.
fn admit(world: &mut World, evidence: Evidence) -> bool {
    let incarnation = world.open(1);
    let admitted = Admission {
        caller: caller("acme", "bot"),
        kind: ItemKind::Model,
        item: MODEL.to_owned(),
        upstream: upstream_id("ai"),
        grant: evidence.path.grant.clone(),
        role_path: evidence.path.roles.clone(),
        rules: RulesMet {
            flow: evidence.flow,
            provider_tools: evidence.provider_tools,
            ..RulesMet::default()
        },
        ..admission(evidence.revision)
    };
    let batch = batch(1, incarnation, 1, vec![Record::Admission(Box::new(admitted))]);
    match world.submit(&node(1), Command::Activity(batch)).outcome {
        Ok(Outcome::BatchApplied { records }) => !records[0].revoked_in_flight,
        other => panic!("{other:?}"),
    }
}

#[test]
fn each_permission_allows_only_its_own_class() {
    let items = ["files__read", "files__tool.x", MODEL, "ai__large", SEARCH];
    for (permission, allowed) in [
        ("GlobalAdmin", &items[..]),
        ("GlobalRead", &items[..0]),
        ("ToolAll", &items[..2]),
        ("ToolExecute(*)", &items[..2]),
        ("ToolExecute(ai__*)", &items[..0]),
        ("ModelUse(*)", &items[2..4]),
        ("ModelUse(ai__*)", &items[2..4]),
        ("ModelUse(ai__small)", &items[2..3]),
        ("ModelUse(files__*)", &items[..0]),
        ("ProviderToolUse(*)", &items[4..]),
        (BOTH[1], &items[4..]),
    ] {
        let world = world(&[permission]);
        let found: Vec<_> = items.into_iter().filter(|item| decide(&world, item, &[]).is_ok()).collect();
        assert_eq!(found, allowed, "{permission}");
        assert_eq!(Permission::parse(permission).unwrap().text(), permission);
    }
    assert_eq!(decide(&world(&["GlobalAdmin"]), "ai__other", &[]).unwrap_err().reason, Reason::ModelUnknown);
}

#[test]
fn permissions_need_the_feature_level() {
    for permission in BOTH {
        at_level(release_35::MODELS - 1).refused(put_role("acme", "r", &[permission], &[]));
    }
}

#[test]
fn key_scope_covers_models_only_by_naming_their_provider() {
    for (scope, expected) in [
        ("*", [false, false]),
        ("a*", [false, false]),
        ("*__small", [false, false]),
        (MODEL, [true, false]),
        ("ai__*", [true, true]),
    ] {
        let mut world = world(&BOTH);
        let scoped = ApiKey { tools: vec![glob(scope)], ..key("acme", "bot", "scoped") };
        world.must(Command::Record(RecordCommand::CreateApiKey(scoped)));
        let allows = |tools: &[&str]| {
            with_request(&world, "scoped", MODEL, tools, |policy, request| policy.decide(request).is_allow())
        };
        assert_eq!([allows(&[]), allows(&["web_search"])], expected, "{scope}");
    }
}

#[test]
fn every_provider_tool_needs_its_permission() {
    let denial = decide(&world(&BOTH), MODEL, &["web_search", "mcp"]).unwrap_err();
    assert_eq!(denial.reason, Reason::ProviderToolNotAllowed);
    assert_eq!(denial.clause.unwrap(), "the request needs ProviderToolUse(ai__tool.mcp)");
    assert_eq!(decide(&world(&BOTH[1..]), MODEL, &["web_search"]).unwrap_err().reason, Reason::NoPermission);
}

#[test]
fn provider_tools_are_bounded_and_all_recorded() {
    let mut world = world(&["GlobalAdmin"]);
    let names: Vec<String> =
        (0..=PROVIDER_TOOLS_MAX).map(|n| format!("{n:0PROVIDER_TOOL_BYTES_MAX$}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let long = "x".repeat(PROVIDER_TOOL_BYTES_MAX + 1);
    for tools in [names.clone(), vec![long.as_str()], vec![""], vec!["a b"], vec!["a:b"]] {
        assert_eq!(decide(&world, MODEL, &tools).unwrap_err().reason, Reason::ProviderToolNotAllowed);
    }
    let evidence = decide(&world, MODEL, &names[1..].repeat(2)).unwrap();
    assert!(admit(&mut world, evidence));
    let event = world.last_event();
    assert_eq!((&*event.action, &*event.resource.kind, &*event.resource.id), ("models/call", "model", MODEL));
    assert_eq!(event.detail("provider_tools").unwrap(), names[1..].join(" "));
}

#[test]
fn call_events_need_no_proposer_signature() {
    assert!(
        CALL_ACTIONS.split('|').all(|action| is_call_action(action) && !carries_proposer_signature(action))
    );
}

#[test]
fn apply_rechecks_the_model_and_its_provider_tools() {
    let without_search =
        Upstream { disabled_tools: vec!["tool.web_search".to_owned()], ..provider(&["small"]) };
    for (change, stands) in [
        (put_role("acme", "r0", &["ModelUse(*)"], &[]), true),
        (deny("acme", "d", "ai__tool.mcp", DenySubject::Everyone), true),
        (put_role("acme", "r0", &["ToolAll"], &[]), false),
        (put_role("acme", "r1", &["ModelUse(*)", "ToolAll"], &[]), false),
        (deny("acme", "d", MODEL, DenySubject::Everyone), false),
        (deny("acme", "d", SEARCH, DenySubject::Everyone), false),
        (restriction("acme", "r", SEARCH, &["auditor"]), false),
        (put_upstream(provider(&["large"])), false),
        (put_upstream(without_search), false),
    ] {
        let mut world = world(&BOTH);
        let evidence = decide(&world, MODEL, &["web_search"]).unwrap();
        world.must(change.clone());
        assert_eq!(decide(&world, MODEL, &["web_search"]).is_ok(), stands, "{change:?}");
        assert_eq!(admit(&mut world, evidence), stands, "{change:?}");
    }
}

#[test]
fn reviews_see_which_permissions_were_used() {
    let mut world = world(&BOTH);
    world.must(put_role("acme", "r0", &["ToolAll", "ModelUse(ai__large)", "ModelUse(ai__small)"], &[]));
    let evidence = decide(&world, MODEL, &["web_search"]).unwrap();
    assert!(admit(&mut world, evidence));
    let unused = |id| {
        let usage = world.state.grant_usage(&world.state.grants.get(&(acme(), grant_id(id))).unwrap().value);
        Vec::from_iter(usage.unused_permissions.iter().map(Permission::text)).join(" ")
    };
    assert_eq!(["r0", "r1"].map(unused), ["ToolAll ModelUse(ai__large)", ""]);
}

#[test]
fn labels_of_a_provider_tool_expose_the_key() {
    let mut world = world(&BOTH);
    world.must(put(label("untrusted", SEARCH)));
    let when =
        CallConditions { exposed_to: FlowLabels::parse(&["untrusted"]).unwrap(), ..Default::default() }
            .shared();
    world.must(put(DenyRule {
        when,
        ..crate::oracle_records::deny(&acme(), "d", SEARCH, DenySubject::Everyone)
    }));
    let evidence = decide(&world, MODEL, &["web_search"]).unwrap();
    assert!(admit(&mut world, evidence.clone()));
    assert!(!admit(&mut world, evidence), "it was decided before the exposure");
    assert_eq!(decide(&world, MODEL, &["web_search"]).unwrap_err().rule, Some(rule_id("d")));
    assert!(decide(&world, MODEL, &[]).is_ok());
}

#[test]
fn explanations_name_the_permission_of_the_class() {
    let world = world(&["ToolAll"]);
    for (item, needed) in [(MODEL, "ModelUse(ai__small)"), (SEARCH, BOTH[1])] {
        with_request(&world, "key-bot", item, &[], |policy, request| {
            let remedies = explain(policy, &world.state, request).remedies;
            assert_eq!(remedies, [format!("grant a role with {needed}, for instance admin")]);
            assert_eq!(
                smallest_grant(policy, &world.state, request).unwrap().new_role.unwrap().1.text(),
                needed
            );
        });
    }
}

#[test]
fn delegate_gives_only_what_it_holds() {
    for (held, given, is_accepted) in [
        ("ToolAll", BOTH[0], false),
        ("ModelUse(*)", BOTH[1], false),
        ("ModelUse(*)", "ToolExecute(files__read)", false),
        (BOTH[0], "ModelUse(*)", false),
        (BOTH[0], "ModelUse(ai__small)", true),
        ("ProviderToolUse(*)", BOTH[1], true),
    ] {
        let mut world = world(&["RoleAssign", held]);
        world.must(put_role("acme", "given", &[given], &[]));
        let give = Command::Record(RecordCommand::CreateGrant(grant("acme", "g", "dev", "given")));
        let outcome = world.submit(&by_key("acme", "bot"), give).outcome;
        assert_eq!(outcome.is_ok(), is_accepted, "{held} {given}: {outcome:?}");
    }
}

#[test]
fn delegate_keeps_its_own_cost_limit_and_deny() {
    let mut world = world(&["RoleAssign", BOTH[0]]);
    let mut limited = role("acme", "r1", &[BOTH[0]], &[]);
    limited.constraints.cost_limit_daily_pico_usd = Some(1_000_000_000_000);
    world.must(put(limited));
    let own_deny = |item| deny("acme", "d", item, DenySubject::Principal(principal_id("bot")));
    world.must(own_deny(MODEL));
    for lift in [put_role("acme", "r1", &[BOTH[0]], &[]), own_deny("files__x")] {
        let rejection = world.submit(&by_key("acme", "bot"), lift).outcome.unwrap_err().to_string();
        assert!(rejection.contains(BOTH[0]), "{rejection}");
    }
}

#[test]
fn moving_a_provider_to_another_environment_needs_its_models() {
    let mut world = world(&["ServerModify", "ToolAll"]);
    let mut trial = role("acme", "trial", &[BOTH[0]], &[]);
    trial.constraints.calls =
        CallConditions { environments: vec![Environment::Development], ..Default::default() }.shared();
    world.must(put(trial));
    let moved =
        put_upstream(Upstream { environment: Environment::Development, ..provider(&["small", "large"]) });
    let rejection = world.submit(&by_key("acme", "bot"), moved).outcome.unwrap_err().to_string();
    assert!(rejection.contains(BOTH[0]), "{rejection}");
}

#[test]
fn delegate_declares_no_model_that_widens_its_own_access() {
    let (before, now) = (release_35::MODELS, release_35::AGENT_SESSIONS);
    for (level, held, is_denied, name, is_accepted) in [
        (before, "ModelUse(ai__small)", false, "small", true),
        (now, "ModelUse(ai__small)", false, "small", false),
        (now, "ModelUse(ai__small*)", false, "small2", false),
        (now, "ModelUse(ai__small)", false, "other", true),
        (now, "ModelUse(*)", false, "other", true),
        (now, "ModelUse(*)", true, "other", false),
        (now, "ModelUse(*)", true, "large", true),
    ] {
        let mut world = at_level(level);
        world.must(put_upstream(provider(&["small", "large"])));
        world.must(put_role("acme", "r", &["ServerModify", held], &[]));
        world.must(Command::Record(RecordCommand::CreateGrant(grant("acme", "g", "bot", "r"))));
        if is_denied {
            world.must(deny("acme", "d", "ai__large", DenySubject::Principal(principal_id("bot"))));
        }
        let mut renamed = provider(&[name]);
        renamed.handling.models.as_mut().unwrap().models[0].id = "large".into();
        let outcome = world.submit(&by_key("acme", "bot"), put_upstream(renamed)).outcome;
        assert_eq!(outcome.is_ok(), is_accepted, "{held} {name}: {outcome:?}");
    }
}

#[test]
fn offer_of_tools_includes_no_models() {
    let mut world = world(&[]);
    world.must(put(AccessOffer {
        tools: vec![glob("*")],
        approvers: Default::default(),
        ..crate::access_offers::offer()
    }));
    let is_offered = |item: &str| {
        offer_for(&world.state, &by_key("acme", "dev"), &acme(), &ApprovalSubject::Tool(item.to_owned()), 1)
            .is_ok()
    };
    assert_eq!(["files__read", MODEL, SEARCH].map(is_offered), [true, false, false]);
}
