//! Inspection rules, which look at the content of calls. The evaluator selects them; the gateway applies them.

use crate::ids::{RecordId, RoleId, RuleId, TenantId};
use crate::limits;
use crate::model::{Approvers, Glob, KindGroup, KindInfo, ReplayImpact, named};
use crate::records::references::{Reference, to_approvers, to_roles};
use crate::records::{CountBound, Record, sum, texts};

named! {
    /// The part of a call that is inspected.
    Place {
        Arguments = "arguments",
        Results = "results",
        /// JSON-RPC errors, and tool results with `isError`.
        Errors = "errors",
        /// What an upstream sends before its answer: progress, log messages and requests to the client.
        Progress = "progress",
    }
}

named! {
    /// What a rule does when it finds something, from the mildest to the strictest.
    InspectionAction {
        Observe = "observe",
        Mask = "mask",
        RequireApproval = "require_approval",
        Refuse = "refuse",
    }
}

named! {
    /// What a rule does with content that it could not check.
    NotChecked {
        Allow = "allow",
        Refuse = "refuse",
    }
}

named! {
    /// The calls that a rule can be limited to.
    InspectedCalls {
        /// Tools, prompts and resources.
        Mcp = "mcp",
        Models = "models",
    }
}

/// A tenant's own detector.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct CustomDetector {
    /// The kind of its findings.
    pub name: String,
    pub regex: String,
    /// If there are any, only texts that contain one of them are searched.
    pub keywords: Vec<String>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct InspectionRule {
    pub tenant: TenantId,
    pub id: RecordId,
    pub tools: Glob,
    /// The roles whose calls are inspected, regardless of grant conditions. Empty: everybody.
    pub roles: Vec<RoleId>,
    /// Members of these roles are exempt where their conditions hold.
    pub except_roles: Vec<RoleId>,
    /// Rules run from the lowest priority to the highest, then by id.
    pub priority: u32,
    /// Regular expressions that are searched in string values.
    pub patterns: Vec<String>,
    /// Names of built-in detectors, or of groups of them.
    pub detectors: Vec<String>,
    pub custom_detectors: Vec<CustomDetector>,
    /// Arguments must fit the tool's `inputSchema`.
    pub input_schema: bool,
    /// The id of an external checker; empty if there is none.
    pub checker: String,
    /// Empty: all places where the action is possible.
    pub places: Vec<Place>,
    pub action: InspectionAction,
    pub approvers: Approvers,
    /// How long an approval lasts from the first call; 0: `limits::APPROVAL_MS`. Units: milliseconds.
    pub approval_ms: u64,
    pub description: String,
    /// `None`: it depends on the cause.
    pub not_checked: Option<NotChecked>,
    /// The arguments of its tools may contain placeholders of masked values.
    pub allow_placeholders: bool,
    /// `None`: MCP calls and model calls.
    pub only: Option<InspectedCalls>,
}

impl InspectionRule {
    /// Distinguishes inspection rules from restrictions in approvals and refusals.
    pub const RULE_PREFIX: &str = "inspection:";
    /// The id of the rule that a new tenant starts with.
    pub const INPUT_SCHEMA_ID: &str = "input-schema";

    /// Creates a rule that observes, and looks for nothing yet.
    pub fn new(tenant: TenantId, id: RecordId, tools: Glob) -> Self {
        Self {
            tenant,
            id,
            tools,
            roles: Vec::new(),
            except_roles: Vec::new(),
            priority: 0,
            patterns: Vec::new(),
            detectors: Vec::new(),
            custom_detectors: Vec::new(),
            input_schema: false,
            checker: String::new(),
            places: Vec::new(),
            action: InspectionAction::Observe,
            approvers: Approvers::default(),
            approval_ms: 0,
            description: String::new(),
            not_checked: None,
            allow_placeholders: false,
            only: None,
        }
    }

    /// Whether it looks for anything in values, as opposed to checking only the input schema.
    pub fn scans_values(&self) -> bool {
        !(self.patterns.is_empty()
            && self.detectors.is_empty()
            && self.custom_detectors.is_empty()
            && self.checker.is_empty())
    }

    pub fn covers(&self, calls: InspectedCalls) -> bool {
        self.only.is_none_or(|only| only == calls)
    }

    pub fn inspects(&self, place: Place) -> bool {
        let is_possible = place == Place::Arguments
            || (self.scans_values() && self.action != InspectionAction::RequireApproval);
        is_possible && (self.places.is_empty() || self.places.contains(&place))
    }

    /// Whether it can change or stop a call.
    pub fn enforces(&self) -> bool {
        self.action != InspectionAction::Observe
    }

    /// Whether it can change or withhold anything that the upstream sends for a call.
    pub fn guards_answers(&self) -> bool {
        self.enforces() && Place::ALL.iter().any(|place| *place != Place::Arguments && self.inspects(*place))
    }

    /// Returns the name of the rule `id` in approvals and refusals. `apply` refuses ids that are too long for it.
    pub fn rule_id(id: &RecordId) -> RuleId {
        RuleId::new(format!("{}{id}", Self::RULE_PREFIX)).unwrap_or_else(|_| id.into())
    }
}

impl Record for InspectionRule {
    const INFO: KindInfo = KindInfo::new("inspection_rule", "inspection rule")
        .summary(
            "Looks for patterns, secrets, personal data or invalid arguments in calls, and acts on what it \
             finds.",
        )
        .listed(KindGroup::Access, 80)
        .columns("tools action places description")
        .main("id tools action description detectors patterns input_schema places")
        .presets("action=observe")
        .on_delete("Its exemptions are deleted with it.")
        .impact(ReplayImpact::None)
        .not_replayed(
            "The audit trail does not hold the content of calls, so this change cannot be replayed. Use \
             the action observe to see what it finds.",
        );
    const BOUND: CountBound = (|_| limits::INSPECTION_RULES_PER_TENANT_MAX, "inspection rules in one tenant");

    fn size_bytes(&self) -> usize {
        let custom = |one: &CustomDetector| sum([texts([&one.name, &one.regex]), texts(&one.keywords)]);
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), self.tools.as_str(), self.action.name()]),
            texts([&self.checker, &self.description]),
            texts(self.roles.iter().chain(&self.except_roles)),
            texts(self.patterns.iter().chain(&self.detectors)),
            texts(self.places.iter().map(|place| place.name())),
            sum(self.custom_detectors.iter().map(custom)),
            texts(self.not_checked.map(NotChecked::name)),
            texts(self.only.map(InspectedCalls::name)),
            self.approvers.size_bytes(),
        ])
    }

    fn references(&self) -> Vec<Reference> {
        [to_roles(&self.tenant, &self.except_roles), to_approvers(&self.tenant, &self.approvers)].concat()
    }
}
