//! Computes the columns of the tables from stored fields. The results equal those of the tables' getters.

use std::collections::BTreeMap;

use super::field::Field;
use crate::calls::user_id;
use crate::{AUDIT_LOG, CALLS, FINDINGS, Malformed, NULL, Table, Value, Vector, VectorBuilder};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum TrailTable {
    Calls,
    Events,
    Findings,
}

/// A stored field of one of the two events that make up a row.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Input {
    /// Of the call's admission. An event that is not a completion stands for itself.
    Admission(Field),
    /// Of the event itself; in `calls`, of the completion.
    Own(Field),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Output {
    Stored(Input),
    Tenant,
    User,
    ResourceType,
    SessionKey,
}

const ACTOR: Input = Input::Admission(Field::Actor);
const ACTOR_TENANT: Input = Input::Admission(Field::ActorTenant);
const AGENT_SESSION: Input = Input::Admission(Field::AgentSession);
const REQUEST_TYPE: Input = Input::Admission(Field::RequestType);
const DATA_CLASS: Input = Input::Own(Field::DataClass);

impl Input {
    pub(super) fn field(self) -> Field {
        let (Self::Admission(field) | Self::Own(field)) = self;
        field
    }

    pub(super) fn is_own(self) -> bool {
        matches!(self, Self::Own(_))
    }
}

impl TrailTable {
    pub(super) fn of(table: &Table) -> Option<Self> {
        let all =
            [(CALLS.name, Self::Calls), (AUDIT_LOG.name, Self::Events), (FINDINGS.name, Self::Findings)];
        all.into_iter().find(|(name, _)| *name == table.name).map(|(_, table)| table)
    }

    /// Returns `None` for a column that only the events have.
    pub(super) fn output(self, column: &str) -> Option<Output> {
        let own = |field| Some(Output::Stored(Input::Own(field)));
        let field = match column {
            "tenant_id" => return Some(Output::Tenant),
            "user_id" => return Some(Output::User),
            "resource_type" => return Some(Output::ResourceType),
            "agent_session" => return Some(Output::SessionKey),
            "completed_at" => return own(Field::Time),
            "outcome" => return own(Field::Outcome),
            "reason" => return own(Field::Reason),
            "duration_ms" => return own(Field::DurationMs),
            "result_bytes" => return own(Field::ResultBytes),
            "argument_tokens" => return own(Field::ArgumentTokens),
            "result_tokens" => return own(Field::ResultTokens),
            "id" | "audit_id" => Field::Index,
            "timestamp" => Field::Time,
            "event_type" | "action" => Field::Kind,
            "operation" => Field::Operation,
            "severity" => Field::Severity,
            "actor_id" => Field::Actor,
            "actor_tenant" => Field::ActorTenant,
            "impersonator_id" => Field::Impersonator,
            "via" => Field::Via,
            "request_type" => Field::RequestType,
            "resource_id" | "tool_name" => Field::Item,
            "call_id" => Field::Call,
            "session_id" => Field::Session,
            "agent_id" => Field::Agent,
            "run_id" => Field::Run,
            "run_chain" => Field::RunChain,
            "role" => Field::Role,
            "project_id" => Field::Project,
            "backend_server" => Field::Upstream,
            "rule_id" => Field::Rule,
            "rule_action" => Field::RuleAction,
            "place" => Field::Place,
            "kind" => Field::FindingKind,
            "pointer" => Field::Pointer,
            "matches" => Field::Matches,
            "cause" => Field::Cause,
            _ => return None,
        };
        if self == Self::Calls || field.is_inherited() {
            Some(Output::Stored(Input::Admission(field)))
        } else {
            own(field)
        }
    }
}

impl Output {
    pub(super) fn inputs(self) -> Vec<Input> {
        match self {
            Self::Stored(input) => vec![input],
            Self::Tenant => Vec::new(),
            Self::User => vec![ACTOR, ACTOR_TENANT],
            Self::ResourceType => vec![REQUEST_TYPE, DATA_CLASS],
            Self::SessionKey => vec![ACTOR, ACTOR_TENANT, AGENT_SESSION],
        }
    }

    /// Returns the input that must be `text` if this column is.
    pub(super) fn tested_input(self, text: &str) -> Option<Input> {
        match self {
            Self::Stored(input) => Some(input).filter(|input| !input.field().is_of_findings()),
            Self::User => Some(ACTOR).filter(|_| !text.contains('/')),
            Self::Tenant | Self::ResourceType | Self::SessionKey => None,
        }
    }

    pub(super) fn compute(
        self,
        tenant: &str,
        rows: usize,
        inputs: &BTreeMap<Input, Vector>,
    ) -> Result<Vector, Malformed> {
        let get = |input: Input| inputs.get(&input).ok_or(Malformed);
        match self {
            Self::Stored(input) => get(input).cloned(),
            Self::Tenant => Ok(Vector::constant_text(tenant)),
            Self::User if !get(ACTOR_TENANT)?.matches(rows, |home| home == tenant)?.contains(&false) => {
                get(ACTOR).cloned()
            }
            Self::User => {
                combine(rows, get(ACTOR_TENANT)?, get(ACTOR)?, |home, id| user_id(tenant, home, id).into())
            }
            Self::ResourceType if get(DATA_CLASS)?.dictionary.is_empty() => get(REQUEST_TYPE).cloned(),
            Self::ResourceType => combine(rows, get(DATA_CLASS)?, get(REQUEST_TYPE)?, |class, kind| {
                Value::from(if class.is_empty() { kind } else { class })
            }),
            Self::SessionKey if get(AGENT_SESSION)?.dictionary.is_empty() => Ok(Vector::constant(NULL)),
            Self::SessionKey => {
                let users = Self::User.compute(tenant, rows, inputs)?;
                combine(rows, &users, get(AGENT_SESSION)?, |user, id| {
                    (!id.is_empty()).then(|| format!("{user}/{id}")).into()
                })
            }
        }
    }
}

/// Computes a text from two others, once for each distinct pair. NULL is empty.
fn combine<'v>(
    rows: usize,
    left: &'v Vector,
    right: &'v Vector,
    compute: impl Fn(&'v str, &'v str) -> Value<'v>,
) -> Result<Vector, Malformed> {
    let positions = |vector: &Vector| vector.map(rows, |number| usize::try_from(number?).ok());
    let text = |texts: &[&'v str], at: Option<usize>| {
        at.map_or(Ok(""), |at| texts.get(at).copied().ok_or(Malformed))
    };
    let (left_texts, right_texts) = (left.dictionary.texts()?, right.dictionary.texts()?);
    let (mut known, mut result) = (BTreeMap::new(), VectorBuilder::default());
    for pair in positions(left)?.into_iter().zip(positions(right)?) {
        if let Some(number) = known.get(&pair) {
            result.numbers.push(*number);
        } else {
            result.push(compute(text(&left_texts, pair.0)?, text(&right_texts, pair.1)?));
            known.insert(pair, result.numbers.last().copied().unwrap_or(NULL));
        }
    }
    Ok(result.finish())
}
