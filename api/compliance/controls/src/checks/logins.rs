//! Checks of idle logins and of failed ones.

use only1mcp_domain::limits;
use only1mcp_domain::model::CheckStatus::{NotMet, Outside};
use only1mcp_domain::model::{Login, Principal, Protocol};
use only1mcp_domain::time::MINUTE_MS;

use super::second_factors::is_privileged_person;
use super::{ASK_OPERATOR, Definition, Exception, Subject, names, when};

/// Source: specification, `soc2-controls.yaml`.
const IDLE_MS_MAX: u64 = 15 * MINUTE_MS;

pub(crate) const IDLE_TIMEOUT: Definition = Definition {
    name: "idle_timeout",
    title: "Idle timeout",
    claim: "Logins end after at most 15 idle minutes.",
    not_covered: "API keys and other issuers' tokens, which have no idle timeout, and sessions at an \
                  identity provider.",
    exceptions: &[
        Exception {
            id: "policy",
            status: NotMet,
            finding: "Logins can stay idle for more than 15 minutes.",
            remedy: "Set `idle: 15m` in the login policy.",
            find: |subject| when(is_policy_long(subject)),
        },
        Exception {
            id: "provider",
            status: NotMet,
            finding: "These identity providers allow more than 15 idle minutes: {}.",
            remedy: "Remove `idle` from those providers, so that the login policy applies.",
            find: |subject| {
                let providers = subject.state.browser_providers(subject.tenant);
                names(providers.filter(|one| one.idle_ms > IDLE_MS_MAX).map(|one| &one.id))
            },
        },
        Exception {
            id: "earlier_login",
            status: NotMet,
            finding: "These logins began under a longer timeout, and keep it: {}.",
            remedy: "End each with `ctl key revoke ID`, or wait until it expires.",
            find: earlier_logins,
        },
        Exception {
            id: "operators",
            status: NotMet,
            finding: "Logins of operators can stay idle for more than 15 minutes.",
            remedy: ASK_OPERATOR,
            find: |subject| subject.among_operators(idle_administrators),
        },
    ],
};

// The claim below states these numbers.
const _: () = assert!(limits::FAILURES_MAX == 5 && limits::LOCK_MS == 15 * MINUTE_MS);

/// The gateway's own lockout cannot be turned off.
pub(crate) const LOCKOUT: Definition = Definition {
    name: "lockout",
    title: "Account lockout",
    claim: "5 failed attempts lock an account for at least 15 minutes.",
    not_covered: "API keys, and the logins of operators, which the tenant `system` checks.",
    exceptions: &[
        Exception {
            id: "external_provider",
            status: Outside,
            finding: "These identity providers check passwords and must lock accounts: {}.",
            remedy: "Attach their lockout settings with `ctl compliance evidence set`.",
            find: |subject| {
                let providers = subject.state.browser_providers(subject.tenant);
                names(providers.filter(|one| one.protocol() != Protocol::Password).map(|one| &one.id))
            },
        },
        Exception {
            id: "no_passwords",
            status: Outside,
            finding: "Nobody logs in with a password.",
            remedy: "Add an identity provider if people are to log in.",
            find: |subject| when(subject.state.browser_providers(subject.tenant).next().is_none()),
        },
    ],
};

fn is_long(idle_ms: Option<u64>) -> bool {
    idle_ms.is_none_or(|ms| ms == 0 || ms > IDLE_MS_MAX)
}

/// The policy also covers console sessions that began with an API key, so providers alone do not suffice.
fn is_policy_long(subject: &Subject<'_>) -> bool {
    is_long(subject.state.login_setting(subject.tenant, |policy| policy.idle_ms))
}

fn earlier_logins(subject: &Subject<'_>) -> Option<String> {
    if is_policy_long(subject) {
        return None;
    }
    let outlasts = |login: &Login| {
        is_long(Some(login.idle_ms))
            && subject.state.browser_providers(subject.tenant).any(|one| one.id == login.provider)
    };
    names(subject.valid_keys().filter(|key| key.login.as_deref().is_some_and(outlasts)).map(|key| &key.id))
}

fn idle_administrators(subject: &Subject<'_>) -> Option<String> {
    let (state, tenant) = (subject.state, subject.tenant);
    let can_idle = |person: &Principal| {
        let mut providers = state.browser_providers(tenant).map(Some).chain([None]);
        providers.any(|provider| is_long(state.idle_timeout_ms(tenant, &person.id, provider)))
    };
    when(subject.enabled_principals().any(|one| is_privileged_person(subject, one) && can_idle(one)))
}
