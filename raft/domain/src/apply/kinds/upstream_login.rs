//! Stores, claims and removes a user's tokens for an upstream.

use crate::apply::audit::Report;
use crate::apply::change::Change;
use crate::apply::json::Object;
use crate::apply::kinds::principal;
use crate::apply::kinds::tenant::not_found;
use crate::apply::people::ending;
use crate::apply::records::{CountBound, Kind, fits_row, sum, texts};
use crate::apply::validate::{Check, ensure, invalid, revision};
use crate::audit::EventKind;
use crate::decide::upstream_in;
use crate::ids::{PrincipalId, RecordId, TenantId};
use crate::limits;
use crate::lookup::{self, Lookup, set_member};
use crate::model::{
    KindGroup, KindInfo, Permission, ReplayImpact, TokenChange, TokenStep, Upstream, UpstreamLogin,
};
use crate::outcome::Rejection;
use crate::state::State;

pub(in crate::apply) fn keep(change: &mut Change<'_>, request: &TokenChange) -> Result<Report, Rejection> {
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
pub(in crate::apply) fn forget_of(change: &mut Change<'_>, tenant: &TenantId, principal: &PrincipalId) {
    let ids: Vec<RecordId> =
        lookup::of(&change.state.lookup.upstream_logins_of, tenant, principal).cloned().collect();
    ids.into_iter().for_each(|id| change.remove::<UpstreamLogin>(&(tenant.clone(), id)));
}

/// Removes the logins at an upstream whose flow has changed. Their owners could no longer see or remove them.
pub(super) fn forget_unused(change: &mut Change<'_>, old: Option<&Upstream>, new: &Upstream) {
    let flow = |upstream: &Upstream| upstream.handling.oauth.as_ref().map(|oauth| oauth.flow);
    let has_changed = old.and_then(flow).is_some_and(|old| old.is_interactive() && Some(old) != flow(new));
    if has_changed && change.state.feature_level() >= limits::FEATURE_LEVEL_INFRASTRUCTURE {
        forget(change, |state, login| {
            login.upstream == new.id
                && upstream_in(state, &login.tenant, &new.id).is_some_and(|used| used.tenant == new.tenant)
        });
    }
}

/// Removes the logins for which `goes` holds.
pub(super) fn forget(change: &mut Change<'_>, goes: impl Fn(&State, &UpstreamLogin) -> bool) {
    let all = change.state.plain.upstream_logins.values().map(|record| &record.value);
    let keys: Vec<_> = all.filter(|login| goes(change.state, login)).map(Kind::key).collect();
    keys.iter().for_each(|key| change.remove::<UpstreamLogin>(key));
}

impl Kind for UpstreamLogin {
    const INFO: KindInfo = KindInfo::new("upstream_login", "upstream login")
        .summary("The accounts that people have connected to upstreams.")
        .listed(KindGroup::Upstreams, 50)
        .columns("upstream")
        .read_only("People connect their own accounts. Deleting a record disconnects one.")
        .impact(ReplayImpact::Everything)
        .not_replayed(KindInfo::NOT_ACCESS);
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    const PERMISSION: Permission = Permission::UserModify;
    const BOUND: CountBound = (
        |level| {
            limits::principals_per_tenant_max(level).saturating_mul(limits::upstreams_per_tenant_max(level))
        },
        "logins at upstreams in one tenant",
    );
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_CATALOG;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), self.principal.as_str(), self.upstream.as_str()]),
            self.secrets.size_bytes(),
        ])
    }

    fn describe(&self, _level: u32) -> String {
        Object::new().text("principal", &self.principal).text("upstream", &self.upstream).bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        Err(invalid(Self::NAME, "is made by its person, and can only be deleted"))
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        for (login, is_stored) in [(old, false), (new, true)] {
            let Some(login) = login else { continue };
            let member = (login.tenant.clone(), login.principal.clone(), login.id.clone());
            set_member(&mut lookup.upstream_logins_of, member, is_stored);
        }
    }
}
