//! Why content was not checked, and whether that stops a call.

use only1mcp_domain::model::{InspectionRule, NotChecked};

macro_rules! causes {
    ($($variant:ident = $name:literal, $advice:literal;)*) => {
        /// The cause of a `not_checked` finding.
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum Cause {
            $($variant,)*
        }

        impl Cause {
            pub const ALL: &[Self] = &[$(Self::$variant,)*];

            /// The name in findings and metrics, which is frozen.
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                }
            }

            /// What an administrator can do about it.
            pub fn advice(self) -> &'static str {
                match self {
                    $(Self::$variant => $advice,)*
                }
            }
        }
    };
}

causes! {
    TooLarge = "too_large", "have the tool or its caller send less, or less deeply nested, content";
    Unreadable = "unreadable", "have the tool or its caller send valid JSON";
    PartlyRead = "partly_read", "have the tool send fewer values, or fewer layers of encoding";
    InvalidRule = "invalid_rule", "correct the rule; `only1mcp ctl inspection try` shows its error";
    PatternBudget = "pattern_budget", "simplify the rule's patterns";
    Interrupted = "interrupted", "look for errors in the node's log";
    CheckerFailed = "checker_failed", "check that the rule's checker is reachable and answers in time";
    UnsupportedEntity = "unsupported_entity", "remove the entity from the checker, or add its recognizer to Presidio";
    TaskResult = "task_result", "call the tool without a task";
    SignedBlock = "signed_block", "exempt the value that the model wrote in its reasoning, or start a new conversation";
    ToolNotListed = "tool_not_listed", "check that the upstream lists the tool";
    SchemaPattern = "schema_pattern", "have the tool's schema use a supported pattern";
    SchemaKeyword = "schema_keyword", "have the tool's schema use standard keywords and types";
    SchemaReference = "schema_reference", "have the tool's schema refer only to its own parts";
    SchemaLimit = "schema_limit", "have the tool's schema simplified";
}

impl Cause {
    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|cause| cause.name() == name)
    }

    /// Whether it stops a call under `rule`. By default, content passes only if the rest of the check was done.
    pub fn refuses(self, rule: &InspectionRule) -> bool {
        refuses(rule, !matches!(self, Self::UnsupportedEntity | Self::PartlyRead))
    }
}

pub(crate) fn refuses(rule: &InspectionRule, by_default: bool) -> bool {
    rule.enforces() && rule.not_checked.map_or(by_default, |choice| choice == NotChecked::Refuse)
}
