//! Why something was refused: stable codes that callers, audit and metrics share.

macro_rules! reasons {
    ($($(#[$doc:meta])* $name:ident = $number:literal, $code:literal, $ask:literal;)*) => {
        /// Why a request was refused. Numbers are persisted and codes are public: append only.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub enum Reason {
            $($(#[$doc])* $name,)*
        }

        impl Reason {
            pub const ALL: &'static [Self] = &[$(Self::$name,)*];

            /// In place of [`Reason::ask`], if a tenant's caller needs a permission in `system`.
            pub const ASK_AN_OPERATOR: &'static str = "only the cluster's operators can do this, so ask one of them";

            /// The public code, as in errors, audit events and metric labels.
            pub fn code(self) -> &'static str {
                match self { $(Self::$name => $code,)* }
            }

            /// What the caller can do about it.
            pub fn ask(self) -> &'static str {
                match self { $(Self::$name => $ask,)* }
            }

            /// The persisted number.
            pub fn number(self) -> u32 {
                match self { $(Self::$name => $number,)* }
            }

            pub fn from_number(number: u32) -> Option<Self> {
                match number { $($number => Some(Self::$name),)* _ => None }
            }
        }
    };
}

reasons! {
    TenantUnknown = 1, "tenant_unknown", "check the tenant's name";
    TenantSuspended = 2, "tenant_suspended", "ask the operators to activate the tenant";
    PrincipalUnknown = 3, "principal_unknown", "ask an administrator to add this person or service account";
    PrincipalDisabled = 4, "principal_disabled", "ask an administrator to enable this person or service account";
    KeyUnknown = 5, "key_unknown", "use a valid API key";
    KeyRevoked = 6, "key_revoked", "use a key that is not revoked";
    KeyExpired = 7, "key_expired", "rotate the key or create a new one";
    KeyScope = 8, "key_scope", "use a key whose scope covers the tool and the project";
    CrossTenant = 9, "cross_tenant", "use a key of that tenant";
    NoPermission = 10, "no_permission", "ask an administrator for a role with the required permission";
    ExplicitDeny = 11, "explicit_deny", "ask an administrator to lift the deny rule";
    ToolRestricted = 12, "tool_restricted", "ask for one of the roles that the tool is restricted to";
    OutsideTimeWindow = 13, "outside_time_window", "try again within the permitted hours";
    IpNotAllowed = 14, "ip_not_allowed", "call from a permitted network";
    MfaRequired = 15, "mfa_required", "log in with a second factor; for a service account, ask for a grant that waives it";
    ProjectNotAllowed = 16, "project_not_allowed", "name a project that you are permitted to act in";
    GrantExpired = 17, "grant_expired", "ask for the grant to be renewed";
    UpstreamUnknown = 18, "upstream_unknown", "check the name; list the tools that are offered";
    UpstreamDisabled = 19, "upstream_disabled", "ask an administrator to enable the upstream";
    ToolDisabled = 20, "tool_disabled", "ask an administrator to enable the tool or model";
    /// A rule that cannot be evaluated refuses (P5).
    BrokenRule = 21, "broken_rule", "ask an administrator to repair the rule";
    /// The node's state is older than the bound (P4).
    Stale = 22, "stale", "retry; the node cannot reach a quorum";
    Draining = 23, "draining", "retry on another node";
    Overloaded = 24, "overloaded", "retry later";
    /// The admission could not be recorded.
    AuditUnavailable = 25, "audit_unavailable", "retry; the node cannot record calls";
    RevokedInFlight = 26, "revoked_in_flight", "ask an administrator to restore the access that was revoked during the call";
    SessionClosed = 27, "session_closed", "start a new MCP session";
    /// A limit's amount is used up.
    BudgetExceeded = 28, "budget_exceeded", "wait for the limit's next period, or ask for a higher limit";
    /// The rest of a limit is lent to nodes that did not return it in time.
    BudgetUnavailable = 29, "budget_unavailable", "retry; nodes that did not respond hold the rest of the limit";
    /// The call touches a hard limit on cost, and something that it uses has no price (P5).
    NoPrice = 30, "no_price", "ask an administrator to set the price: only1mcp ctl price set";
    /// The call touches a hard limit, and no metering declares the most that it can use (P5).
    NoBound = 31, "no_bound", "ask an administrator to declare the most that a call can use; for a tool, in the metering: only1mcp ctl price metering set";
    /// The highest number of calls runs already. It is not `budget_exceeded`: nothing is used up, there is no next
    /// period to wait for, and a client that retries in a moment may succeed.
    ConcurrencyExceeded = 40, "concurrency_exceeded", "retry when other calls have ended, or ask for a higher limit";
    /// A limit has separate accounts for so many principals, tools or projects that it can have no further one.
    AccountsExhausted = 41, "accounts_exhausted", "ask an administrator to narrow the limits that count for each tool, caller or project";
    /// The highest number of MCP sessions is open already. It is not `concurrency_exceeded`: a session has to end, not
    /// a call.
    ConnectionsExceeded = 42, "connections_exceeded", "retry when another MCP session has ended, close one that is not needed, or ask for a higher limit";
    /// The input of the call is longer than its tenant allows, by the gateway's own count.
    ContextExceeded = 50, "context_exceeded", "send less input, or ask the operators for a higher max_context_size";
    /// The tenant's data stays in a region that this node is not in.
    WrongRegion = 60, "wrong_region", "call a node of the region that the tenant's data stays in";
    /// The node is in the tenant's region, but has not received the tenant's key since it started.
    TenantKeyLocked = 61, "tenant_key_locked", "retry; the node is still waiting for the tenant's encryption key";
    ApprovalRequired = 70, "approval_required", "have the call approved, then make it again";
    ApprovalRefused = 71, "approval_refused", "do not repeat the call; an approver has refused it";
    ServerNotAllowed = 80, "server_not_allowed", "connect to a virtual server that your role is limited to";
    /// The tool is new, or differs from its pin in more than its description.
    ToolChanged = 81, "tool_changed", "ask an administrator to approve the tool: only1mcp ctl upstream tools diff";
    /// Not a decision: the client canceled the request, or disconnected, while it waited to be admitted. Nothing was
    /// sent.
    Withdrawn = 90, "withdrawn", "nothing; the client canceled the request before it was admitted";
    /// The node reserves its remaining disk space for running work.
    DiskLow = 91, "disk_low", "retry on another node, and ask the operators to give this one more disk space";
    ArgumentNotAllowed = 100, "argument_not_allowed", "call with arguments that your role allows";
    /// A condition names a field that is absent, of another type, there twice or too long (P5).
    ArgumentMissing = 101, "argument_missing", "send the field that the rule checks, once and with the right type";
    AnnotationNotAllowed = 102, "annotation_not_allowed", "ask for a role that allows tools with these annotations";
    UpstreamNotAllowed = 103, "upstream_not_allowed", "ask for a role that allows this upstream";
    EnvironmentNotAllowed = 104, "environment_not_allowed", "ask for a role that allows the environment of the upstream and of the project";
    GrantNotStarted = 105, "grant_not_started", "try again when the grant has begun";
    /// The response would have to be masked, and the software that asks cannot do that.
    MaskRequired = 106, "mask_required", "call the tool through the gateway, which masks its answers";
    /// Only recorded. The caller is told `no_permission`.
    DecoyTool = 150, "decoy_tool", "find out why the caller tried a tool that has no legitimate use";
    /// Only recorded. The caller is told `key_unknown`.
    DecoyKey = 151, "decoy_key", "find out who could read the place where the key was kept";
    /// An inspection rule found something in the arguments or in the answer.
    ContentNotAllowed = 107, "content_not_allowed", "leave out what the rule found, or ask an administrator to change the rule";
    InvalidArguments = 108, "invalid_arguments", "correct the arguments to fit the tool's input schema, and call again";
    /// An inspection rule could not do its check (P5).
    InspectionFailed = 109, "inspection_failed", "try again later; if that fails too, ask an administrator to check the rule";
    /// The item has declared health data, and its upstream or a checker would get it without encryption.
    TlsRequired = 152, "tls_required", "ask an administrator to reach the service over https, because the call carries health data";
    AgreementRequired = 153, "agreement_required", "ask an administrator to record a current business associate agreement";
    PurposeRequired = 154, "purpose_required", "state a declared purpose in the header X-Only1MCP-Purpose, or in _meta under only1mcp/purpose";
    /// The audit trail could not list every patient or customer in the arguments or in the result.
    TooManySubjects = 155, "too_many_subjects", "ask for the data of fewer patients or customers in one call";
    /// The input for a tool has a placeholder that masking put in place of a value.
    PlaceholderNotAllowed = 156, "placeholder_not_allowed", "the gateway showed you a placeholder instead of a hidden value, and writing it would destroy that value, so this input was not sent. Edit only the other lines or fields, or ask the user to make the change. Do not guess the value, and do not rewrite the whole content without it";
    AgentNotAllowed = 170, "agent_not_allowed", "call through an agent that your role allows, or ask for a role that allows this one";
    /// The caller's lease has lapsed, or its identity provider has refused it.
    LoginRequired = 171, "login_required", "log in again: the identity provider has not confirmed this person, and after a login the same keys work again";
    ModelUnknown = 180, "model_unknown", "check the model's name; GET /v1/models lists those that you may use";
    /// The request enables a tool that the model provider would run itself.
    ProviderToolNotAllowed = 181, "provider_tool_not_allowed", "remove the tool from the request, or ask for a role with ProviderToolUse for it";
    /// A path or a mode of a model API that the gateway cannot authorize or meter.
    UnsupportedRequest = 182, "unsupported_request", "use an endpoint and options that the gateway supports";
    /// The id of a stored response is invalid, or belongs to another principal.
    ResponseUnknown = 183, "response_unknown", "use the id of a response that you created through this gateway";
    InvalidRequest = 184, "invalid_request", "correct the request, and send it again";
    RequestTooLarge = 185, "request_too_large", "send a smaller request";
}

impl Reason {
    /// Whether a refusal may pass by itself, as opposed to one for lack of permission.
    pub fn is_temporary(self) -> bool {
        matches!(
            self,
            Self::Stale
                | Self::Draining
                | Self::Overloaded
                | Self::AuditUnavailable
                | Self::DiskLow
                | Self::BudgetUnavailable
                | Self::ConcurrencyExceeded
                | Self::ConnectionsExceeded
                | Self::TenantKeyLocked
        )
    }
}
