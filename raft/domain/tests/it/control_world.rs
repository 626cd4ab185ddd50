//! A tenant in which every check is met, and the changes that scenarios make to it.

use only1mcp_controls::{Nodes, STANDARDS, evaluate};
use only1mcp_domain::command::{Command, JobProgress, RecordCommand};
use only1mcp_domain::ids::{NodeId, TenantId};
use only1mcp_domain::limits::FEATURE_LEVEL_MAX;
use only1mcp_domain::model::*;
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::approvals::id;
use crate::control_results::{DAY_MS, delete, healthy, monitored};
use crate::logins::{put, set_level};
use crate::oracle_rule_records::acme;

#[derive(Clone)]
pub struct Audited {
    pub world: World,
    pub nodes: Nodes,
    /// The tenant to check.
    pub tenant: TenantId,
}

impl Audited {
    /// Builds it with commands alone, so users can reach this state.
    pub fn exemplary() -> Self {
        let mut world = monitored();
        set_level(&mut world, FEATURE_LEVEL_MAX);
        let mut it = Self { nodes: healthy(&world), world, tenant: acme() };
        // A policy may require a second factor only if some administrator can still work.
        for tenant in ["acme", "system"] {
            it.world.must(put(Principal { kind: PrincipalKind::Service, ..principal(tenant, "ops") }));
            let expires_at = Some(TimestampMs(START_MS + 500 * DAY_MS));
            let key = ApiKey { expires_at, ..key(tenant, "ops", &format!("key-ops-{tenant}")) };
            it.world.must(Command::Record(RecordCommand::CreateApiKey(key)));
            it.world.must(put(Grant { waive_mfa: true, ..grant(tenant, "g-ops", "ops", "admin") }));
        }
        it.put(policy(acme())).put(passwords()).put(pinning(acme())).put(activity());
        it.put(siem())
            .put(pager())
            .put(alert())
            .put(incident())
            .put(review())
            .keep_for(RetentionDays::HIPAA_MIN);
        it.list_tools(acme(), "files", Look::First, "{}").start_review().keep(&["g-ann", "g-dev", "g-ops"]);
        for job in [siem().job(), pager().job(), alert().job(), JobId::Controls] {
            it.report(job, 0, "");
        }
        it.put(policy(TenantId::system()));
        it
    }

    pub fn results(&self) -> Vec<CheckResult> {
        let standards: Vec<&str> = STANDARDS.iter().map(|standard| standard.id).collect();
        evaluate(&self.world.state, &self.tenant, &standards, &self.nodes)
    }

    pub fn result(&self, check: &str) -> CheckResult {
        self.results().into_iter().find(|result| result.id.as_str() == check).unwrap()
    }

    pub fn run(&mut self, command: Command) -> &mut Self {
        let outcome = self.world.submit(&by_certificate("system", "ops"), command.clone()).outcome;
        assert!(outcome.is_ok(), "{outcome:?}: {command:?}");
        self
    }

    pub fn put(&mut self, record: impl Into<AnyRecord>) -> &mut Self {
        self.run(put(record))
    }

    pub fn delete(&mut self, kind: &str, name: &str) -> &mut Self {
        self.run(delete(kind, name))
    }

    pub fn with(&mut self, change: impl FnOnce(&mut Self)) -> &mut Self {
        change(self);
        self
    }

    pub fn by_node(&mut self, command: Command) -> &mut Self {
        self.world.submit(&node(1), command).outcome.unwrap();
        self
    }

    pub fn wait(&mut self, ms: u64) -> &mut Self {
        self.world.now_ms += ms;
        self.by_node(Command::Tick { node: NodeId(1) })
    }

    /// Assigns the job to node 1, which reports that it has reached the head.
    pub fn report(&mut self, job: JobId, attempts: u32, error: &str) -> &mut Self {
        let after = self.world.state.singleton_jobs[&job].assigned_at;
        self.by_node(Command::AssignJob { job: job.clone(), node: NodeId(1), after });
        let (fence, cursor) = (self.world.state.last_applied, self.world.state.chain.index);
        self.by_node(Command::AdvanceJob(JobProgress {
            job,
            fence,
            cursor,
            attempts,
            last_error: error.into(),
        }))
    }

    pub fn test_sink(&mut self, sink: &Sink, passes: bool) -> &mut Self {
        self.by_node(Command::AdvanceJob(JobProgress {
            job: sink.job(),
            fence: SingletonJob::TEST_FENCE,
            cursor: self.world.state.chain.index,
            attempts: u32::from(!passes),
            last_error: String::new(),
        }))
    }

    pub fn list_tools(
        &mut self,
        tenant: TenantId,
        upstream: &str,
        look: Look,
        definition: &str,
    ) -> &mut Self {
        let tools =
            vec![ObservedTool { name: "read".into(), definition: definition.into(), marks: Vec::new() }];
        let upstream = upstream_id(upstream);
        self.by_node(Command::RecordTools(ToolObservation {
            tenant,
            upstream,
            kind: PinKind::Tool,
            look,
            tools,
        }))
    }

    pub fn keep_for(&mut self, days: u32) -> &mut Self {
        let days =
            RetentionDays { authentication: days, configuration: days, ..self.world.state.retention.days };
        self.put(RetentionPolicy::new(TenantId::system(), id(RetentionPolicy::ID), days))
    }

    fn review_step(&self, step: ReviewStep, grants: &[&str]) -> Command {
        let open =
            self.world.state.review_campaigns(&acme()).find(|one| !one.is_closed()).map(|one| one.id.clone());
        let grants = grants.iter().map(|grant| grant_id(grant)).collect();
        Command::Review(ReviewCommand {
            tenant: acme(),
            id: open.unwrap_or(review().id),
            step,
            grants,
            reason: String::new(),
        })
    }

    pub fn start_review(&mut self) -> &mut Self {
        self.run(self.review_step(ReviewStep::Start, &[]))
    }

    pub fn end_review(&mut self) -> &mut Self {
        self.run(self.review_step(ReviewStep::End, &[]))
    }

    pub fn keep(&mut self, grants: &[&str]) -> &mut Self {
        let command = self.review_step(ReviewStep::Keep, grants);
        self.world.submit(&by_key("acme", "bot"), command).outcome.unwrap();
        self
    }
}

pub fn policy(tenant: TenantId) -> LoginPolicy {
    LoginPolicy {
        idle_ms: 15 * 60_000,
        mfa_roles: vec!["admin".into()],
        ..LoginPolicy::new(tenant, id("default"))
    }
}

pub fn passwords() -> Provider {
    Provider {
        r#type: "password".into(),
        address: "https://mcp.acme.example".into(),
        ..Provider::new(acme(), id("passwords"))
    }
}

pub fn pinning(tenant: TenantId) -> Catalog {
    Catalog { pin_tools: Some(true), ..Catalog::new(tenant, id("default")) }
}

pub fn activity() -> ProcessingActivity {
    ProcessingActivity {
        legal_basis: "Contract".into(),
        controller: "Acme".into(),
        contact: "privacy@acme.example".into(),
        upstreams: vec!["files".into()],
        gateway: true,
        data_subjects: vec!["Staff".into()],
        data_categories: vec!["Documents".into()],
        recipients: vec!["none".into()],
        transfers: "none".into(),
        retention: "One year".into(),
        ..ProcessingActivity::new(acme(), id("work"), "Editing documents")
    }
}

pub fn siem() -> Sink {
    Sink { url: "tls://siem.example.com:6514".into(), ..Sink::new(acme(), id("siem"), SinkType::Syslog) }
}

pub fn pager() -> Sink {
    Sink { secret: "routing-key".into(), ..Sink::new(acme(), id("pager"), SinkType::PagerDuty) }
}

pub fn watching(name: &str, watch: AlertSource) -> Alert {
    Alert { sinks: vec!["pager".into()], ..Alert::new(acme(), id(name), watch) }
}

pub fn alert_on(field: &str, pattern: &str) -> Alert {
    Alert { filter: [(field.into(), pattern.into())].into(), ..watching("refusals", AlertSource::Events) }
}

pub fn alert() -> Alert {
    alert_on("kind", "AccessDenied")
}

/// It was notified in the last millisecond of its 72 hours, which is now.
pub fn incident() -> Incident {
    Incident {
        upstream: "files".into(),
        notified_at_ms: START_MS,
        ..Incident::new(acme(), id("leak"), START_MS - 3 * DAY_MS)
    }
}

pub fn review() -> AccessReview {
    AccessReview::new(acme(), id("all"), vec!["bot".into()])
}
