//! Lists the credentials that a restore has made valid. The backup cannot tell which of them were revoked after it.

use only1mcp_domain::State;
use only1mcp_text::time::time_text;
use serde::Serialize;

/// The text names this many, and JSON output all.
const SHOWN_MAX: usize = 50;

#[derive(Serialize)]
pub struct Credential {
    /// `key`, `login` or `password`.
    kind: &'static str,
    tenant: String,
    principal: String,
    /// Empty for a password.
    id: String,
}

pub fn credentials(state: &State) -> Vec<Credential> {
    let keys =
        state.api_keys.values().map(|record| &record.value).filter(|key| key.check(state.log_time).is_ok());
    let keys = keys.map(|key| {
        (
            if key.login.is_some() { "login" } else { "key" },
            &key.tenant,
            key.principal.to_string(),
            key.id.to_string(),
        )
    });
    let people = state.plain.credentials.values().map(|record| &record.value);
    let people = people.filter(|one| !one.names.is_empty() || one.is_invited(state.log_time));
    let all = keys.chain(people.map(|one| ("password", &one.tenant, one.id.to_string(), String::new())));
    let mut all: Vec<_> = all
        .map(|(kind, tenant, principal, id)| Credential { kind, tenant: tenant.to_string(), principal, id })
        .collect();
    all.sort_by(|a, b| (a.kind, &a.tenant, &a.principal).cmp(&(b.kind, &b.tenant, &b.principal)));
    all
}

pub fn warning(all: &[Credential], backup_ms: u64) -> String {
    let lines = all
        .iter()
        .take(SHOWN_MAX)
        .map(|one| format!("  {} {}/{} {}\n", one.kind, one.tenant, one.principal, one.id));
    let more = all.len().checked_sub(SHOWN_MAX).filter(|more| *more > 0);
    let more = more.map(|more| {
        format!("  and {more} more: see `ctl key list --status active` and `ctl get credential`\n")
    });
    format!(
        "warning: what was revoked, disabled or changed after {} is valid again. That may be any of these credentials:\n{}\
         Before you admit traffic, look up the later events at your audit sink, and repeat them: `ctl key revoke ID`, \
         `ctl principal logout`, `ctl principal disable`, `ctl principal reset --invite` and `ctl grant revoke`.",
        time_text(backup_ms),
        lines.chain(more).collect::<String>()
    )
}
