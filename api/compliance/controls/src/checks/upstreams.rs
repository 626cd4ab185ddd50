//! Checks that upstreams are the approved ones, and that data reaches them encrypted.

use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::CheckStatus::{NotMet, Outside, Unknown};
use only1mcp_domain::model::Upstream;

use super::sinks::sinks;
use super::{Definition, Exception, Subject, names, when};
use crate::nodes::Directory;

const NO_UPSTREAM: Exception = Exception {
    id: "no_upstream",
    status: Outside,
    finding: "The tenant has no enabled upstream.",
    remedy: "Register one with `ctl upstream create`.",
    find: |subject| when(!subject.upstreams().any(|upstream| upstream.enabled)),
};

pub(crate) const DRIFT: Definition = Definition {
    name: "drift",
    title: "Configuration drift",
    claim: "Every MCP upstream is pinned, no tool differed from its pin when it was last listed, and no record \
            differs from a followed directory.",
    not_covered: "What an upstream does behind unchanged definitions, its resources, and records that no \
                  followed directory has.",
    exceptions: &[
        Exception {
            id: "unpinned",
            status: NotMet,
            finding: "These upstreams are not pinned, so changes of their tools go unnoticed: {}.",
            remedy: "Set `pin_tools: true` in the tenant's catalogue record, and remove them from \
                     `unpinned`.",
            find: |subject| {
                mcp_upstreams(subject, |one| one.tenant == *subject.tenant && !subject.state.is_pinned(one))
            },
        },
        Exception {
            id: "shared_unpinned",
            status: NotMet,
            finding: "These shared upstreams are not pinned, so changes of their tools go unnoticed: {}.",
            remedy: "An operator must pin them in the catalogue record of `system`, or leave them out of \
                     the tenant's `shared_upstreams`.",
            find: |subject| {
                mcp_upstreams(subject, |one| one.tenant != *subject.tenant && !subject.state.is_pinned(one))
            },
        },
        Exception {
            id: "changed",
            status: NotMet,
            finding: "These upstreams offer definitions that nobody has approved: {}.",
            remedy: "Review the changes, and accept them with `ctl upstream tools approve UPSTREAM`. For a \
                     shared upstream, an operator must.",
            find: |subject| {
                upstreams(subject, |one| {
                    subject.state.is_pinned(one)
                        && subject
                            .state
                            .tool_pins(&one.tenant, &one.id)
                            .iter()
                            .any(|pin| !pin.seen.is_empty())
                })
            },
        },
        Exception {
            id: "directory_differs",
            status: NotMet,
            finding: "Records differ from the directory that the cluster follows.",
            remedy: "See the differences with `ctl diff -f DIR`. Correct the files, or run `ctl apply -f \
                     DIR`.",
            find: |subject| match &subject.nodes.directory {
                Directory::Differs(tenants) => when(tenants.contains(subject.tenant.as_str())),
                Directory::Failed | Directory::Unknown => None,
            },
        },
        Exception {
            id: "directory_failed",
            status: NotMet,
            finding: "The directory that the cluster follows cannot be compared with the records.",
            remedy: "An operator must fix the file that FOLDER_NOT_APPLIED names in the leader's log.",
            find: |subject| when(subject.nodes.directory == Directory::Failed && subject.tenant.is_system()),
        },
        Exception {
            id: "directory_unknown",
            status: Unknown,
            finding: "The leader has not compared the records with a followed directory.",
            remedy: "Wait a minute. If this lasts, an operator must look for FOLDER_NOT_APPLIED in the \
                     leader's log.",
            find: |subject| {
                let has_files =
                    || subject.state.sources.keys().any(|record| record.tenant == *subject.tenant);
                let is_compared = matches!(subject.nodes.directory, Directory::Differs(_));
                when(!is_compared && (subject.tenant.is_system() || has_files()))
            },
        },
        Exception {
            id: "never_listed",
            status: Unknown,
            finding: "The tools of these upstreams have not been listed since pinning began: {}.",
            remedy: "List them once with `ctl tools`, or disable an upstream that does not answer.",
            find: |subject| {
                mcp_upstreams(subject, |one| subject.state.tool_pins(&one.tenant, &one.id).is_empty())
            },
        },
        NO_UPSTREAM,
    ],
};

pub(crate) const TRANSPORT: Definition = Definition {
    name: "transport",
    title: "Encryption in transit",
    claim: "Every upstream, checker and sink is reached over TLS, or on the node's own host.",
    not_covered: "The connections of clients, whose TLS may end at a load balancer, and those that an \
                  upstream makes.",
    exceptions: &[
        Exception {
            id: "upstream",
            status: NotMet,
            finding: "These upstreams are reached without TLS: {}.",
            remedy: "Their owner must give them an `https://` address, or disable them.",
            find: |subject| upstreams(subject, |one| !one.is_encrypted_in_transit()),
        },
        Exception {
            id: "checker",
            status: NotMet,
            finding: "These checkers get the content of calls without TLS: {}.",
            remedy: "Give them an `https://` address.",
            find: |subject| {
                let checkers = of_tenant(&subject.state.plain.checkers, subject.tenant);
                names(checkers.filter(|one| !one.is_encrypted_in_transit()).map(|one| &one.id))
            },
        },
        Exception {
            id: "sink",
            status: NotMet,
            finding: "These sinks are reached without TLS: {}.",
            remedy: "Their owner must give them a `tls://` address, or disable them.",
            find: |subject| {
                let plain = sinks(subject).filter(|sink| !sink.is_encrypted_in_transit());
                subject.record_names(plain.map(|sink| (&sink.tenant, &sink.id)))
            },
        },
        NO_UPSTREAM,
    ],
};

fn upstreams(subject: &Subject<'_>, applies: impl Fn(&Upstream) -> bool) -> Option<String> {
    names(subject.upstreams().filter(|one| one.enabled && applies(one)).map(|one| &one.id))
}

/// Model providers have no tools to pin.
fn mcp_upstreams(subject: &Subject<'_>, applies: impl Fn(&Upstream) -> bool) -> Option<String> {
    upstreams(subject, |one| !one.is_model_provider() && applies(one))
}
