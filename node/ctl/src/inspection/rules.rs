//! `ctl inspection create`, `set` and `list`.

use clap::Args;
use only1mcp_client::inspection::{checks_of, decode_rule, places_of};
use only1mcp_domain::model::InspectionRule;
use only1mcp_proto::model as m;
use serde_json::json;

use super::command::{ACTIONS, PLACES};
use crate::client::session::Session;
use crate::client::write::{ClearArgs, ConditionalArgs};

pub(super) const KIND: &str = "inspection_rule";

#[derive(Args, Debug)]
pub(crate) struct SetArgs {
    /// The id of the rule.
    id: String,
    /// What to do when the rule finds something.
    #[arg(long, value_parser = ACTIONS)]
    action: String,
    /// A regular expression to search in string values. May be repeated.
    #[arg(long, value_name = "REGEX", allow_hyphen_values = true)]
    pattern: Vec<String>,
    /// A built-in detector, such as payment_card, or one of the groups secrets, credentials and personal_data. May be repeated.
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    detector: Vec<String>,
    /// Check arguments against the tool's input schema.
    #[arg(long)]
    input_schema: bool,
    /// The id of an external checker.
    #[arg(long, value_name = "ID", default_value = "")]
    checker: String,
    /// The tools, prompts and resources to inspect, such as crm__*.
    #[arg(long, value_name = "PATTERN", default_value = "*")]
    tools: String,
    /// Inspect only MCP calls, or only model calls.
    #[arg(long, value_parser = ["mcp", "models"])]
    only: Option<String>,
    /// Where to look; everywhere by default. May be repeated.
    #[arg(long, value_delimiter = ',', value_parser = PLACES)]
    place: Vec<String>,
    /// Inspect only the calls of this role's members. May be repeated.
    #[arg(long)]
    role: Vec<String>,
    /// Do not inspect the calls of this role's members. May be repeated.
    #[arg(long, value_name = "ROLE")]
    except_role: Vec<String>,
    /// With require_approval: members of this role decide; by default, whoever may assign roles. May be repeated.
    #[arg(long, value_name = "ROLE")]
    approver_role: Vec<String>,
    /// What to do with content that the rule could not check; by default it depends on the cause.
    #[arg(long, value_parser = ["allow", "refuse"])]
    not_checked: Option<String>,
    /// Let placeholders of masked values through in the arguments of these tools.
    #[arg(long)]
    allow_placeholders: bool,
    /// Rules run from the lowest priority to the highest.
    #[arg(long, default_value_t = 0)]
    priority: u32,
    /// A free-text description.
    #[arg(long, default_value = "")]
    description: String,
    #[arg(long, default_value = "")]
    tenant: String,
    #[command(flatten)]
    write: ConditionalArgs,
    #[command(flatten)]
    clear: ClearArgs,
}

pub(super) async fn set(session: &Session, args: SetArgs) -> anyhow::Result<()> {
    let id = args.id;
    let rule = m::InspectionRule {
        tenant: args.tenant,
        id: id.clone(),
        tools: args.tools,
        only: args.only,
        roles: args.role,
        except_roles: args.except_role,
        priority: args.priority,
        patterns: args.pattern,
        detectors: args.detector,
        input_schema: args.input_schema,
        checker: args.checker,
        places: args.place,
        action: args.action,
        approvers: Some(m::Approvers { roles: args.approver_role, ..Default::default() }),
        description: args.description,
        not_checked: args.not_checked,
        allow_placeholders: args.allow_placeholders,
        ..Default::default()
    };
    let options = args.clear.added_to(args.write.options());
    session.set_record((KIND, &id), m::plain_record::Kind::InspectionRule(rule), options).await
}

/// Returns the tenant's rules, in the order in which they run.
pub(super) async fn fetch(session: &Session, tenant: &str) -> anyhow::Result<Vec<InspectionRule>> {
    let records = crate::records::list(session, KIND, tenant).await?;
    let rules = records.into_iter().filter_map(|known| decode_rule(known.record?));
    let mut rules: Vec<InspectionRule> = rules.collect::<Result<_, _>>().map_err(anyhow::Error::msg)?;
    rules.sort_by_key(|rule| rule.priority);
    Ok(rules)
}

pub(super) async fn list(session: &Session, tenant: &str) -> anyhow::Result<()> {
    let row = |rule: &InspectionRule| {
        json!({
            "id": rule.id.as_str(),
            "action": rule.action.name(),
            "checks": checks_of(rule),
            "places": places_of(rule),
            "tools": rule.tools.as_str(),
            "roles": rule.roles.iter().map(|role| role.as_str()).collect::<Vec<_>>(),
            "except_roles": rule.except_roles.iter().map(|role| role.as_str()).collect::<Vec<_>>(),
            "only": rule.only.map(|calls| calls.name()),
            "priority": rule.priority,
            "not_checked": rule.not_checked.map(|choice| choice.name()),
            "allow_placeholders": rule.allow_placeholders,
            "description": rule.description,
        })
    };
    let columns = [
        ("ID", "id"),
        ("ACTION", "action"),
        ("LOOKS FOR", "checks"),
        ("IN", "places"),
        ("TOOLS", "tools"),
        ("ROLES", "roles"),
        ("EXCEPT", "except_roles"),
    ];
    session.printer.list(&columns, fetch(session, tenant).await?.iter().map(row).collect())
}
