//! Minimal valid restrictions, masks, projects and conditions, and one tenant to try them in.

use std::sync::Arc;

use only1mcp_domain::decide::{
    Action, Arguments, CallContext, CompiledPolicy, Context, Decision, Hints, Reason, Request,
};
use only1mcp_domain::ids::{PrincipalId, RecordId, RuleId, TenantId};
use only1mcp_domain::model::{
    ArgumentCondition, CallConditions, DenyRule, DenySubject, Environment, Glob, Mask, Permission, Project,
    ToolRestriction,
};
use only1mcp_domain::time::TimestampMs;

use crate::oracle_records::{deny, grant, principal, role, tenant, upstream};
use crate::oracle_world::{TestZones, World};

/// Nobody may call the tools.
pub fn restriction(tenant: &TenantId, id: &str, tools: &str) -> ToolRestriction {
    ToolRestriction {
        tenant: tenant.clone(),
        id: RuleId::new(id).unwrap(),
        tools: Glob::new(tools).unwrap(),
        when: None,
        allowed_roles: Vec::new(),
        everyone: false,
        rate_limit: None,
        require_approval: false,
        approvers: Default::default(),
        approval_ms: 0,
        observe: false,
        description: String::new(),
    }
}

pub fn mask(tenant: &TenantId, id: &str, tools: &str) -> Mask {
    Mask {
        tenant: tenant.clone(),
        id: RecordId::new(id).unwrap(),
        tools: Glob::new(tools).unwrap(),
        roles: Vec::new(),
        except_roles: Vec::new(),
        remove: vec!["/salary".to_owned()],
        mask: Vec::new(),
        rows: Vec::new(),
        rows_max: 0,
        bytes_max: 0,
        check_schema: false,
        description: String::new(),
    }
}

pub fn project(tenant: &TenantId, id: &str, environment: Environment) -> Project {
    Project {
        tenant: tenant.clone(),
        id: RecordId::new(id).unwrap(),
        environment,
        description: String::new(),
    }
}

/// A condition that has no test yet.
pub fn field(pointer: &str) -> ArgumentCondition {
    ArgumentCondition { pointer: pointer.to_owned(), ..ArgumentCondition::default() }
}

pub fn equals(pointer: &str, value: &str) -> ArgumentCondition {
    ArgumentCondition { equals: Some(value.to_owned()), ..field(pointer) }
}

pub fn on(arguments: impl IntoIterator<Item = ArgumentCondition>) -> Option<Arc<CallConditions>> {
    CallConditions { arguments: arguments.into_iter().collect(), ..CallConditions::default() }.shared()
}

pub fn acme() -> TenantId {
    TenantId::new("acme").unwrap()
}

impl World {
    /// The tenant `acme` with the upstream `demo`, and `ann`, who has one role for all tools with each of these conditions.
    pub fn of_ann(roles: impl IntoIterator<Item = Option<Arc<CallConditions>>>) -> Self {
        let mut world = Self {
            tenants: vec![tenant("acme")],
            principals: vec![principal(&acme(), "ann")],
            upstreams: vec![upstream(&acme(), "demo")],
            ..Self::default()
        };
        for (n, calls) in roles.into_iter().enumerate() {
            let id = format!("r{n}");
            let mut role = role(&acme(), &id, vec![Permission::ToolAll], Vec::new());
            role.constraints.calls = calls;
            world.roles.push(role);
            world.grants.push(grant(&acme(), &id, "ann", &id));
        }
        world
    }

    /// Adds a deny of all tools for everyone.
    pub fn denying(mut self, when: Option<Arc<CallConditions>>) -> Self {
        let id = format!("d{}", self.denies.len());
        self.denies.push(DenyRule { when, ..deny(&acme(), &id, "*", DenySubject::Everyone) });
        self
    }

    pub fn compiled(&self) -> CompiledPolicy {
        CompiledPolicy::build(&self.state())
    }
}

/// Lets `decide` see the request by which `ann` calls `demo__echo` with these arguments.
pub fn as_ann<T>(arguments: &str, decide: impl FnOnce(Request<'_>) -> T) -> T {
    let (tenant, principal, arguments) =
        (&acme(), &PrincipalId::new("ann").unwrap(), Arguments::new(arguments));
    let call =
        CallContext { arguments: Some(&arguments), hints: Some(Hints::UNSTATED), ..CallContext::default() };
    let context = Context {
        now: TimestampMs(1),
        ip: None,
        mfa: false,
        project: None,
        server: None,
        zones: &TestZones,
        call,
    };
    decide(Request {
        tenant,
        caller_tenant: tenant,
        principal,
        key: None,
        action: Action::Execute("demo__echo"),
        context,
    })
}

/// Errors: why `ann` may not make that call.
pub fn ann_calls(policy: &CompiledPolicy, arguments: &str) -> Result<(), Reason> {
    match as_ann(arguments, |request| policy.decide(&request)) {
        Decision::Allow(_) => Ok(()),
        Decision::Deny(denial) => Err(denial.reason),
    }
}
