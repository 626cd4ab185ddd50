//! Random requests for the worlds of the oracle.

use only1mcp_domain::decide::{Action, Arguments, CallContext, Context, Hints, Request, UnspecifiedContext};
use only1mcp_domain::ids::{ApiKeyId, PrincipalId, ProjectId, RecordId, RuleId, TenantId};
use only1mcp_domain::model::Permission;
use only1mcp_domain::time::TimestampMs;
use only1mcp_test_support::fuzz::Rng;
use serde_json::Value;

use crate::oracle_calls::ARGUMENTS;
use crate::oracle_world::{
    ITEMS, PRINCIPALS, PROJECTS, RESTRICTIONS, TENANTS, TestZones, instant, permission, server,
};

const ADDRESSES: [&str; 6] =
    ["10.1.2.3", "::ffff:10.9.9.9", "192.168.1.1", "8.8.8.8", "2001:db8::7", "::ffff:8.8.4.4"];

/// A request that owns its parts.
pub struct OwnedRequest {
    tenant: TenantId,
    caller_tenant: TenantId,
    principal: PrincipalId,
    key: Option<ApiKeyId>,
    action: u8,
    item: &'static str,
    permission: Permission,
    now: TimestampMs,
    ip: Option<std::net::IpAddr>,
    mfa: bool,
    project: Option<ProjectId>,
    server: Option<RecordId>,
    /// For the evaluator, and for the oracle.
    arguments: Option<(Arguments<'static>, &'static Value)>,
    hints: Option<Hints>,
    pub approved: Vec<RuleId>,
    unknown: UnspecifiedContext,
    lenient: bool,
}

impl OwnedRequest {
    /// A call of which all is known.
    pub fn call(rng: &mut Rng) -> Self {
        let caller = rng.pick(&["system", "acme", "acme", "globex", "acme"]);
        let tenant = match rng.below(20) {
            0 => "nobody",
            1..4 => rng.pick(&TENANTS),
            4..7 if caller == "system" => "acme",
            _ => caller,
        };
        let caller = if rng.percent(1) { "nobody" } else { caller };
        let principal = if rng.percent(1) { "eve" } else { rng.pick(&PRINCIPALS) };
        let key = match rng.below(16) {
            0 => Some(format!("{}.{}", rng.pick(&TENANTS), rng.pick(&PRINCIPALS))),
            1..6 => Some(format!("{caller}.{principal}")),
            _ => None,
        };
        let (text, read) = &ARGUMENTS[rng.below(ARGUMENTS.len())];
        Self {
            tenant: TenantId::new(tenant).unwrap(),
            caller_tenant: TenantId::new(caller).unwrap(),
            principal: PrincipalId::new(principal).unwrap(),
            key: key.map(|key| ApiKeyId::new(key).unwrap()),
            action: 0,
            item: rng.pick(&ITEMS),
            permission: if rng.percent(95) { rng.pick(&Permission::PLAIN) } else { permission(rng) },
            now: instant(rng),
            ip: (!rng.percent(15)).then(|| rng.pick(&ADDRESSES).parse().unwrap()),
            mfa: rng.percent(60),
            server: server(rng),
            project: rng.percent(35).then(|| ProjectId::new(rng.pick(&PROJECTS)).unwrap()),
            arguments: Some((Arguments::new(text), read)),
            hints: Some(Hints {
                read_only: rng.percent(50),
                destructive: rng.percent(50),
                open_world: rng.percent(50),
            }),
            approved: rng.some(&RESTRICTIONS, 1).into_iter().map(|id| RuleId::new(id).unwrap()).collect(),
            unknown: UnspecifiedContext::default(),
            lenient: false,
        }
    }

    /// A request of any kind, of which some parts may not be known.
    pub fn random(rng: &mut Rng) -> Self {
        let mut made = Self { action: rng.pick(&[0, 0, 0, 0, 1, 1, 2]), ..Self::call(rng) };
        if rng.percent(if made.action == 0 { 15 } else { 80 }) {
            made.arguments = None;
        }
        if rng.percent(25) {
            made.forget(rng);
            made.lenient = rng.percent(50);
        }
        made
    }

    /// Leaves some parts open.
    pub fn forget(&mut self, rng: &mut Rng) {
        let [ip, mfa, project, server, hour, arguments, hints] = [(); 7].map(|()| rng.percent(40));
        self.unknown = UnspecifiedContext { ip, mfa, project, server, hour, agent: false };
        self.arguments.take_if(|_| arguments);
        self.hints.take_if(|_| hints);
    }

    /// The arguments as the oracle reads them.
    pub fn arguments(&self) -> Option<&Value> {
        self.arguments.as_ref().map(|(_, read)| *read)
    }

    pub fn request(&self) -> Request<'_> {
        Request {
            tenant: &self.tenant,
            caller_tenant: &self.caller_tenant,
            principal: &self.principal,
            key: self.key.as_ref(),
            action: match self.action {
                0 => Action::Execute(self.item),
                1 => Action::View(self.item),
                _ => Action::Administer(&self.permission),
            },
            context: Context {
                now: self.now,
                ip: self.ip,
                mfa: self.mfa,
                project: self.project.as_ref(),
                server: self.server.as_ref(),
                zones: &TestZones,
                call: CallContext {
                    arguments: self.arguments.as_ref().map(|(arguments, _)| arguments),
                    hints: self.hints,
                    exposure: None,
                    approved: &self.approved,
                    provider_tools: &[],
                    unknown: self.unknown,
                    lenient: self.lenient,
                    agent: None,
                },
            },
        }
    }
}
