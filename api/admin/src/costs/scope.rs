//! The cost records that a request selects, and the authority that it needs for them.

use std::sync::{Arc, OnceLock};

use only1mcp_domain::State;
use only1mcp_domain::cost::CostBasis;
use only1mcp_domain::groups::GroupResolver;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits::{REPORT_DIMENSIONS_MAX, RESOURCE_URI_BYTES_MAX};
use only1mcp_domain::model::{Permission, is_tag_key};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use only1mcp_totals::{Attribute, Condition, Dimension, principal_key};
use pb::CostDimension as By;

use super::session;
use crate::authority::RequiredAuthority;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;

pub(super) struct Scope {
    pub(super) tenant: TenantId,
    /// The caller's key in reports by principal, if only the caller's own calls are selected.
    own: Option<String>,
    /// With sessions and groups in their stored form.
    filter: Vec<pb::CostCondition>,
    /// Why a session has none. Only an authorized caller learns it.
    session_error: Option<&'static str>,
    state: Arc<State>,
    /// Built only for a condition on groups.
    groups: OnceLock<GroupResolver>,
}

impl Scope {
    pub(super) fn new(
        core: &Core,
        call: &AdminCall,
        tenant: &str,
        own: bool,
        filter: &[pb::CostCondition],
    ) -> Result<Self, AdminError> {
        let (tenant, caller) = (call.tenant(tenant)?, &call.identity);
        let own = own.then(|| principal_key(&tenant, &caller.tenant, &caller.principal).into_owned());
        let (mut filter, mut session_error) = (filter.to_vec(), None);
        let state = core.ports.cluster.view().state;
        for pb::CostCondition { dimension, value } in filter.iter_mut().take(REPORT_DIMENSIONS_MAX) {
            if dimension.as_ref().is_some_and(|of| of.by() == By::Group) && !value.is_empty() {
                *value = state.words_for_group(&tenant, value);
            }
            if dimension.as_ref().is_some_and(|of| of.by() == By::Session) && !value.is_empty() {
                // Among one's own calls, the id is enough.
                let owner = own.as_ref().filter(|_| !value.contains('/'));
                let key = owner.map_or_else(|| value.clone(), |owner| format!("{owner}/{value}"));
                match session::stored(core, &tenant, &key) {
                    Ok(stored) => *value = stored,
                    Err(problem) => session_error = Some(problem),
                }
            }
        }
        Ok(Self { tenant, own, filter, session_error, state, groups: OnceLock::new() })
    }

    /// Authorizes the call. `CostViewOwn` counts only if the scope is the caller's own calls.
    pub(super) fn authorize(&self, core: &Core, call: &AdminCall, view: &View) -> Result<(), AdminError> {
        if self.own.is_none() || core.may(call, view, &self.tenant, core.need(call)?) {
            return core.authorize(call, view, &self.tenant);
        }
        core.authorize_need(call, view, &self.tenant, &RequiredAuthority::InTenant(Permission::CostViewOwn))
    }

    /// The time of the first record in scope. One's own calls exclude those of an earlier holder of the id.
    pub(super) fn since(&self, call: &AdminCall, view: &View) -> TimestampMs {
        let caller = &call.identity;
        if self.own.is_some() {
            view.state.held_since(&caller.tenant, &caller.principal)
        } else {
            TimestampMs(0)
        }
    }

    /// Errors: `Invalid` if the request's filter is.
    pub(super) fn conditions(&self) -> Result<Vec<Condition<'_>>, AdminError> {
        if self.filter.len() > REPORT_DIMENSIONS_MAX {
            return Err(AdminError::invalid(
                "filter",
                format!("has more than {REPORT_DIMENSIONS_MAX} conditions"),
            ));
        }
        if let Some(problem) = self.session_error {
            return Err(AdminError::invalid("filter", problem));
        }
        let own = self.own.as_deref();
        let own = own.map(|value| Condition { dimension: Dimension::Attribute(Attribute::Principal), value });
        let groups = || self.groups.get_or_init(|| GroupResolver::new(&self.state, &self.tenant));
        own.into_iter().map(Ok).chain(self.filter.iter().map(|one| condition(one, groups))).collect()
    }

    /// Describes the scope for the audit event that records the reading. Values are left out: they may be personal data,
    /// which could not be erased from the event.
    pub(super) fn text(&self) -> String {
        let mut text = if self.own.is_some() { " own=true" } else { "" }.to_owned();
        for dimension in self.filter.iter().filter_map(|condition| condition.dimension.as_ref()) {
            text.push_str(&format!(" where={}", dimension_name(dimension.by())));
        }
        text
    }
}

fn condition<'a>(
    message: &'a pb::CostCondition,
    groups: impl FnOnce() -> &'a GroupResolver,
) -> Result<Condition<'a>, AdminError> {
    let named = message.dimension.as_ref().map(|of| dimension(of.by, &of.tag, groups)).transpose()?;
    let Some(dimension) = named.flatten().filter(|dimension| !matches!(dimension, Dimension::None)) else {
        return Err(AdminError::invalid("filter", "needs a dimension other than day and month"));
    };
    if message.value.len() > RESOURCE_URI_BYTES_MAX {
        return Err(AdminError::invalid("filter", "has a value that is too long"));
    }
    if matches!(dimension, Dimension::Basis) && CostBasis::parse(&message.value).is_none() {
        let known = CostBasis::ALL.map(CostBasis::code).join(", ");
        return Err(AdminError::invalid("filter", format!("needs a basis that is one of {known}")));
    }
    Ok(Condition { dimension, value: &message.value })
}

/// Parses a dimension. Returns `None` for days and months, which need a zone.
pub(super) fn dimension<'a>(
    by: i32,
    tag: &'a str,
    groups: impl FnOnce() -> &'a GroupResolver,
) -> Result<Option<Dimension<'a>>, AdminError> {
    let by = By::try_from(by).map_err(|_| AdminError::invalid("by", "is not one of the dimensions"))?;
    if (by == By::Tag) != is_tag_key(tag) || (by != By::Tag && !tag.is_empty()) {
        return Err(AdminError::invalid("tag", "names no tag, or the report is by something else"));
    }
    Ok(Some(match by {
        By::Day | By::Month => return Ok(None),
        By::Unspecified => Dimension::None,
        By::Kind => Dimension::Kind,
        By::Basis => Dimension::Basis,
        By::Tag => Dimension::Tag(tag),
        By::Group => Dimension::CallerGroup(groups()),
        By::Principal => Dimension::Attribute(Attribute::Principal),
        By::Project => Dimension::Attribute(Attribute::Project),
        By::Tool => Dimension::Attribute(Attribute::Tool),
        By::Upstream => Dimension::Attribute(Attribute::Upstream),
        By::Model => Dimension::Attribute(Attribute::Model),
        By::Provider => Dimension::Attribute(Attribute::Provider),
        By::CostCenter => Dimension::Attribute(Attribute::CostCenter),
        By::RequestType => Dimension::Attribute(Attribute::RequestType),
        By::Agent => Dimension::Attribute(Attribute::Agent),
        By::Session => Dimension::Attribute(Attribute::Session),
        By::Run => Dimension::Attribute(Attribute::Run),
        By::RunChain => Dimension::Attribute(Attribute::RunChain),
        By::Team => Dimension::Attribute(Attribute::Team),
    }))
}

pub(super) fn dimension_name(by: By) -> String {
    by.as_str_name().trim_start_matches("COST_DIMENSION_").to_lowercase()
}
