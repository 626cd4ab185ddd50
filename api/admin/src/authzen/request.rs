//! AuthZEN's subjects, actions, resources and contexts, and what they mean here. Unknown members are ignored, as the
//! standard demands. A known one of another type, or there twice, is an error.

use std::net::IpAddr;

use only1mcp_domain::agent::AgentId;
use only1mcp_domain::decide::{Action, Arguments, Hints};
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{Permission, PrincipalKind};
use serde::Deserialize;
use serde_json::value::RawValue;

use crate::call::AdminCall;
use crate::error::AdminError;
use crate::external::ExternalContext;
use crate::wire;

const ITEM_BYTES_MAX: usize = limits::SLUG_BYTES_MAX + 2 + limits::RESOURCE_URI_BYTES_MAX;
pub(super) const EXECUTE: &str = "execute";
pub(super) const VIEW: &str = "view";

/// The four parts of a question as they were sent.
#[derive(Deserialize)]
pub(super) struct RawEvaluation<'a> {
    #[serde(borrow)]
    subject: Option<&'a RawValue>,
    #[serde(borrow)]
    action: Option<&'a RawValue>,
    #[serde(borrow)]
    resource: Option<&'a RawValue>,
    #[serde(borrow)]
    context: Option<&'a RawValue>,
}

/// The same, each checked by itself.
#[derive(Default)]
pub(super) struct ParsedEvaluation<'a> {
    pub(super) subject: Option<Subject>,
    pub(super) action: Option<RequestedAction<'a>>,
    pub(super) resource: Option<Resource>,
    pub(super) context: Option<EvaluationContext>,
}

impl<'a> ParsedEvaluation<'a> {
    pub(super) fn read(text: &'a str) -> Result<Self, AdminError> {
        let sent: RawEvaluation<'_> = object("body", text)?;
        Ok(Self {
            subject: sent.subject.map(|raw| object("subject", raw.get())).transpose()?,
            action: sent.action.map(|raw| RequestedAction::read(raw.get())).transpose()?,
            resource: sent.resource.map(|raw| Resource::read(raw.get())).transpose()?,
            context: sent.context.map(|raw| EvaluationContext::read(raw.get())).transpose()?,
        })
    }
}

/// Parses a JSON object. serde alone would also take an array for a structure.
pub(super) fn object<'a, T: Deserialize<'a>>(field: &str, text: &'a str) -> Result<T, AdminError> {
    if !text.trim_start().starts_with('{') {
        return Err(AdminError::invalid(field, "is not a JSON object"));
    }
    let cut = |error: serde_json::Error| {
        error.to_string().chars().take(limits::EVENT_TEXT_BYTES_MAX).collect::<String>()
    };
    serde_json::from_str(text).map_err(|error| AdminError::invalid(field, cut(error)))
}

pub(super) fn needed<'a, T>(field: &str, part: Option<&'a T>) -> Result<&'a T, AdminError> {
    part.ok_or_else(|| AdminError::invalid(field, "is missing"))
}

#[derive(Deserialize, Debug)]
pub(super) struct Subject {
    #[serde(rename = "type")]
    pub(super) kind: SubjectKind,
    id: Option<String>,
}

#[derive(Deserialize, serde::Serialize, Clone, Copy, Debug)]
#[serde(rename_all = "lowercase")]
pub(super) enum SubjectKind {
    Principal,
    Person,
    /// The usual name for a principal in other systems.
    User,
    Service,
}

impl SubjectKind {
    pub(super) fn includes(self, kind: PrincipalKind) -> bool {
        match self {
            Self::Principal => true,
            Self::Person | Self::User => kind == PrincipalKind::Person,
            Self::Service => kind == PrincipalKind::Service,
        }
    }
}

impl Subject {
    pub(super) fn id(&self) -> Result<PrincipalId, AdminError> {
        wire::id("subject.id", needed("subject.id", self.id.as_ref())?)
    }
}

pub(super) struct RequestedAction<'a> {
    pub(super) name: String,
    /// Parsed once at most, however many questions share them.
    pub(super) arguments: Option<Arguments<'a>>,
    pub(super) arguments_text: Option<&'a str>,
}

impl<'a> RequestedAction<'a> {
    fn read(text: &'a str) -> Result<Self, AdminError> {
        #[derive(Deserialize)]
        struct RawEvaluation<'a> {
            name: String,
            #[serde(borrow)]
            properties: Option<Properties<'a>>,
        }
        #[derive(Deserialize)]
        struct Properties<'a> {
            #[serde(borrow)]
            arguments: Option<&'a RawValue>,
        }
        let RawEvaluation { name, properties } = object("action", text)?;
        let arguments_text = properties.and_then(|properties| properties.arguments).map(RawValue::get);
        if arguments_text.is_some_and(|text| !text.starts_with('{')) {
            return Err(AdminError::invalid("action.properties.arguments", "is not a JSON object"));
        }
        Ok(Self { name, arguments: arguments_text.map(Arguments::new), arguments_text })
    }
}

#[derive(Deserialize, Clone, Copy, PartialEq, Eq, Debug)]
#[serde(rename_all = "lowercase")]
pub(super) enum ResourceKind {
    Tool,
    Prompt,
    Resource,
    Tenant,
}

#[derive(Debug)]
pub(super) struct Resource {
    pub(super) kind: ResourceKind,
    id: Option<String>,
    pub(super) hints: Option<Hints>,
}

impl Resource {
    fn read(text: &str) -> Result<Self, AdminError> {
        #[derive(Deserialize)]
        struct RawEvaluation<'a> {
            #[serde(rename = "type")]
            kind: ResourceKind,
            id: Option<String>,
            #[serde(borrow)]
            properties: Option<&'a RawValue>,
        }
        #[derive(Deserialize)]
        struct Properties {
            annotations: Option<serde::de::IgnoredAny>,
        }
        let RawEvaluation { kind, id, properties } = object("resource", text)?;
        if id.as_ref().is_some_and(|id| id.len() > ITEM_BYTES_MAX) {
            return Err(AdminError::invalid("resource.id", format!("is longer than {ITEM_BYTES_MAX} bytes")));
        }
        let properties = properties.map_or("{}", RawValue::get);
        let Properties { annotations } = object("resource.properties", properties)?;
        // A tool's definition has its annotations under the same name.
        Ok(Self { kind, id, hints: annotations.map(|_| Hints::of_definition(properties)) })
    }

    pub(super) fn id(&self) -> Result<&str, AdminError> {
        needed("resource.id", self.id.as_ref()).map(String::as_str)
    }
}

impl ResourceKind {
    /// Returns the evaluator's action for the action `name` on the resource `id`.
    pub(super) fn action<'a>(self, name: &str, id: &'a str) -> Result<Action<'a>, AdminError> {
        static PERMISSIONS: [Permission; Permission::PLAIN.len()] = Permission::PLAIN;
        let found = match (self, name) {
            (Self::Tenant, _) => PERMISSIONS.iter().find(|one| one.name() == name).map(Action::Administer),
            (_, VIEW) => Some(Action::View(id)),
            (_, EXECUTE)
            | (Self::Tool, "tools/call")
            | (Self::Prompt, "prompts/get")
            | (Self::Resource, "resources/read") => Some(Action::Execute(id)),
            _ => None,
        };
        found.ok_or_else(|| {
            AdminError::invalid("action.name", format!("is not one of {}", self.actions().join(", ")))
        })
    }

    pub(super) fn actions(self) -> Vec<&'static str> {
        match self {
            Self::Tenant => Permission::PLAIN.iter().map(Permission::name).collect(),
            Self::Tool | Self::Prompt | Self::Resource => vec![EXECUTE, VIEW],
        }
    }
}

/// AuthZEN's context.
#[derive(Debug)]
pub(super) struct EvaluationContext {
    tenant: Option<TenantId>,
    pub(super) circumstances: ExternalContext,
}

impl Default for EvaluationContext {
    fn default() -> Self {
        Self { tenant: None, circumstances: ExternalContext { is_agent_unknown: true, ..Default::default() } }
    }
}

impl EvaluationContext {
    fn read(text: &str) -> Result<Self, AdminError> {
        #[derive(Deserialize)]
        struct RawEvaluation {
            tenant: Option<String>,
            ip: Option<IpAddr>,
            mfa: Option<bool>,
            project: Option<String>,
            server: Option<String>,
            through_gateway: Option<bool>,
            agent: Option<serde_json::Value>,
        }
        let sent: RawEvaluation = object("context", text)?;
        let agent = sent.agent.as_ref().and_then(|agent| agent.as_str());
        let circumstances = ExternalContext {
            agent: agent.filter(|name| !name.is_empty()).map(AgentId::named),
            is_agent_unknown: agent.is_none() && sent.through_gateway != Some(true),
            ip: sent.ip.map(|ip| ip.to_canonical()),
            mfa: sent.mfa.unwrap_or(false),
            project: sent.project.map(|id| wire::id("context.project", &id)).transpose()?,
            server: sent.server.map(|id| wire::id("context.server", &id)).transpose()?,
            through_gateway: sent.through_gateway.unwrap_or(false),
        };
        Ok(Self { tenant: sent.tenant.map(|id| wire::id("context.tenant", &id)).transpose()?, circumstances })
    }

    /// The subject's tenant.
    pub(super) fn tenant<'a>(&'a self, call: &'a AdminCall) -> &'a TenantId {
        self.tenant.as_ref().unwrap_or(&call.identity.tenant)
    }
}
