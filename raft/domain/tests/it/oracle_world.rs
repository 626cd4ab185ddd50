//! Random worlds for the oracle. Few tenants, roles and tools make rules and requests meet often, and some
//! records are broken on purpose.

use only1mcp_domain::State;
use only1mcp_domain::ids::{
    ApiKeyId, PrincipalId, ProjectId, RecordId, Revision, RoleId, RuleId, TenantId, UpstreamId,
};
use only1mcp_domain::model::{
    ApiKey, Constraints, DenyRule, DenySubject, Environment, Glob, Grant, Login, LoginPolicy, Mask,
    Permission, Principal, PrincipalKind, Project, Provider, Role, SealMode, StandingApproval, Tenant,
    TenantStatus, TimeWindow, ToolRestriction, Upstream, Weekdays, built_in_roles,
};
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::{LocalTime, TimestampMs, Zones};
use only1mcp_test_support::fuzz::Rng;

use crate::oracle_calls::{SERVERS, random_calls};
use crate::oracle_records::{deny, grant, key, principal, role, tenant, upstream};
use crate::oracle_rule_records::{mask, project, restriction};

/// Time zones for tests: `UTC`, `East` (one hour ahead) and `Odd` (returns an invalid time).
pub struct TestZones;

impl Zones for TestZones {
    fn local(&self, zone: &str, at: TimestampMs) -> Option<LocalTime> {
        let shift = match zone {
            "UTC" => 0,
            "East" => 60,
            "Odd" => return Some(LocalTime { weekday: 0, minute_of_day: 5_000 }),
            _ => return None,
        };
        let minutes = at.0 / 60_000 + shift;
        let weekday = ((minutes / 1_440 + 3) % 7 + 1) as u8;
        Some(LocalTime { weekday, minute_of_day: (minutes % 1_440) as u16 })
    }
}

pub const TENANTS: [&str; 3] = ["system", "acme", "globex"];
pub const PRINCIPALS: [&str; 3] = ["ann", "bot", "cid"];
pub const PROJECTS: [&str; 3] = ["red", "green", "blue"];
const ROLES: [&str; 12] =
    ["admin", "developer", "viewer", "auditor", "r0", "r1", "r2", "r3", "r4", "r5", "deep0", "wide"];
pub const ITEMS: [&str; 12] = [
    "demo__echo",
    "demo__echo",
    "demo__echo",
    "demo__wipe",
    "demo__wipe",
    "demo__a__b",
    "own__echo",
    "own__wipe",
    "plain",
    "plain",
    "lost__x",
    "__odd",
];
const GLOBS: [&str; 11] = [
    "*",
    "demo__*",
    "demo__echo",
    "*__wipe",
    "own__*",
    "d*o__*o",
    "own__echo",
    "*a*b",
    "demo__wipe",
    "plain",
    "zzz",
];
const NETWORKS: [&str; 6] =
    ["10.0.0.0/8", "::ffff:10.1.0.0/112", "192.168.1.1/32", "0.0.0.0/0", "::/0", "2001:db8::/32"];
pub const RESTRICTIONS: [&str; 3] = ["restrict-0", "restrict-1", "restrict-2"];
/// 2026-01-05 was a Monday.
const MONDAY_MS: u64 = 1_767_571_200_000;
const HOUR_MS: u64 = 3_600_000;

/// Records in the order in which they are inserted into the state.
#[derive(Clone, Default)]
pub struct World {
    pub tenants: Vec<Tenant>,
    pub principals: Vec<Principal>,
    pub keys: Vec<ApiKey>,
    pub roles: Vec<Role>,
    pub grants: Vec<Grant>,
    pub restrictions: Vec<ToolRestriction>,
    pub denies: Vec<DenyRule>,
    pub upstreams: Vec<Upstream>,
    pub projects: Vec<Project>,
    pub masks: Vec<Mask>,
    pub providers: Vec<Provider>,
    pub login_policies: Vec<LoginPolicy>,
}

fn versioned<T>(value: T) -> Versioned<T> {
    Versioned { revision: 1, value }
}

impl World {
    pub fn state(&self) -> State {
        let mut state = State { policy_revision: Revision(7), ..State::default() };
        for t in self.tenants.iter().cloned() {
            state.tenants.insert(t.id.clone(), versioned(t));
        }
        for p in self.principals.iter().cloned() {
            state.principals.insert((p.tenant.clone(), p.id.clone()), versioned(p));
        }
        for k in self.keys.iter().cloned() {
            state.api_keys.insert(k.id.clone(), versioned(k));
        }
        for r in self.roles.iter().cloned() {
            state.roles.insert((r.tenant.clone(), r.id.clone()), versioned(r));
        }
        for g in self.grants.iter().cloned() {
            state.grants.insert((g.tenant.clone(), g.id.clone()), versioned(g));
        }
        for r in self.restrictions.iter().cloned() {
            state.restrictions.insert((r.tenant.clone(), r.id.clone()), versioned(r));
        }
        for d in self.denies.iter().cloned() {
            state.denies.insert((d.tenant.clone(), d.id.clone()), versioned(d));
        }
        for u in self.upstreams.iter().cloned() {
            state.upstreams.insert((u.tenant.clone(), u.id.clone()), versioned(u));
        }
        for p in self.projects.iter().cloned() {
            state.plain.projects.insert((p.tenant.clone(), p.id.clone()), versioned(p));
        }
        for m in self.masks.iter().cloned() {
            state.plain.masks.insert((m.tenant.clone(), m.id.clone()), versioned(m));
        }
        for p in self.providers.iter().cloned() {
            state.plain.providers.insert((p.tenant.clone(), p.id.clone()), versioned(p));
        }
        for p in self.login_policies.iter().cloned() {
            state.plain.login_policies.insert((p.tenant.clone(), p.id.clone()), versioned(p));
        }
        state
    }

    pub fn random(rng: &mut Rng) -> Self {
        let mut world = Self::default();
        for id in TENANTS {
            if id != "system" && rng.percent(3) {
                continue;
            }
            world.add_tenant(rng, &TenantId::new(id).unwrap());
        }
        if !rng.percent(3) {
            world.roles.extend(built_in_roles());
        }
        world
    }

    pub fn add_tenant(&mut self, rng: &mut Rng, id: &TenantId) {
        let mut record = tenant(id.as_str());
        if rng.percent(4) {
            record.status = rng.pick(&[TenantStatus::Suspended, TenantStatus::Closed]);
        }
        if rng.percent(10) {
            record.network_config.ip_allowlist = networks(rng);
        }
        if rng.percent(15) {
            record.constraints = constraints(rng);
        }
        if rng.percent(20) {
            record.shared_upstreams = Some(rng.some(&[UpstreamId::new("demo").unwrap()], 1));
        }
        if rng.percent(30) {
            record.tool_seal_modes.insert(rng.pick(&ITEMS).to_owned(), SealMode::Completion);
        }
        self.tenants.push(record);
        for name in PRINCIPALS {
            self.add_principal(rng, id, name);
        }
        for name in ROLES.iter().filter(|name| name.starts_with('r')) {
            if !rng.percent(10) {
                let permissions = (0..rng.below(4)).map(|_| permission(rng)).collect();
                let mut record = role(id, name, permissions, parents(rng));
                if rng.percent(30) {
                    record.constraints = constraints(rng);
                }
                self.roles.push(record);
            }
        }
        if rng.percent(3) {
            self.add_deep_roles(rng, id);
        }
        if rng.percent(3) {
            self.add_wide_roles(rng, id);
        }
        self.add_rules(rng, id);
        self.add_logins(rng, id);
        for name in PROJECTS {
            if rng.percent(60) {
                self.projects.push(project(id, name, rng.pick(&Environment::ALL)));
            }
        }
        for name in ["demo", "own"] {
            let chance = if (name == "demo") == id.is_system() { 95 } else { 45 };
            if rng.percent(chance) {
                let mut record = upstream(id, name);
                record.enabled = !rng.percent(8);
                record.environment = rng.pick(&Environment::ALL);
                let tools = rng.below(4) / 3;
                record.disabled_tools =
                    rng.some(&["echo", "wipe", "a__b"], tools).into_iter().map(Into::into).collect();
                self.upstreams.push(record);
            }
        }
    }

    pub fn add_principal(&mut self, rng: &mut Rng, tenant: &TenantId, name: &str) {
        if rng.percent(5) {
            return;
        }
        let mut record = principal(tenant, name);
        record.kind = if name == "bot" { PrincipalKind::Service } else { PrincipalKind::Person };
        record.enabled = !rng.percent(4);
        record.projects = if rng.percent(60) {
            PROJECTS.map(|id| ProjectId::new(id).unwrap()).to_vec()
        } else {
            projects(rng, 3)
        };
        self.principals.push(record);
        for n in 0..rng.below(5) {
            let id = format!("{name}-{n}");
            let mut record = grant(tenant, &id, name, rng.pick(&ROLES));
            if rng.percent(35) {
                record.conditions = constraints(rng);
            }
            if rng.percent(15) {
                record.projects = projects(rng, 2);
            }
            record.waive_mfa = rng.percent(45);
            record.expires_at = rng.percent(15).then(|| instant(rng));
            record.starts_at = rng.percent(15).then(|| instant(rng));
            record.approves = rng.percent(30).then(|| standing_approval(rng));
            self.grants.push(record);
        }
        if rng.percent(90) {
            let id = ApiKeyId::new(format!("{tenant}.{name}")).unwrap();
            let optional = |rng: &mut Rng| rng.percent(12).then(|| instant(rng));
            self.keys.push(ApiKey {
                expires_at: optional(rng),
                revoked_at: optional(rng),
                projects: if rng.percent(15) { projects(rng, 2) } else { Vec::new() },
                tools: if rng.percent(25) { rng.some(&GLOBS.map(glob), 2) } else { Vec::new() },
                login: rng.percent(50).then(|| Box::new(login(rng))),
                ..key(tenant, name, id)
            });
        }
    }

    /// A chain of roles about as long as the depth bound, with a permission in the last one.
    fn add_deep_roles(&mut self, rng: &mut Rng, tenant: &TenantId) {
        let length = 15 + rng.below(4);
        for n in 0..=length {
            let next = RoleId::new(format!("deep{}", n + 1)).unwrap();
            let (permissions, parents) =
                if n == length { (vec![Permission::GlobalAdmin], vec![]) } else { (vec![], vec![next]) };
            self.roles.push(role(tenant, &format!("deep{n}"), permissions, parents));
        }
    }

    /// Roles whose numbers of ancestors and paths lie just below or above the bounds.
    fn add_wide_roles(&mut self, rng: &mut Rng, tenant: &TenantId) {
        let (middle, leaves) = rng.pick(&[(15, 16), (15, 17), (1, 62), (1, 63)]);
        let ids =
            |prefix: &str, n: usize| (0..n).map(|i| RoleId::new(format!("{prefix}{i}")).unwrap()).collect();
        let (middle, leaves): (Vec<RoleId>, Vec<RoleId>) = (ids("mid", middle), ids("leaf", leaves));
        self.roles.push(role(tenant, "wide", vec![], middle.clone()));
        self.roles.extend(middle.iter().map(|m| role(tenant, m.as_str(), vec![], leaves.clone())));
        self.roles
            .extend(leaves.iter().map(|leaf| role(tenant, leaf.as_str(), vec![permission(rng)], vec![])));
    }

    fn add_rules(&mut self, rng: &mut Rng, tenant: &TenantId) {
        for id in &RESTRICTIONS[..rng.below(RESTRICTIONS.len() + 1)] {
            self.restrictions.push(random_restriction(rng, tenant, id, &ROLES));
        }
        for n in 0..rng.below(3) {
            self.denies.push(random_deny(rng, tenant, &format!("deny-{n}")));
        }
        for n in 0..rng.below(3) {
            let (roles, except_roles) = (roles(rng, &ROLES, 2), roles(rng, &ROLES, 3));
            self.masks.push(Mask {
                roles,
                except_roles,
                ..mask(tenant, &format!("mask-{n}"), rng.pick(&GLOBS))
            });
        }
    }

    fn add_logins(&mut self, rng: &mut Rng, tenant: &TenantId) {
        let id = RecordId::new("company").unwrap();
        if !rng.percent(5) {
            self.providers
                .push(Provider { enabled: !rng.percent(5), ..Provider::new(tenant.clone(), id.clone()) });
        }
        if rng.percent(30) {
            let mfa_roles = rng.some(&ROLES, 4).into_iter().map(str::to_owned).collect();
            self.login_policies.push(LoginPolicy { mfa_roles, ..LoginPolicy::new(tenant.clone(), id) });
        }
    }
}

/// `known`: the roles that it may name.
pub fn random_restriction(rng: &mut Rng, tenant: &TenantId, id: &str, known: &[&str]) -> ToolRestriction {
    let everyone = rng.percent(35);
    ToolRestriction {
        when: if rng.percent(50) { random_calls(rng) } else { None },
        allowed_roles: roles(rng, known, if everyone { 0 } else { 5 }),
        everyone,
        require_approval: rng.percent(if everyone { 80 } else { 20 }),
        observe: rng.percent(20),
        ..restriction(tenant, id, rng.pick(&GLOBS))
    }
}

pub fn random_deny(rng: &mut Rng, tenant: &TenantId, id: &str) -> DenyRule {
    let subject = match rng.below(5) {
        0 => DenySubject::Everyone,
        1 | 2 => DenySubject::Principal(PrincipalId::new(rng.pick(&PRINCIPALS)).unwrap()),
        _ => DenySubject::Role(RoleId::new(rng.pick(&ROLES)).unwrap()),
    };
    DenyRule {
        when: if rng.percent(55) { random_calls(rng) } else { None },
        starts_at: rng.percent(20).then(|| instant(rng)),
        expires_at: rng.percent(20).then(|| instant(rng)),
        observe: rng.percent(20),
        ..deny(tenant, id, rng.pick(&GLOBS), subject)
    }
}

pub fn standing_approval(rng: &mut Rng) -> StandingApproval {
    let tools = glob(if rng.percent(60) { "*" } else { rng.pick(&GLOBS) });
    StandingApproval { rule: RuleId::new(rng.pick(&RESTRICTIONS)).unwrap(), tools }
}

fn login(rng: &mut Rng) -> Login {
    let scopes_max = rng.pick(&[0, 8]);
    Login {
        provider: RecordId::new("company").unwrap(),
        client: String::new(),
        second_factor: rng.percent(40),
        renewals: 0,
        renewed_at: TimestampMs(0),
        provider_token: Vec::new(),
        waits: false,
        idle_ms: 0,
        roles: roles(rng, &ROLES, scopes_max),
        agent: None,
    }
}

/// Each at most once.
fn roles(rng: &mut Rng, from: &[&str], max: usize) -> Vec<RoleId> {
    let mut ids = rng.some(from, max);
    ids.sort();
    ids.dedup();
    ids.into_iter().map(|id| RoleId::new(id).unwrap()).collect()
}

fn glob(text: &str) -> Glob {
    Glob::new(text).unwrap()
}

pub fn permission(rng: &mut Rng) -> Permission {
    match rng.below(10) {
        0..4 => Permission::ToolExecute(glob(rng.pick(&GLOBS))),
        4..6 => Permission::ToolView(glob(rng.pick(&GLOBS))),
        _ => rng.pick(&Permission::PLAIN),
    }
}

/// Up to three parents, which may be missing, the role itself, or one that inherits from it.
fn parents(rng: &mut Rng) -> Vec<RoleId> {
    if rng.percent(45) {
        return Vec::new();
    }
    let mut names = ROLES.to_vec();
    names.push("nowhere");
    rng.some(&names, 3).into_iter().map(|id| RoleId::new(id).unwrap()).collect()
}

pub fn server(rng: &mut Rng) -> Option<RecordId> {
    rng.percent(70).then(|| RecordId::new(rng.pick(&SERVERS)).unwrap())
}

fn projects(rng: &mut Rng, max: usize) -> Vec<ProjectId> {
    rng.some(&PROJECTS.map(|id| ProjectId::new(id).unwrap()), max)
}

fn networks(rng: &mut Rng) -> Vec<ipnet::IpNet> {
    rng.some(&NETWORKS, 2).into_iter().map(|network| network.parse().unwrap()).collect()
}

pub fn instant(rng: &mut Rng) -> TimestampMs {
    TimestampMs(MONDAY_MS + rng.below(8 * 24) as u64 * HOUR_MS)
}

fn constraints(rng: &mut Rng) -> Constraints {
    let mut made = Constraints::default();
    match rng.below(12) {
        6.. => made.calls = random_calls(rng),
        5 => made.allowed_servers = Some(server(rng).into_iter().collect()),
        0 => made.ip_allowlist = Some(networks(rng)),
        1 => made.mfa_required = true,
        2 => made.allowed_projects = Some(projects(rng, 2)),
        3 => made.max_requests_per_hour = Some(1),
        _ => {
            made.time_window = Some(TimeWindow {
                zone: rng.pick(&["UTC", "UTC", "UTC", "East", "East", "Odd", "No/Where"]).to_owned(),
                days: Weekdays(rng.next() as u8 & if rng.percent(90) { 0x7F } else { 0xFF }),
                start_minute: rng.pick(&[0, 540, 600, 1_320, 1_439, 1_440]),
                end_minute: rng.pick(&[0, 300, 600, 1_020, 1_439]),
            });
        }
    }
    if rng.percent(25) {
        made.mfa_required = true;
    }
    made
}
