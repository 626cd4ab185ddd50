//! Checks for accounts and keys that nobody uses.

use only1mcp_domain::model::CheckStatus::{NotMet, Outside};
use only1mcp_domain::model::Principal;
use only1mcp_domain::time::{DAY_MS, TimestampMs};

use super::{ASK_OPERATOR, Definition, Exception, Subject, names, when};

const DORMANT_MS: u64 = 90 * DAY_MS;

pub(crate) const DORMANT_ACCOUNTS: Definition = Definition {
    name: "dormant_accounts",
    title: "Dormant accounts",
    claim: "Every enabled account with a role, and each of its API keys, was used or created in the last \
            90 days.",
    not_covered: "Whether a person still works for you.",
    exceptions: &[
        Exception {
            id: "account",
            status: NotMet,
            finding: "These accounts have roles, but no recorded use in 90 days: {}.",
            remedy: "Disable them with `ctl principal disable ID`, or revoke their grants.",
            find: dormant_accounts,
        },
        Exception {
            id: "key",
            status: NotMet,
            finding: "These API keys of active accounts have no recorded use in 90 days: {}.",
            remedy: "Revoke each with `ctl key revoke ID`.",
            find: dormant_keys,
        },
        Exception {
            id: "operators",
            status: NotMet,
            finding: "An account or API key of the operators has no recorded use in 90 days.",
            remedy: ASK_OPERATOR,
            find: |subject| {
                subject.among_operators(dormant_accounts).or_else(|| subject.among_operators(dormant_keys))
            },
        },
        Exception {
            id: "nobody",
            status: Outside,
            finding: "No enabled account has a role.",
            remedy: "Grant roles with `ctl grant create`.",
            find: |subject| when(accounts(subject).next().is_none()),
        },
    ],
};

fn accounts<'s>(subject: &Subject<'s>) -> impl Iterator<Item = &'s Principal> {
    subject.enabled_principals().filter(|one| subject.grants_of(one).next().is_some())
}

fn dormant_accounts(subject: &Subject<'_>) -> Option<String> {
    names(accounts(subject).filter(|one| !is_active(subject, one)).map(|one| &one.id))
}

fn dormant_keys(subject: &Subject<'_>) -> Option<String> {
    let keys =
        accounts(subject).filter(|one| is_active(subject, one)).flat_map(|one| subject.valid_keys_of(one));
    let unused = keys.filter(|key| subject.age_ms(key.last_used_at.unwrap_or(key.created_at).0) > DORMANT_MS);
    names(unused.map(|key| &key.id))
}

fn is_active<'s>(subject: &Subject<'s>, principal: &'s Principal) -> bool {
    let is_recent = |at: TimestampMs| subject.age_ms(at.0) <= DORMANT_MS;
    // A key of somebody who impersonates the principal says nothing about its owner.
    let mut keys = subject.state.keys_of(subject.tenant, &principal.id).filter(|key| key.run_as.is_none());
    // Ended logins are swept, but the use of grants is remembered.
    is_recent(principal.created_at)
        || keys.any(|key| {
            key.last_used_at.is_some_and(is_recent) || (key.login.is_some() && is_recent(key.created_at))
        })
        || subject
            .grants_of(principal)
            .any(|grant| subject.state.grant_last_used(grant).is_some_and(is_recent))
}
