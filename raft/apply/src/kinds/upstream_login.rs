//! Stores, claims and removes a user's tokens for an upstream.

use only1mcp_domain::audit::EventKind;
use only1mcp_domain::decide::upstream_in;
use only1mcp_domain::ids::{PrincipalId, RecordId, TenantId};
use only1mcp_domain::model::{Permission, TokenChange, TokenStep, Upstream, UpstreamLogin};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::{Keyed, Record as _};
use only1mcp_domain::state::State;
use only1mcp_domain::{limits, lookup};

use crate::audit::Report;
use crate::change::Change;
use crate::json::Object;
use crate::kinds::principal;
use crate::kinds::tenant::not_found;
use crate::people::ending;
use crate::records::{Kind, fits_row};
use crate::validate::{Check, ensure, invalid, revision};

pub(crate) fn keep(change: &mut Change<'_>, request: &TokenChange) -> Result<Report, Rejection> {
    let TokenChange { tenant, principal, upstream, step, .. } = request;
    let is_enabled = principal::find(change.state, tenant, principal)?.value.enabled;
    // The browser may return from the upstream after the person was disabled.
    ensure(is_enabled || !ending::is_supported(change.state), "principal", "is disabled")?;
    let with_oauth =
        upstream_in(change.state, tenant, upstream).filter(|found| found.handling.oauth.is_some());
    with_oauth.ok_or_else(|| not_found("upstream", upstream.as_str()))?;
    let old = change.state.upstream_login(tenant, principal, upstream);
    if *step != TokenStep::LoggedIn {
        revision(
            Some(request.revision),
            old.ok_or_else(|| not_found(UpstreamLogin::NAME, upstream.as_str()))?.revision,
        )?;
    }
    let (old, now_ms, claims) = (old.map(|old| &old.value), change.now().0, *step == TokenStep::Claimed);
    ensure(!(claims && old.is_some_and(|old| old.is_claimed(now_ms))), "tokens", "are being refreshed")?;
    let new = UpstreamLogin {
        tenant: tenant.clone(),
        id: RecordId::under(upstream, principal.as_str()),
        principal: principal.clone(),
        upstream: upstream.clone(),
        secrets: request.secrets.as_ref().or(old.map(|old| &old.secrets)).cloned().unwrap_or_default(),
        claimed_at_ms: if claims { now_ms } else { 0 },
    };
    fits_row(&new)?;
    if *step == TokenStep::Ended {
        change.remove::<UpstreamLogin>(&new.key())
    } else {
        change.put(new)
    }
    if matches!(step, TokenStep::Claimed | TokenStep::Released) {
        return Ok(Report::silent());
    }
    // The user's tool lists change.
    change.policy_changed(Some(tenant));
    Ok(Report::changed(None, None))
}

/// Removes the logins of one principal.
pub(crate) fn forget_of(change: &mut Change<'_>, tenant: &TenantId, principal: &PrincipalId) {
    let ids: Vec<RecordId> =
        lookup::of(&change.state.lookup.upstream_logins_of, tenant, principal).cloned().collect();
    ids.into_iter().for_each(|id| change.remove::<UpstreamLogin>(&(tenant.clone(), id)));
}

/// Removes the logins at an upstream whose flow has changed. Their owners could no longer see or remove them.
pub(super) fn forget_unused(change: &mut Change<'_>, old: Option<&Upstream>, new: &Upstream) {
    let flow = |upstream: &Upstream| upstream.handling.oauth.as_ref().map(|oauth| oauth.flow);
    let has_changed = old.and_then(flow).is_some_and(|old| old.is_interactive() && Some(old) != flow(new));
    if has_changed && change.state.feature_level() >= limits::release_35::INFRASTRUCTURE {
        forget(change, |state, login| {
            login.upstream == new.id
                && upstream_in(state, &login.tenant, &new.id).is_some_and(|used| used.tenant == new.tenant)
        });
    }
}

/// Removes the logins for which `goes` holds.
pub(super) fn forget(change: &mut Change<'_>, goes: impl Fn(&State, &UpstreamLogin) -> bool) {
    let all = change.state.plain.upstream_logins.values().map(|record| &record.value);
    let keys: Vec<_> = all.filter(|login| goes(change.state, login)).map(Keyed::key).collect();
    keys.iter().for_each(|key| change.remove::<UpstreamLogin>(key));
}

impl Kind for UpstreamLogin {
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    const PERMISSION: Permission = Permission::UserModify;
    const SINCE_LEVEL: u32 = limits::release_17::CATALOG;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        Object::new().text("principal", &self.principal).text("upstream", &self.upstream).bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        Err(invalid(Self::NAME, "is made by its person, and can only be deleted"))
    }
}
