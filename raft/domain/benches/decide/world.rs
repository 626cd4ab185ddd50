//! The tenant that every engine gets, and the questions about it.

use only1mcp_domain::State;
use only1mcp_domain::decide::{Action, Decision, Request};
use only1mcp_domain::ids::{ApiKeyId, PrincipalId, RoleId, TenantId, UpstreamId};
use only1mcp_domain::model::{DenySubject, Glob, Permission, built_in_roles};
use only1mcp_domain::state::Versioned;
use only1mcp_domain_test_support::oracle_records;

use crate::conditions::{self, Circumstances};

pub const SIZES: &str = "5,000 persons with 100,000 grants, 500 upstreams with 10,000 tools, 100 denies";
pub const PERSONS: usize = 5_000;
pub const ROLES: usize = 1_000;
const GRANTS_PER_PERSON: usize = 20;
const UPSTREAMS: usize = 500;
const TOOLS_PER_UPSTREAM: usize = 20;
const TOOLS_PER_ROLE: usize = 8;
const CHAIN: usize = 4;
const DENIES: usize = 100;

#[derive(Debug)]
pub struct Question {
    pub principal: PrincipalId,
    pub key: ApiKeyId,
    pub item: String,
    pub circumstances: Circumstances,
}

impl Question {
    /// Returns a copy, which lies in the CPU caches as a request does that was just read.
    pub fn received(&self) -> Self {
        Self {
            principal: PrincipalId::new(self.principal.as_str()).unwrap(),
            key: ApiKeyId::new(self.key.as_str()).unwrap(),
            item: self.item.clone(),
            circumstances: self.circumstances.clone(),
        }
    }
}

pub struct Role {
    pub id: RoleId,
    pub tools: Vec<String>,
    pub pattern: String,
    pub parent: Option<RoleId>,
}

pub struct World {
    pub tenant: TenantId,
    pub has_conditions: bool,
    pub roles: Vec<Role>,
    /// Each with the positions of the roles that it is granted.
    pub persons: Vec<(PrincipalId, Vec<usize>)>,
    /// A tool, and the role whose members may not call it.
    pub denies: Vec<(String, RoleId)>,
}

/// Knuth's multiplier and increment; the high bits are good enough to choose by.
pub struct Lcg(u64);

impl Lcg {
    pub fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        ((self.0 >> 33) % bound as u64) as usize
    }
}

fn tool(rng: &mut Lcg) -> String {
    format!("up{}__tool{}", rng.below(UPSTREAMS), rng.below(TOOLS_PER_UPSTREAM))
}

fn role_id(n: usize) -> RoleId {
    RoleId::new(format!("role-{n}")).unwrap()
}

pub fn stored<T>(value: T) -> Versioned<T> {
    Versioned { revision: 1, value }
}

impl World {
    /// A role has eight tools and a pattern, all of any upstream, and inherits in a chain of four.
    pub fn new(roles: usize, persons: usize, has_conditions: bool) -> Self {
        let rng = &mut Lcg(roles as u64);
        let role = |n: usize| Role {
            id: role_id(n),
            tools: (0..TOOLS_PER_ROLE).map(|_| tool(rng)).collect(),
            pattern: format!("{}*", tool(rng)),
            parent: (!n.is_multiple_of(CHAIN)).then(|| role_id(n - 1)),
        };
        let roles: Vec<Role> = (0..roles).map(role).collect();
        let person = |n: usize| {
            let held = (0..GRANTS_PER_PERSON).map(|_| rng.below(roles.len())).collect();
            (PrincipalId::new(format!("user-{n}@example.org")).unwrap(), held)
        };
        let persons = (0..persons).map(person).collect();
        let denies = roles.iter().step_by(roles.len() / DENIES);
        let denies = denies.map(|role| (role.tools[0].clone(), role.id.clone())).collect();
        Self { tenant: TenantId::new("acme").unwrap(), has_conditions, roles, persons, denies }
    }

    /// Each by any person. Of four, three are about any of the tools that one of the person's grants gives, by its role
    /// or by inheritance, and one is about any tool at all.
    pub fn questions(&self, count: usize) -> Vec<Question> {
        let rng = &mut Lcg(7);
        let question = |n: usize| {
            let (principal, held) = &self.persons[rng.below(self.persons.len())];
            let granted = held[rng.below(held.len())];
            let role = &self.roles[granted - rng.below(granted % CHAIN + 1)];
            let item = match n.is_multiple_of(4) {
                true => tool(rng),
                false => role.tools[rng.below(TOOLS_PER_ROLE)].clone(),
            };
            let circumstances = Circumstances::random(rng);
            Question { principal: principal.clone(), key: key_id(principal), item, circumstances }
        };
        (0..count).map(question).collect()
    }

    /// Whether `decide` allows the call.
    pub fn ask(&self, question: &Question, decide: impl FnOnce(&Request<'_>) -> Decision) -> bool {
        question.circumstances.as_context(self.has_conditions, |context| {
            let Question { principal, key, item, .. } = question;
            let (tenant, action) = (&self.tenant, Action::Execute(item));
            decide(&Request { tenant, caller_tenant: tenant, principal, key: Some(key), action, context })
                .is_allow()
        })
    }

    /// Returns the upstreams that a role has tools of, by itself or inherited.
    fn upstreams_of(&self, role: usize) -> Vec<UpstreamId> {
        let chain = &self.roles[role - role % CHAIN..=role];
        let tools = chain.iter().flat_map(|role| role.tools.iter().chain([&role.pattern]));
        tools.map(|tool| UpstreamId::new(tool.split_once("__").unwrap().0).unwrap()).collect()
    }

    pub fn state(&self) -> State {
        let (system, tenant) = (TenantId::system(), &self.tenant);
        let mut state = State::default();
        for id in [&system, tenant] {
            state.tenants.insert(id.clone(), stored(oracle_records::tenant(id.as_str())));
        }
        for role in built_in_roles() {
            state.roles.insert((system.clone(), role.id.clone()), stored(role));
        }
        for n in 0..UPSTREAMS {
            let upstream = oracle_records::upstream(tenant, &format!("up{n}"));
            state.upstreams.insert((tenant.clone(), upstream.id.clone()), stored(upstream));
        }
        for (n, Role { id, tools, pattern, parent }) in self.roles.iter().enumerate() {
            let execute = |text| Permission::ToolExecute(Glob::new(text).unwrap());
            let permissions = tools.iter().chain([pattern]).map(execute).collect();
            let mut role =
                oracle_records::role(tenant, id.as_str(), permissions, parent.iter().cloned().collect());
            if self.has_conditions {
                role.constraints = conditions::of_roles(self.upstreams_of(n));
            }
            state.roles.insert((tenant.clone(), id.clone()), stored(role));
        }
        for (id, held) in &self.persons {
            let mut person = oracle_records::principal(tenant, id.as_str());
            person.projects = vec![conditions::project()];
            state.principals.insert((tenant.clone(), id.clone()), stored(person));
            for (n, role) in held.iter().enumerate() {
                let role = self.roles[*role].id.as_str();
                let mut grant = oracle_records::grant(tenant, &format!("{id}:{n}"), id.as_str(), role);
                if self.has_conditions {
                    conditions::add_to_grant(&mut grant);
                }
                state.grants.insert((tenant.clone(), grant.id.clone()), stored(grant));
            }
            state.api_keys.insert(key_id(id), stored(oracle_records::key(tenant, id.as_str(), key_id(id))));
        }
        for (n, (tool, role)) in self.denies.iter().enumerate() {
            let mut deny =
                oracle_records::deny(tenant, &format!("deny-{n}"), tool, DenySubject::Role(role.clone()));
            if self.has_conditions {
                conditions::add_to_deny(&mut deny);
            }
            state.denies.insert((tenant.clone(), deny.id.clone()), stored(deny));
        }
        state
    }
}

fn key_id(principal: &PrincipalId) -> ApiKeyId {
    ApiKeyId::new(format!("k-{principal}")).unwrap()
}
