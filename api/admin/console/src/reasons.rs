//! The reason codes of refusals and of calls' results, as plain sentences.

use only1mcp_domain::decide::Reason;

use crate::text::as_sentence;

/// Returns what a reason code means, for any reader. An unknown code is turned into words.
pub(crate) fn sentence(code: &str) -> String {
    match find(code).map(refusal).or_else(|| result(code)) {
        Some(text) => text.to_owned(),
        None if code.is_empty() => String::new(),
        None => as_sentence(&code.replace('_', " ").to_lowercase()),
    }
}

/// Returns what the caller can do about a refusal. Empty for other codes.
pub(crate) fn advice(code: &str) -> String {
    let refusal = find(code).filter(|reason| *reason != Reason::Withdrawn);
    refusal.map(|reason| as_sentence(&crate::advice::plain(reason.ask()))).unwrap_or_default()
}

fn find(code: &str) -> Option<Reason> {
    Reason::ALL.iter().copied().find(|reason| reason.code().eq_ignore_ascii_case(code))
}

fn refusal(reason: Reason) -> &'static str {
    match reason {
        Reason::TenantUnknown => "The tenant does not exist.",
        Reason::TenantSuspended => "The tenant is suspended.",
        Reason::PrincipalUnknown => "The caller does not exist.",
        Reason::PrincipalDisabled => "The caller is disabled.",
        Reason::KeyUnknown => "The API key is not valid.",
        Reason::KeyRevoked => "The API key was revoked.",
        Reason::KeyExpired => "The API key has expired.",
        Reason::DecoyKey => "The API key is a decoy.",
        Reason::DecoyTool => "The tool is a decoy.",
        Reason::KeyScope => "The API key's scope does not cover this tool or project.",
        Reason::CrossTenant => "The caller belongs to another tenant.",
        Reason::NoPermission => "No role allows this.",
        Reason::ExplicitDeny => "A deny rule blocks this.",
        Reason::ToolRestricted => "The tool is restricted to other roles.",
        Reason::OutsideTimeWindow => "This is outside the permitted hours.",
        Reason::IpNotAllowed => "The request came from outside the permitted networks.",
        Reason::MfaRequired => "This needs a login with a second factor.",
        Reason::ProjectNotAllowed => "The caller may not act in this project.",
        Reason::GrantExpired => "The grant that allowed this has expired.",
        Reason::LoginRequired => "The identity provider has not confirmed the person, who must log in again.",
        Reason::GrantNotStarted => "The grant that allows this has not started yet.",
        Reason::UpstreamUnknown => "No upstream offers this.",
        Reason::UpstreamDisabled => "The upstream is disabled.",
        Reason::ToolDisabled => "The tool is disabled.",
        Reason::ToolChanged => "The tool is new or has changed, and is not approved yet.",
        Reason::BrokenRule => "A rule that applies could not be evaluated.",
        Reason::Stale => "The node had lost contact with the cluster.",
        Reason::Draining => "The node was shutting down.",
        Reason::Overloaded => "The node was overloaded.",
        Reason::DiskLow => "The node was low on disk space.",
        Reason::AuditUnavailable => "The call could not be recorded in the audit trail.",
        Reason::RevokedInFlight => "Access was revoked while the call ran.",
        Reason::SessionClosed => "The MCP session was closed.",
        Reason::BudgetExceeded => "A budget or rate limit is used up.",
        Reason::BudgetUnavailable => "The rest of a budget was held by nodes that did not respond.",
        Reason::NoPrice => "A hard budget applies, and the call has no price.",
        Reason::NoBound => "A hard limit applies, and the call's maximum usage is not declared.",
        Reason::ConcurrencyExceeded => "Too many calls were running at once.",
        Reason::AccountsExhausted => {
            "A limit already tracks its maximum number of people, tools or projects."
        }
        Reason::ConnectionsExceeded => "Too many MCP sessions were open.",
        Reason::ContextExceeded => "The input is larger than the tenant allows.",
        Reason::WrongRegion => "The node is outside the region that holds the tenant's data.",
        Reason::TenantKeyLocked => "The node had not received the tenant's encryption key yet.",
        Reason::ApprovalRequired => "The call needs an approval.",
        Reason::ApprovalRefused => "An approver refused the call.",
        Reason::ServerNotAllowed => "The role is limited to other virtual servers.",
        Reason::Withdrawn => "The client canceled the call before it was admitted.",
        Reason::ArgumentNotAllowed => "The role does not allow these arguments.",
        Reason::ArgumentMissing => "An argument that a rule checks is missing or has the wrong type.",
        Reason::AnnotationNotAllowed => "The role does not allow tools with these annotations.",
        Reason::AgentNotAllowed => "The role does not allow this agent, or requires one.",
        Reason::UpstreamNotAllowed => "The role does not allow this upstream.",
        Reason::EnvironmentNotAllowed => "The role does not allow this environment.",
        Reason::ContentNotAllowed => "An inspection rule found content that it does not allow.",
        Reason::PlaceholderNotAllowed => {
            "The call would have written a placeholder in place of a masked value."
        }
        Reason::InvalidArguments => "The arguments do not fit the tool's input schema.",
        Reason::InspectionFailed => "An inspection rule could not check the content.",
        Reason::TlsRequired => "The call carries health data, and its upstream or checker does not use TLS.",
        Reason::AgreementRequired => {
            "The call carries health data, and no current agreement covers its recipient."
        }
        Reason::PurposeRequired => "The call states none of the purposes that its data is declared for.",
        Reason::TooManySubjects => "The call concerns more patients or customers than one event can list.",
        Reason::ModelUnknown => "No model provider declares this model for this API.",
        Reason::ProviderToolNotAllowed => {
            "The request enables a model provider's tool that the caller may not use."
        }
        Reason::UnsupportedRequest => {
            "The gateway cannot authorize or meter this path or mode of a model API."
        }
        Reason::ResponseUnknown => "The id of a stored response is invalid, or belongs to someone else.",
        Reason::InvalidRequest => "The model request is malformed or ambiguous.",
        Reason::RequestTooLarge => "The model request is too large.",
        Reason::MaskRequired => "The response must be masked, which only the gateway can do.",
    }
}

fn result(code: &str) -> Option<&'static str> {
    Some(match code {
        "success" => "The call succeeded.",
        "tool_error" => "The tool returned an error.",
        "upstream_error" => "The upstream returned a protocol error.",
        "upstream_failed" => "The upstream could not be reached, or broke the protocol.",
        "timed_out" => "The upstream did not answer in time.",
        "cancelled" => "The client canceled the call.",
        "withheld" => "The result was withheld, because access was revoked or a mask blocked it.",
        "unknown" => "The node stopped before the call ended.",
        "unauthenticated" => "The credentials were missing or not valid.",
        "overrun" => "The call used more than its declared maximum.",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_has_a_sentence() {
        assert_eq!(sentence("no_permission"), "No role allows this.");
        assert_eq!(sentence("timed_out"), "The upstream did not answer in time.");
        assert_eq!(sentence("REVISION_MISMATCH"), "Revision mismatch.");
        assert_eq!((sentence(""), advice("timed_out")), (String::new(), String::new()));
        assert_eq!(advice("grant_expired"), "Ask for the grant to be renewed.");
    }
}
