//! The options that make a question, in three groups, because who-can names no principal and what-can no action.

use anyhow::{Context as _, bail};
use clap::Args;
use only1mcp_proto::admin as pb;
use pb::question::Action;
use serde_json::{Map, Value};

use crate::flow::SOURCES;
use crate::parse::{future_time, past_time};

#[derive(Args, Debug)]
pub(super) struct PrincipalArgs {
    /// The principal that makes the request; you by default.
    #[arg(long, default_value = "")]
    principal: String,
    /// Id of the principal's key that is used; its scope applies as well.
    #[arg(long = "for-key", default_value = "")]
    for_key: String,
}

#[derive(Args, Debug)]
pub(super) struct ActionArgs {
    /// Ask about a call of this tool, by its name in the gateway, such as github__create_issue.
    #[arg(long, group = "action", value_name = "TOOL")]
    tool: Option<String>,
    /// Ask whether this tool appears in lists.
    #[arg(long, group = "action", value_name = "TOOL")]
    view: Option<String>,
    /// Ask about an administrative permission, such as UserCreate.
    #[arg(long, group = "action")]
    permission: Option<String>,
    /// The arguments of the call, such as '{"path": "/docs/a"}', or @FILE with them; not known by default.
    #[arg(long, value_name = "JSON")]
    arguments: Option<String>,
    /// The tool's annotations, such as '{"readOnlyHint": true}', or @FILE with them; by default those of its pin.
    #[arg(long, value_name = "JSON")]
    annotations: Option<String>,
}

#[derive(Args, Debug)]
pub(super) struct ContextArgs {
    /// The tenant that offers the tool; your own by default.
    #[arg(long, default_value = "")]
    tenant: String,
    /// The principal's tenant, if it is another one (for operators).
    #[arg(long, default_value = "")]
    principal_tenant: String,
    /// The project that the request names.
    #[arg(long, default_value = "")]
    project: String,
    /// The virtual server that the request comes through.
    #[arg(long, default_value = "")]
    server: String,
    /// The client's address.
    #[arg(long, default_value = "")]
    ip: String,
    /// Assume that the principal has given a second factor.
    #[arg(long)]
    mfa: bool,
    /// Assume that the caller has read content with these labels. --for-key adds what that key has read.
    #[arg(long, value_name = "LABELS", value_delimiter = ',', value_parser = SOURCES)]
    exposed_to: Vec<String>,
    /// The agent that acts for the principal, as audit events name it.
    #[arg(long, value_name = "NAME")]
    agent: Option<String>,
    /// When the request is made: a time, such as 2026-12-31T09:00Z, or a duration from now, such as 2h; now by default.
    /// The current rules still apply.
    #[arg(long, value_parser = future_time)]
    at: Option<u64>,
    /// Decide by the roles, grants and rules of a past moment: a time, such as 2026-03-15T12:00Z, or a duration before
    /// now, such as 30d.
    #[arg(long, value_parser = past_moment, value_name = "TIME")]
    as_of: Option<u64>,
}

/// Parses a past time. It is never 0, which on the wire is the present.
pub(super) fn past_moment(text: &str) -> Result<u64, String> {
    past_time(text).map(|ms| ms.max(1))
}

impl ContextArgs {
    pub(super) fn question(self) -> pb::Question {
        pb::Question {
            tenant: self.tenant,
            principal_tenant: self.principal_tenant,
            project: self.project,
            server: self.server,
            ip: self.ip,
            mfa: self.mfa,
            exposed_to: self.exposed_to,
            agent: self.agent.unwrap_or_default(),
            at_ms: self.at.unwrap_or_default(),
            as_of_ms: self.as_of.unwrap_or_default(),
            ..pb::Question::default()
        }
    }
}

impl PrincipalArgs {
    pub(super) fn add_to(self, question: pb::Question) -> pb::Question {
        pb::Question { principal: self.principal, key_id: self.for_key, ..question }
    }
}

impl ActionArgs {
    pub(super) fn add_to(self, mut question: pb::Question) -> anyhow::Result<pb::Question> {
        let (tool, view) = (self.tool.map(Action::Execute), self.view.map(Action::View));
        question.action = tool.or(view).or(self.permission.map(Action::Administer));
        if let Some(given) = self.arguments {
            // Arguments are sent verbatim, because duplicate fields affect the decision.
            question.arguments_json = object("--arguments", given)?.0;
        }
        if let Some(given) = self.annotations {
            question.annotations = Some(hints(&object("--annotations", given)?.1)?);
        }
        Ok(question)
    }
}

/// Returns a JSON object, given by itself or as `@FILE`, with its text.
fn object(option: &str, given: String) -> anyhow::Result<(String, Map<String, Value>)> {
    let text = match given.strip_prefix('@') {
        Some(file) => only1mcp_text::read(file.as_ref())?.to_string(),
        None => given,
    };
    let parsed = serde_json::from_str(&text);
    let fields =
        parsed.with_context(|| format!(r#"{option} takes a JSON object, as '{{"name": "value"}}'"#))?;
    Ok((text, fields))
}

/// Reads annotations as a tool's definition has them.
pub(super) fn hints(annotations: &Map<String, Value>) -> anyhow::Result<pb::ToolHints> {
    let mut hints = pb::ToolHints::default();
    for (name, value) in annotations {
        let hint = match name.as_str() {
            "readOnlyHint" => &mut hints.read_only,
            "destructiveHint" => &mut hints.destructive,
            "openWorldHint" => &mut hints.open_world,
            "idempotentHint" | "title" => continue,
            _ => bail!(
                "{name:?} is not a known annotation: rules can test readOnlyHint, destructiveHint and openWorldHint"
            ),
        };
        *hint =
            Some(value.as_bool().with_context(|| format!("the annotation {name} must be true or false"))?);
    }
    Ok(hints)
}
