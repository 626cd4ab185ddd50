//! Validates, sizes and describes call conditions and approver lists, which several record kinds share.

use only1mcp_domain::decide::{Directory, HostPattern, number};
use only1mcp_domain::ids::{RoleId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{
    Approvers, ArgumentCondition, CallConditions, FlowLabels, Glob, Pattern, PrincipalKind,
};
use only1mcp_domain::records::condition_values;
use only1mcp_domain::state::State;

use crate::json::Object;
use crate::kinds::{principal, role};
use crate::validate::{Check, distinct, ensure, filled, list, list_of, text};

/// The feature level that a record needs: that of this policy if it `uses` any of it.
pub(super) fn level_if(uses: bool) -> u32 {
    if uses { limits::RELEASE_17 } else { 0 }
}

pub(super) fn check(conditions: Option<&CallConditions>) -> Check {
    let Some(conditions) = conditions else { return Ok(()) };
    list("upstreams", conditions.upstreams.len())?;
    list("servers", conditions.servers.len())?;
    list("agents", conditions.agents.len())?;
    list("except_agents", conditions.except_agents.len())?;
    distinct("environments", &conditions.environments)?;
    let is_possible = FlowLabels::SOURCES.includes(conditions.exposed_to);
    ensure(is_possible, "exposed_to", "names outward: a key is exposed to untrusted or private")?;
    list_of("arguments", conditions.arguments.len(), limits::ARGUMENT_CONDITIONS_MAX)?;
    conditions.arguments.iter().try_for_each(check_argument)
}

fn check_argument(one: &ArgumentCondition) -> Check {
    pointer("arguments.pointer", &one.pointer)?;
    let bare = ArgumentCondition {
        tools: one.tools.clone(),
        pointer: one.pointer.clone(),
        not: one.not,
        elements: one.elements,
        if_absent: one.if_absent,
        ..Default::default()
    };
    ensure(
        *one != bare,
        "arguments",
        "has no test: give equals, one_of, prefix, min, max, a length or a pattern",
    )?;
    list("arguments.one_of", one.one_of.len())?;
    condition_values(one).try_for_each(|value| text("arguments", value, limits::CONDITION_TEXT_BYTES_MAX))?;
    let is_directory = one.within.iter().all(|directory| Directory::new(directory).is_some());
    ensure(is_directory, "arguments.within", "is not a directory: write /srv/data, C:\\data or docs/public")?;
    list("arguments.hosts", one.hosts.len())?;
    ensure(
        one.hosts.iter().all(|host| HostPattern::new(host).is_some()),
        "arguments.hosts",
        "has an entry that is not a host: write example.com, *.example.com, 192.0.2.7 or 10.0.0.0/8",
    )?;
    ensure(one.elements.is_none() || one.has_wildcard(), "arguments.elements", "needs `*` in the pointer")?;
    let is_number = |bound: &String| number(bound).is_some();
    ensure(
        one.min.iter().chain(&one.max).all(is_number),
        "arguments",
        "has a min or max that is no decimal number",
    )
}

/// Source: RFC 6901.
pub(super) fn pointer(field: &str, pointer: &str) -> Check {
    filled(field, pointer, limits::CONDITION_TEXT_BYTES_MAX)?;
    ensure(pointer.starts_with('/'), field, "is no JSON pointer: write /name/inner")?;
    let is_escaped = pointer.split('~').skip(1).all(|rest| rest.starts_with(['0', '1']));
    ensure(is_escaped, field, "has a '~' that is neither ~0 (for ~) nor ~1 (for /)")?;
    list_of(field, pointer.matches('/').count(), limits::POINTER_DEPTH_MAX)
}

/// Describes the conditions that are set.
pub(super) fn describe(conditions: Option<&CallConditions>) -> Object {
    let Some(conditions) = conditions else { return Object::new() };
    let described = Object::new()
        .some_texts("upstreams", &conditions.upstreams)
        .some_texts("servers", &conditions.servers)
        .some_texts("environments", conditions.environments.iter().map(|one| one.name()))
        .optional_flag("read_only", conditions.read_only)
        .optional_flag("destructive", conditions.destructive)
        .optional_flag("open_world", conditions.open_world)
        .some_texts("agents", &conditions.agents)
        .some_texts("except_agents", &conditions.except_agents)
        .some_texts("labels", conditions.labels.names())
        .some_texts("exposed_to", conditions.exposed_to.names());
    let arguments: Vec<String> = conditions.arguments.iter().map(describe_argument).collect();
    if arguments.is_empty() {
        described
    } else {
        described.raw("arguments", &format!("[{}]", arguments.join(",")))
    }
}

fn describe_argument(one: &ArgumentCondition) -> String {
    Object::new()
        .optional("tools", one.tools.as_ref().map(Glob::as_str))
        .text("pointer", &one.pointer)
        .optional("equals", one.equals.as_ref())
        .some_texts("one_of", &one.one_of)
        .optional("prefix", one.prefix.as_ref())
        .optional("min", one.min.as_ref())
        .optional("max", one.max.as_ref())
        .optional_number("length_min", one.length_min)
        .optional_number("length_max", one.length_max)
        .optional("pattern", one.pattern.as_ref().map(Pattern::as_str))
        .set_flag("not", one.not)
        .optional("within", one.within.as_ref())
        .some_texts("hosts", &one.hosts)
        .optional("elements", one.elements.map(|quantifier| quantifier.name()))
        .optional("if_absent", one.if_absent.map(|result| result.name()))
        .finish()
}

pub(super) fn known_roles(state: &State, tenant: &TenantId, field: &str, roles: &[RoleId]) -> Check {
    list(field, roles.len())?;
    distinct(field, roles)?;
    roles.iter().try_for_each(|id| role::known(state, tenant, id))
}

pub(super) fn check_approvers(approvers: &Approvers, state: &State, tenant: &TenantId) -> Check {
    known_roles(state, tenant, "approvers.roles", &approvers.roles)?;
    list("approvers.principals", approvers.principals.len())?;
    list("approvers.relays", approvers.relays.len())?;
    approvers.principals.iter().try_for_each(|id| principal::find(state, tenant, id).map(drop))?;
    approvers.relays.iter().try_for_each(|id| {
        let is_service = principal::find(state, tenant, id)?.value.kind == PrincipalKind::Service;
        ensure(is_service, "approvers.relays", "names a person: only service accounts pass decisions on")
    })
}

pub(super) fn describe_approvers(approvers: &Approvers) -> Object {
    let named =
        Object::new().some_texts("roles", &approvers.roles).some_texts("principals", &approvers.principals);
    named.some_texts("relays", &approvers.relays)
}
