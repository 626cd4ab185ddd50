//! How each kind is presented: its group, its wording, and the fields that matter most.

/// Lists of fields are separated by spaces.
pub(super) struct Entry {
    pub(super) kind: &'static str,
    pub(super) noun: &'static str,
    pub(super) summary: &'static str,
    /// The columns of the list after the name. Empty: the first fields.
    pub(super) columns: &'static str,
    /// The fields that the form shows first; it folds the others. Empty: it folds only groups.
    pub(super) main: &'static str,
    /// What a new record begins with, as `field=value`.
    pub(super) presets: &'static str,
    /// How records change that administrators do not write.
    pub(super) changes: &'static str,
    /// The path of the page that is designed for the kind.
    pub(super) page: &'static str,
    /// Why a change is not replayed against past calls. Empty: it is.
    pub(super) not_replayed: &'static str,
    /// What a deletion does beyond its diff.
    pub(super) on_delete: &'static str,
}

const NOT_ACCESS: &str =
    "Records of this kind do not decide whether a call is allowed, so there is nothing to replay.";
const COSTS_ONLY: &str = "Only access decisions are replayed. What this change would have done to costs and budgets is not computed.";
const NO_SERVER: &str = "The audit trail does not record which virtual server a call came through, so this change cannot be replayed.";

const fn kind(kind: &'static str, noun: &'static str, summary: &'static str) -> Entry {
    Entry {
        kind,
        noun,
        summary,
        columns: "",
        main: "",
        presets: "",
        changes: "",
        page: "",
        not_replayed: "",
        on_delete: "",
    }
}

macro_rules! setters {
    ($($field:ident)*) => {
        impl Entry {
            $(const fn $field(self, $field: &'static str) -> Self {
                Self { $field, ..self }
            })*
        }
    };
}

setters!(columns main presets changes page not_replayed on_delete);

static UNLISTED: Entry = kind("", "", "");

pub(super) fn entry(name: &str) -> &'static Entry {
    GROUPS
        .iter()
        .flat_map(|(_, entries)| entries.iter())
        .find(|entry| entry.kind == name)
        .unwrap_or(&UNLISTED)
}

pub(super) static GROUPS: [(&str, &[Entry]); 6] = [
    ("Access", ACCESS),
    ("People and login", PEOPLE),
    ("Upstreams and tools", UPSTREAMS),
    ("Costs", COSTS),
    ("Alerts and reports", ALERTS),
    ("Tenant", TENANT),
];

const ACCESS: &[Entry] = &[
    kind("role", "role", "A named set of permissions, with the conditions under which they count.")
        .columns("description permissions inherits_from")
        .main("id name description permissions inherits_from")
        .page("roles"),
    kind("grant", "grant", "Gives a role to a person or service account, permanently or for a time.")
        .columns("projects starts_at expires_at created_at created_by")
        .main("principal role starts_at expires_at projects"),
    kind("deny", "deny rule", "Forbids tools, whatever the caller's roles allow.")
        .columns("tools subject observe expires_at")
        .main("id tools description subject observe")
        .presets("subject=everyone"),
    kind(
        "restriction",
        "restriction",
        "Reserves tools for certain roles, limits their rate, or requires approval.",
    )
    .columns("tools allowed_roles require_approval rate_limit")
    .main("id tools description allowed_roles everyone require_approval rate_limit observe"),
    kind("mask", "mask", "Removes or masks parts of tool results for some callers.")
        .columns("tools roles except_roles description")
        .main("id tools description remove mask roles except_roles"),
    kind("tool_label", "tool label", "Which tools read untrusted content, read private data, or send outward.")
        .columns("labels tools except_tools exposure")
        .main("id labels tools except_tools exposure description")
        .on_delete("Keys that its tools have exposed stay exposed until that expires."),
    kind("exposure", "exposure", "The keys and logins that have read untrusted or private content.")
        .columns("id calls")
        .changes("Calls of labeled tools create it, and it expires by itself. Delete it to clear the key.")
        .on_delete("Flow rules treat the key as if it had read nothing. Its agent should have started a new conversation.")
        .not_replayed("Clearing a key affects only its future calls, so there is nothing to replay."),
    kind(
        "inspection_rule",
        "inspection rule",
        "Looks for patterns, secrets, personal data or invalid arguments in calls, and acts on what it finds.",
    )
    .columns("tools action places description")
    .main("id tools action description detectors patterns input_schema places")
    .presets("action=observe")
    .not_replayed("The audit trail does not hold the content of calls, so this change cannot be replayed. Use the action observe to see what it finds."),
    kind("checker", "checker", "An external service that inspection rules ask about the content of calls.")
        .columns("type url timeout fail_open")
        .main("id type url description secret timeout fail_open")
        .presets("type=presidio")
        .not_replayed("The audit trail does not hold the content of calls, so this change cannot be replayed."),
    kind("data_declaration", "data declaration", "Which tools carry health data or customers' personal data, and whose.")
        .columns("data_class tools purposes require_purpose")
        .main("id data_class tools subject_arguments subject_results purposes require_purpose description")
        .presets("data_class=phi_data")
        .not_replayed("Earlier calls stated no purpose that was recorded, so this change cannot be replayed.")
        .on_delete("Later calls of its tools need no agreement, and do not appear in access reports."),
    kind("agreement", "agreement", "A business associate agreement, which allows services to receive health data.")
        .columns("party reference upstreams sinks expires_at")
        .main("id party reference upstreams sinks checkers starts_at expires_at description")
        .not_replayed("Agreements are checked when a call is admitted, so this change cannot be replayed.")
        .on_delete("Calls that would send health data to its upstreams and checkers are refused, unless another agreement covers them."),
    kind("recording_rule", "recording rule", "Records the arguments and results of some tools' calls.")
        .columns("tools only retention description")
        .main("id tools description only retention")
        .not_replayed(NOT_ACCESS)
        .on_delete("Existing recordings are kept until they expire."),
    kind("access_offer", "access offer", "Roles and tools that people may request, and who approves.")
        .columns("roles tools for_max break_glass")
        .main("id for_max description roles tools askers approvers break_glass")
        .not_replayed(NOT_ACCESS),
    kind("access_review", "access review", "Has reviewers keep or revoke grants, in recurring campaigns.")
        .columns("frequency roles reviewers revoke_unreviewed")
        .main("id title frequency reviewers team_reviewers roles duration_days revoke_unreviewed")
        .presets("frequency=quarterly")
        .page("compliance/reviews")
        .not_replayed(NOT_ACCESS)
        .on_delete("Its closed campaigns and their reports are kept."),
    kind("review_campaign", "review campaign", "The open and closed campaigns of access reviews.")
        .columns("review opened_at grants outcomes")
        .changes("An access review opens them. They expire with the retention of compliance events.")
        .page("compliance/reviews"),
    kind("project", "project", "Assigns a project to development, staging or production.")
        .columns("environment description"),
    kind("approval", "approval", "Requests for a call or for access, pending or decided.")
        .columns("principal wanted status asked_at")
        .changes("People request approvals and approvers decide them. They expire by themselves.")
        .page("approvals"),
];

const PEOPLE: &[Entry] = &[
    kind("principal", "principal", "The people and service accounts that can call the gateway.")
        .columns("kind email enabled projects")
        .main("id kind display_name email enabled projects").on_delete("Its grants and keys are deleted with it. To keep them, disable it instead.")
        .page("people"),
    kind("api_key", "API key", "The keys and login sessions with which principals authenticate.")
        .columns("principal created_at expires_at revoked_at")
        .changes("A key is created for a person or service account, and can then be rotated or revoked.")
        .page("keys"),
    kind("provider", "identity provider", "Where people log in: OpenID Connect, SAML, LDAP or passwords.")
        .columns("type issuer enabled")
        .main("id title type preset issuer client_id client_secret authorize_url token_url userinfo_url metadata_url \
             metadata server bind_dn bind_password search_base search_filter audience address enabled roles")
        .presets("type=oidc").on_delete("Its SCIM users and groups, and the grants that follow from them, are deleted with it."),
    kind("login_policy", "login policy", "How long logins last, and who needs a second factor.")
        .columns("session idle mfa_roles mfa_methods")
        .main("session idle administrator_idle colour mfa_roles mfa_methods"),
    kind("link", "account link", "Maps an account at an identity provider to a person.")
        .columns("provider")
        .not_replayed(NOT_ACCESS),
    kind("credential", "credential", "Which passwords and second factors people have set up.")
        .columns("methods invited_at")
        .changes("People change their own credentials. Administrators can invite, unlock or reset a person.")
        .page("people"),
    kind("scim_user", "SCIM user", "People whom an identity provider provisions.")
        .columns("provider active deleted")
        .changes("The identity provider changes these records through SCIM."),
    kind("scim_group", "SCIM group", "Groups that an identity provider provisions.")
        .columns("provider external_id updated_at")
        .changes("The identity provider changes these records through SCIM.")
        .page("groups"),
];

const UPSTREAMS: &[Entry] = &[
    kind("upstream", "upstream", "The MCP servers and HTTP APIs behind the gateway.")
        .columns("description transport enabled")
        .main("id description transport headers enabled")
        .presets("transport=http")
        .on_delete("Its tool pins and the accounts that people have connected to it are deleted with it.")
        .page("upstreams"),
    kind("virtual_server", "virtual server", "A selection of tools, served at its own URL.")
        .columns("upstream items description")
        .main("id title description upstream items")
        .not_replayed(NO_SERVER),
    kind(
        "catalogue",
        "catalog",
        "How tools are listed to clients, and whether their definitions are pinned.",
    )
    .columns("address published tools_max pin_tools")
    .main("address namespace tools_max most_used pin_tools published"),
    kind(
        "tool_pin",
        "tool pin",
        "The approved definition of each tool and prompt, a server's instructions, and any change that awaits approval.",
    )
    .columns("upstream marks")
    .changes("Nodes pin a tool when they first see it. Approve a changed definition on its upstream's page.")
    .page("upstreams"),
    kind("upstream_login", "upstream login", "The accounts that people have connected to upstreams.")
        .columns("upstream")
        .changes("People connect their own accounts. Deleting a record disconnects one.")
        .not_replayed(NOT_ACCESS),
];

const COSTS: &[Entry] = &[
    kind("budget", "budget", "Limits cost, tokens or calls in each period.")
        .columns("amount measure period scope per soft")
        .main("id description measure amount period per soft scope")
        .presets("measure=cost period=month")
        .page("budgets")
        .not_replayed(COSTS_ONLY),
    kind("price", "price", "What the calls of a model or a tool cost.")
        .columns("subject lines currency valid_from")
        .presets("subject=tools")
        .not_replayed(COSTS_ONLY),
    kind("metering", "metering", "Which usage of a tool is counted, and where its responses report it.")
        .columns("tools provider model")
        .main("id tools provider model usage bounds")
        .not_replayed(COSTS_ONLY),
    kind("discount", "discount", "Reduces token costs by volume, caching or commitment.")
        .columns("kind valid_from")
        .presets("kind=commitment")
        .not_replayed(COSTS_ONLY),
    kind(
        "exchange_rate",
        "exchange rate",
        "Converts other currencies to USD. Rates belong to the tenant system.",
    )
    .columns("usd_per_unit valid_from")
    .not_replayed(COSTS_ONLY),
    kind("attribution", "attribution", "The cost center and team of a principal, project or key.")
        .columns("cost_center team")
        .main("id cost_center team")
        .not_replayed(COSTS_ONLY),
    kind("statement_policy", "statement policy", "The currency, markup and layout of chargeback statements.")
        .columns("zone currency markup_percent")
        .main("title zone currency markup_percent issuer note")
        .not_replayed(NOT_ACCESS),
    kind("closed_month", "closed month", "The months whose statements have been issued.")
        .columns("total currency statements closed_at")
        .changes("Closing a month creates its record, which never changes.")
        .page("statements"),
];

const ALERTS: &[Entry] = &[
    kind("sink", "sink", "Where audit events, alerts and reports are sent.")
        .columns("type url enabled")
        .main("id type url user secret to project index table region endpoint node_identity enabled")
        .page("sinks")
        .not_replayed(NOT_ACCESS),
    kind("alert", "alert", "Notifies sinks of events, budget levels, cost spikes or signs of intrusion.")
        .columns("watch sinks severity enabled")
        .main("id watch threshold window severity enabled revoke_key sinks filter")
        .page("alerts")
        .not_replayed(NOT_ACCESS),
    kind("matter", "firing alert", "The alert instances that have not resolved yet.")
        .columns("alert count opened_at last_at")
        .changes("An alert creates an instance when it fires, and removes it when it resolves."),
    kind(
        "incident",
        "incident",
        "A security incident, with its legal holds, tickets and notification deadline.",
    )
    .columns("title aware_at notified_at closed_at")
    .main("id title aware_at api_key principal upstream since until notified_at legal_holds sinks")
    .page("compliance/incidents")
    .not_replayed(NOT_ACCESS),
    kind("decoy", "decoy", "A tool or key that no legitimate caller uses. An alert reports each use.")
        .columns("tool description")
        .main("id tool description arguments")
        .not_replayed(
            "Nobody can have called a tool that does not exist yet, so there is nothing to replay.",
        ),
    kind("baseline", "baseline", "What alerts have learned about keys and principals.")
        .columns("alert subject first_at last_at")
        .changes("An alert on new networks or result volume keeps one for each key or principal."),
    kind("webhook", "budget webhook", "Posts budget levels and overruns to a URL.")
        .columns("url events disabled")
        .on_delete("Events that were not delivered yet are not sent.")
        .not_replayed(NOT_ACCESS),
    kind("sender", "sender", "The mail server or SMS service through which messages reach people.")
        .columns("url user from")
        .main("id url user password from")
        .presets("id=mail")
        .not_replayed(NOT_ACCESS),
    kind("schedule", "report schedule", "Delivers a report after each day, week, month, quarter or year.")
        .columns("report frequency sinks enabled")
        .main("id title report format frequency day at zone sinks enabled")
        .presets("report=cost_report frequency=monthly")
        .not_replayed(NOT_ACCESS),
    kind("schedule_state", "schedule state", "How far each schedule has delivered, and its last error.")
        .columns("requested_at")
        .changes("The runs of a schedule update its state."),
    kind(
        "evidence_document",
        "evidence document",
        "The reference and hash of evidence from outside the gateway.",
    )
    .columns("title controls expires_at")
    .main("id title controls reference sha256 issuer expires_at")
    .page("compliance")
    .not_replayed(NOT_ACCESS),
    kind("check_result", "check result", "The last recorded result of each control check.")
        .columns("status since finding")
        .changes("The checks of a tenant with a framework run every minute, and record what has changed.")
        .page("compliance"),
    kind("dashboard", "dashboard", "A page of charts and tables, each from a SQL query.")
        .columns("params")
        .page("dashboards")
        .not_replayed(NOT_ACCESS),
];

const TENANT: &[Entry] = &[
    kind("tenant", "tenant", "The name, quotas, branding and network rules of a tenant.")
        .columns("tier status data_region")
        .main("id name tier cost_center"),
    kind(
        "network_rule",
        "network rule",
        "Blocks or throttles clients by address or country. Rules belong to the tenant system.",
    )
    .columns("block countries limits refuse_above observe")
    .main("id description block networks countries exempt limits unauthenticated_only observe")
    .not_replayed(
        "Network rules act before a call is decided, so there is nothing to replay. Set observe to try one.",
    ),
    kind("processing_activity", "processing activity", "A purpose in the record of processing, and its upstreams.")
        .columns("purpose legal_basis upstreams gateway")
        .main("id purpose legal_basis controller contact upstreams gateway data_subjects data_categories recipients transfers retention")
        .page("compliance/privacy/processing")
        .not_replayed(NOT_ACCESS),
    kind("framework", "framework", "The controls of a compliance standard, and the reports that support them.")
        .columns("standard auditor schedules queries")
        .main("id standard auditor reporting_frequency schedules queries")
        .page("compliance/reports")
        .not_replayed(NOT_ACCESS),
    kind(
        "retention_policy",
        "retention policy",
        "How many days audit events are kept in all tenants. The policy belongs to the tenant system.",
    )
    .columns("default_days authentication_days data_access_days configuration_days")
    .on_delete("The retention stays as it is.")
    .not_replayed(NOT_ACCESS),
    kind("note", "note", "Free text for administrators, such as whom to contact.")
        .columns("description link")
        .not_replayed(NOT_ACCESS),
];
