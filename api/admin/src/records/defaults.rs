//! The fields of a record that the server sets, and the checks that only the proposing node can make. `Records/Apply`
//! and the typed RPCs both go through here.

use only1mcp_apply::header_values;
use only1mcp_domain::model::{
    AnyRecord, Budget, Constraints, DenyRule, Grant, HomeMode, Principal, Role, SessionMode, Tenant,
    ToolRestriction, Transport, Upstream, Webhook,
};
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;
use crate::wire;

/// The request for which records are built or shown, and the state that it sees.
pub(crate) struct RecordContext<'r> {
    pub(crate) core: &'r Core,
    pub(crate) call: &'r AdminCall,
    pub(crate) view: &'r View,
}

/// A kind of record that the server completes before it is proposed.
pub(crate) trait Complete: Clone + Into<AnyRecord> {
    /// Returns the stored record that this one replaces.
    fn stored<'s>(&self, state: &'s State) -> Option<&'s Self>;

    fn complete(&mut self, context: &RecordContext<'_>, stored: Option<&Self>) -> Result<(), AdminError>;
}

impl RecordContext<'_> {
    /// Completes a record that replaces the stored one, if there is one.
    pub(crate) fn complete<T: Complete>(&self, record: T) -> Result<T, AdminError> {
        let stored = record.stored(&self.view.state);
        self.complete_from(record, stored)
    }

    /// Completes a record that must not exist yet, so it inherits nothing.
    pub(crate) fn complete_new<T: Complete>(&self, record: T) -> Result<T, AdminError> {
        self.complete_from(record, None)
    }

    fn complete_from<T: Complete>(&self, mut record: T, stored: Option<&T>) -> Result<T, AdminError> {
        record.complete(self, stored)?;
        wire::check_record(&record.clone().into(), self.view)?;
        Ok(record)
    }

    /// Returns `created_at` and `created_by`.
    fn creation(&self, stored: Option<(TimestampMs, &String)>) -> (TimestampMs, String) {
        let caller = &self.call.identity;
        match stored {
            Some((at, by)) => (at, by.clone()),
            None => (self.view.now, format!("{}/{}", caller.tenant, caller.principal)),
        }
    }

    /// Returns `created_at` and `updated_at`.
    fn timestamps(&self, created_at: Option<TimestampMs>) -> (TimestampMs, TimestampMs) {
        (created_at.unwrap_or(self.view.now), self.view.now)
    }

    fn check_constraints(&self, field: &str, constraints: &Constraints) -> Result<(), AdminError> {
        wire::check_constraints(field, constraints, self.view, &*self.core.ports.zones)
    }
}

/// Implements the lookup of [`Complete`] for a table that is keyed by tenant and id.
macro_rules! stored_in {
    ($table:ident) => {
        fn stored<'s>(&self, state: &'s State) -> Option<&'s Self> {
            state.$table.get(&(self.tenant.clone(), self.id.clone())).map(|stored| &stored.value)
        }
    };
}

impl Complete for Tenant {
    fn stored<'s>(&self, state: &'s State) -> Option<&'s Self> {
        state.tenants.get(&self.id).map(|stored| &stored.value)
    }

    fn complete(&mut self, context: &RecordContext<'_>, stored: Option<&Self>) -> Result<(), AdminError> {
        (self.created_at, self.updated_at) = context.timestamps(stored.map(|old| old.created_at));
        self.status = stored.map_or(self.status, |old| old.status);
        // Counting can refuse calls, so it is on by default only in a new tenant.
        self.count_tokens = self.count_tokens.or(stored.is_none().then_some(true));
        crate::reporting_calendar::complete(self)?;
        context.check_constraints("tenant.constraints", &self.constraints)
    }
}

impl Complete for Principal {
    stored_in!(principals);

    fn complete(&mut self, context: &RecordContext<'_>, stored: Option<&Self>) -> Result<(), AdminError> {
        (self.created_at, self.updated_at) = context.timestamps(stored.map(|old| old.created_at));
        Ok(())
    }
}

impl Complete for Upstream {
    stored_in!(upstreams);

    fn complete(&mut self, context: &RecordContext<'_>, stored: Option<&Self>) -> Result<(), AdminError> {
        (self.created_at, self.updated_at) = context.timestamps(stored.map(|old| old.created_at));
        // A process that was registered without a sandbox may depend on that, so only the operator turns it on.
        let is_process = |upstream: &Self| matches!(upstream.transport, Transport::Stdio { .. });
        let is_exempt = stored.is_some_and(|old| is_process(old) && old.handling.sandbox.is_none());
        if is_process(self) && !is_exempt {
            self.handling.sandbox.get_or_insert_default();
        }
        self.keep_reset_of(stored);
        self.keep_declaration_times(stored, 0);
        complete_home(self, stored)?;
        super::upstream_tls::complete(self)?;
        // Checked here, because `apply` cannot read encrypted headers.
        header_values(self).map_err(AdminError::Rejected)
    }
}

/// Another kind of home directory would look like lost data, so only an explicit setting changes it.
fn complete_home(upstream: &mut Upstream, stored: Option<&Upstream>) -> Result<(), AdminError> {
    let is_one_process = upstream.session_mode == SessionMode::SharedStateless;
    let Some(sandbox) = upstream.handling.sandbox.as_deref_mut() else { return Ok(()) };
    let implied = match stored.and_then(|old| old.handling.sandbox.as_deref()) {
        Some(_) => None,
        None if is_one_process => Some(HomeMode::PerNode),
        None => Some(HomeMode::Private),
    };
    sandbox.home = sandbox.home.or(implied);
    // INVARIANT: P7 (such a process serves all tenants, so its node could be outside a tenant's region)
    if is_one_process && upstream.tenant.is_system() && sandbox.home == Some(HomeMode::Shared) {
        let why = "cannot be shared if one process serves all tenants: give each session its own process";
        return Err(AdminError::invalid("upstream.sandbox.home", why));
    }
    Ok(())
}

impl Complete for Role {
    stored_in!(roles);

    fn complete(&mut self, context: &RecordContext<'_>, stored: Option<&Self>) -> Result<(), AdminError> {
        (self.created_at, self.created_by) =
            context.creation(stored.map(|old| (old.created_at, &old.created_by)));
        context.check_constraints("role.constraints", &self.constraints)
    }
}

impl Complete for Grant {
    stored_in!(grants);

    fn complete(&mut self, context: &RecordContext<'_>, stored: Option<&Self>) -> Result<(), AdminError> {
        (self.created_at, self.created_by) =
            context.creation(stored.map(|old| (old.created_at, &old.created_by)));
        context.check_constraints("grant.conditions", &self.conditions)
    }
}

impl Complete for Budget {
    stored_in!(budgets);

    fn complete(&mut self, context: &RecordContext<'_>, stored: Option<&Self>) -> Result<(), AdminError> {
        (self.created_at, self.created_by) =
            context.creation(stored.map(|old| (old.created_at, &old.created_by)));
        // Another name of the same group is the same scope.
        if let Some((new, old)) =
            self.scope.group.as_mut().zip(stored.and_then(|old| old.scope.group.as_ref()))
        {
            let [meant, bound] = [&*new, old].map(|text| context.view.state.groups_meant(&self.tenant, text));
            if !bound.is_empty() && meant == bound && !new.contains('*') && !old.contains('*') {
                new.clone_from(old);
            }
        }
        crate::budgets::definitions::complete(self, stored, context.view, &*context.core.ports.zones)
    }
}

impl Complete for Webhook {
    stored_in!(webhooks);

    fn complete(&mut self, context: &RecordContext<'_>, stored: Option<&Self>) -> Result<(), AdminError> {
        (self.created_at, self.created_by) =
            context.creation(stored.map(|old| (old.created_at, &old.created_by)));
        Ok(())
    }
}

impl Complete for ToolRestriction {
    stored_in!(restrictions);

    fn complete(&mut self, _: &RecordContext<'_>, _: Option<&Self>) -> Result<(), AdminError> {
        Ok(())
    }
}

impl Complete for DenyRule {
    stored_in!(denies);

    fn complete(&mut self, _: &RecordContext<'_>, _: Option<&Self>) -> Result<(), AdminError> {
        Ok(())
    }
}
