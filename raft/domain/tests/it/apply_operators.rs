//! Operators' calls in another tenant. Their events belong to that tenant, and `apply` checks them again by its rules.
//! The operator's own authority is checked in `system`.

use only1mcp_domain::activity::*;
use only1mcp_domain::audit::EventOutcome;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::*;
use only1mcp_domain::model::*;
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{Outcome, Rejection};

use crate::apply_world::*;

/// `ops` of `system` holds `GlobalAdmin` and calls a tool of `acme`.
fn by_operator(revision: Revision) -> Admission {
    Admission {
        caller: caller("system", "ops"),
        grant: grant_id("g-ops"),
        role_path: vec![role_id("admin")],
        ..admission(revision)
    }
}

fn world() -> (World, Incarnation) {
    let mut world = World::with_acme();
    world.must(Command::Record(RecordCommand::CreatePrincipal(principal("system", "ops"))));
    world.must(Command::Record(RecordCommand::CreateApiKey(key("system", "ops", "key-ops"))));
    world.must(Command::Record(RecordCommand::CreateGrant(grant("system", "g-ops", "ops", "admin"))));
    let incarnation = world.open(1);
    (world, incarnation)
}

fn post(world: &mut World, incarnation: Incarnation, sequence: u64, record: Record) -> RecordApplied {
    match submit(world, batch(1, incarnation, sequence, vec![record])) {
        Ok(Outcome::BatchApplied { records }) => records[0],
        other => panic!("{other:?}"),
    }
}

fn submit(world: &mut World, batch: Batch) -> Result<Outcome, Rejection> {
    world.submit(&node(1), Command::Activity(batch)).outcome
}

/// Whether `admission` counts as revoked in flight when `changes` were applied before it.
fn is_revoked_after(
    base: &World,
    incarnation: Incarnation,
    changes: Vec<Command>,
    admission: Admission,
) -> bool {
    let mut world = base.clone();
    changes.into_iter().for_each(|command| drop(world.must(command)));
    assert_ne!(
        admission.revision, world.state.policy_revision,
        "the policy must have changed since the admission"
    );
    post(&mut world, incarnation, 1, Record::Admission(Box::new(admission))).revoked_in_flight
}

#[test]
fn operator_activity_is_audited_in_the_tenant() {
    let (mut world, incarnation) = world();
    let at = TimestampMs(START_MS);
    let session = SessionEvent {
        caller: caller("system", "ops"),
        tenant: tenant_id("acme"),
        client_name: String::new(),
        client_version: String::new(),
        protocol_version: String::new(),
        observed_at: at,
    };
    let records = [
        Record::SessionOpened(Box::new(session)),
        Record::Admission(Box::new(by_operator(world.state.policy_revision))),
        Record::Refusal(Box::new(refusal(caller("system", "ops"), "acme"))),
    ];
    for (sequence, record) in (1..).zip(records) {
        assert!(!post(&mut world, incarnation, sequence, record).revoked_in_flight);
        let event = world.last_event();
        assert_eq!(event.tenant, tenant_id("acme"));
        assert_eq!((event.actor.tenant.as_str(), event.actor.id.as_str()), ("system", "ops"));
        assert!(event.details.iter().all(|(name, _)| name != "tenant"));
    }
    world.assert_mirrored();
}

fn refusal(caller: Caller, tenant: &str) -> Refusal {
    Refusal {
        decision: DecisionId([3; 16]),
        caller,
        tenant: tenant_id(tenant),
        kind: ItemKind::Tool,
        item: "files__read".to_owned(),
        reason: Reason::CrossTenant,
        limit: None,
        revision: Revision(2),
        count: 1,
        first_at: TimestampMs(START_MS),
        last_at: TimestampMs(START_MS),
        findings: Vec::new(),
    }
}

#[test]
fn refusal_in_foreign_tenant_is_audited_at_home() {
    let (mut world, incarnation) = world();
    world.must(Command::Record(RecordCommand::CreateTenant(Box::new(tenant("other")))));
    let foreign = refusal(caller("acme", "dev"), "other");
    let unknown = refusal(caller("system", "ops"), "nowhere");
    for (sequence, (refusal, trail)) in (1..).zip([(foreign, "acme"), (unknown, "system")]) {
        let asked = refusal.tenant.as_str().to_owned();
        post(&mut world, incarnation, sequence, Record::Refusal(Box::new(refusal)));
        let event = world.last_event();
        assert_eq!(event.tenant, tenant_id(trail));
        assert!(event.details.contains(&("tenant".to_owned(), asked)));
    }
}

#[test]
fn operator_call_is_revoked_by_tenant_rules_or_lost_authority() {
    let (base, incarnation) = world();
    let seen = base.state.policy_revision;
    let (acme, system) = (|| tenant_id("acme"), TenantId::system);
    let off = Principal { enabled: false, ..principal("system", "ops") };
    let files = || upstream_id("files");
    let status = TenantStatus::Suspended;
    let project = ProjectId::new("p").unwrap();
    let constraints = Constraints { allowed_projects: Some(vec![project]), ..Constraints::default() };
    let demanding = Tenant { constraints, ..tenant("acme") };
    for reduction in [
        Command::SetTenantStatus { tenant: acme(), status, if_revision: None },
        Command::Record(RecordCommand::UpdateTenant { tenant: Box::new(demanding), if_revision: None }),
        deny("acme", "d", "files__*", DenySubject::Everyone),
        restriction("acme", "r", "files__*", &[]),
        restriction("acme", "r", "files__*", &["auditor"]),
        Command::SetUpstreamEnabled { tenant: acme(), upstream: files(), enabled: false },
        Command::SetToolEnabled {
            tenant: acme(),
            upstream: files(),
            tool: "read".to_owned(),
            enabled: false,
        },
        Command::Record(RecordCommand::DeleteUpstream { tenant: acme(), upstream: files() }),
        Command::Record(RecordCommand::UpdatePrincipal { principal: off, if_revision: None }),
        Command::RevokeApiKey { tenant: system(), key: key_id("key-ops") },
        Command::Record(RecordCommand::RevokeGrant { tenant: system(), grant: grant_id("g-ops") }),
    ] {
        let shown = format!("{reduction:?}");
        assert!(is_revoked_after(&base, incarnation, vec![reduction], by_operator(seen)), "{shown}");
    }
}

#[test]
fn operator_call_ignores_unrelated_rules() {
    let (mut base, incarnation) = world();
    // A principal of `acme` with the operator's name.
    base.must(Command::Record(RecordCommand::CreatePrincipal(principal("acme", "ops"))));
    let seen = base.state.policy_revision;
    let ops = principal_id("ops");
    for harmless in [
        deny("system", "d", "*", DenySubject::Everyone),
        deny("system", "d", "*", DenySubject::Principal(ops.clone())),
        restriction("system", "r", "*", &[]),
        // The principals and roles that a tenant's deny rule names belong to that tenant.
        deny("acme", "d", "*", DenySubject::Principal(ops)),
        deny("acme", "d", "*", DenySubject::Role(role_id("admin"))),
        restriction("acme", "r", "files__*", &["admin"]),
        deny("acme", "d", "files__write", DenySubject::Everyone),
    ] {
        let shown = format!("{harmless:?}");
        assert!(!is_revoked_after(&base, incarnation, vec![harmless], by_operator(seen)), "{shown}");
    }
}

#[test]
fn custom_operator_role_satisfies_no_tenant_restriction() {
    let (mut base, incarnation) = world();
    base.must(put_role("acme", "power", &[], &[]));
    base.must(put_role("system", "power", &["GlobalAdmin"], &[]));
    base.must(Command::Record(RecordCommand::CreateGrant(grant("system", "g-power", "ops", "power"))));
    let seen = base.state.policy_revision;
    let restricted = || vec![restriction("acme", "r", "files__*", &["power"])];
    assert!(is_revoked_after(&base, incarnation, restricted(), by_operator(seen)));
}

#[test]
fn only_global_admin_of_system_reaches_other_tenants() {
    let (mut base, incarnation) = world();
    base.must(put_role("system", "tools", &["ToolAll", "ToolExecute(*)"], &[]));
    base.must(Command::Record(RecordCommand::CreateGrant(grant("system", "g-tools", "ops", "tools"))));
    base.must(Command::Record(RecordCommand::CreateTenant(Box::new(tenant("other")))));
    base.must(Command::Record(RecordCommand::PutUpstream {
        upstream: Box::new(upstream("other", "files")),
        if_revision: None,
    }));
    let seen = base.state.policy_revision;
    let unrelated_change = || vec![put_role("acme", "spare", &[], &[])];
    let narrow =
        Admission { grant: grant_id("g-tools"), role_path: vec![role_id("tools")], ..by_operator(seen) };
    assert!(is_revoked_after(&base, incarnation, unrelated_change(), narrow));
    assert!(is_revoked_after(
        &base,
        incarnation,
        unrelated_change(),
        Admission { tenant: tenant_id("other"), ..admission(seen) }
    ));
    assert!(!is_revoked_after(&base, incarnation, unrelated_change(), admission(seen)));
    assert!(!is_revoked_after(&base, incarnation, unrelated_change(), by_operator(seen)));
}

#[test]
fn admission_outside_its_reduced_scope_is_revoked() {
    let (mut base, incarnation) = world();
    let (p, q) = (ProjectId::new("p").unwrap(), ProjectId::new("q").unwrap());
    let member = |projects: Vec<ProjectId>| {
        Command::Record(RecordCommand::UpdatePrincipal {
            principal: Principal { projects, ..principal("acme", "dev") },
            if_revision: None,
        })
    };
    base.must(member(vec![p.clone(), q.clone()]));
    let in_projects = |id: &str, projects: &[&ProjectId]| ApiKey {
        projects: projects.iter().map(|id| (*id).clone()).collect(),
        ..key("acme", "dev", id)
    };
    base.must(Command::Record(RecordCommand::CreateApiKey(in_projects("key-dev-p", &[&p]))));
    let for_tools = |id: &str, tools: &str| ApiKey { tools: vec![glob(tools)], ..key("acme", "dev", id) };
    base.must(Command::Record(RecordCommand::CreateApiKey(for_tools("key-dev-files", "files__*"))));
    base.must(Command::Record(RecordCommand::CreateApiKey(for_tools("key-dev-other", "other__*"))));
    let seen = base.state.policy_revision;
    let with = |key: &str, project: Option<&ProjectId>| Admission {
        caller: Caller { key: Some(key_id(key)), project: project.cloned(), ..caller("acme", "dev") },
        ..admission(seen)
    };
    let regranted = |projects: &[&ProjectId]| {
        let projects = projects.iter().map(|id| (*id).clone()).collect();
        let again = Grant { projects, ..grant("acme", "g-dev", "dev", "developer") };
        let revoke = Command::Record(RecordCommand::RevokeGrant {
            tenant: tenant_id("acme"),
            grant: grant_id("g-dev"),
        });
        vec![revoke, Command::Record(RecordCommand::CreateGrant(again))]
    };
    let conditioned = || {
        let mut commands = regranted(&[]);
        if let Some(Command::Record(RecordCommand::CreateGrant(again))) = commands.last_mut() {
            again.conditions.allowed_projects = Some(vec![q.clone()]);
        }
        commands
    };
    let unrelated_change = || vec![put_role("acme", "spare", &[], &[])];
    for (changes, admission, expected) in [
        (regranted(&[]), with("key-dev", Some(&p)), false),
        (regranted(&[&p]), with("key-dev", Some(&p)), false),
        (regranted(&[&q]), with("key-dev", Some(&p)), true),
        (regranted(&[&q]), with("key-dev", None), true),
        (conditioned(), with("key-dev", Some(&p)), true),
        (conditioned(), with("key-dev", Some(&q)), false),
        (vec![member(vec![q.clone()])], with("key-dev", Some(&p)), true),
        (vec![member(vec![p.clone()])], with("key-dev", Some(&p)), false),
        (unrelated_change(), with("key-dev-p", Some(&p)), false),
        (unrelated_change(), with("key-dev-p", Some(&q)), true),
        (unrelated_change(), with("key-dev-p", None), true),
        (unrelated_change(), with("key-dev-files", None), false),
        (unrelated_change(), with("key-dev-other", None), true),
    ] {
        let shown = format!("{changes:?} {:?}", admission.caller);
        assert_eq!(is_revoked_after(&base, incarnation, changes, admission), expected, "{shown}");
    }

    // A grant limited to projects satisfies a restriction in those projects only.
    let auditor = |projects: &[&ProjectId]| {
        let projects = projects.iter().map(|id| (*id).clone()).collect();
        Command::Record(RecordCommand::CreateGrant(Grant {
            projects,
            ..grant("acme", "g-audit", "dev", "auditor")
        }))
    };
    let restricted = || restriction("acme", "r", "files__*", &["auditor"]);
    for (projects, expected) in [(vec![&p], false), (vec![&q], true)] {
        let changes = vec![auditor(&projects), restricted()];
        assert_eq!(
            is_revoked_after(&base, incarnation, changes, with("key-dev", Some(&p))),
            expected,
            "{projects:?}"
        );
    }
}

#[test]
fn revoked_operator_call_is_audited_in_the_tenant() {
    let (mut world, incarnation) = world();
    let seen = world.state.policy_revision;
    world.must(deny("acme", "d", "files__*", DenySubject::Everyone));
    assert!(
        post(&mut world, incarnation, 1, Record::Admission(Box::new(by_operator(seen)))).revoked_in_flight
    );
    let event = world.last_event();
    assert_eq!((event.tenant.as_str(), event.outcome), ("acme", EventOutcome::Denied));
    assert_eq!(event.reason, Reason::RevokedInFlight.code());
}
