//! The gateway's input for a data protection impact assessment. Source: GDPR, article 35(7).

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::decide::ItemClass;
use only1mcp_domain::ids::RoleId;
use only1mcp_domain::limits::PAGE_ROWS_MAX;
use only1mcp_domain::lookup::{self, of_tenant};
use only1mcp_domain::model::{DataClass, Permission, PrincipalKind};
use only1mcp_domain::query::holdings::Holdings;
use only1mcp_proto::admin as pb;
use pb::privacy_report::Section;

use super::inventory::{Inventory, class_text};
use super::processing;
use super::render::{joined, section};

/// The days whose calls show the scale of the processing.
pub const IMPACT_DAYS: u32 = 30;

const NOTICE: &str = "This is input for a data protection impact assessment (GDPR, article 35), not the assessment. \
    It describes the processing, its scale and its safeguards as the gateway sees them.";
const LEFT_TO_PEOPLE: [&str; 3] = [
    "Assess whether the processing is necessary and proportionate (article 35(7)(b)).",
    "Assess the risks to the people concerned, including those at model providers (article 35(7)(c)).",
    "Add organizational measures, and the advice of the data protection officer (article 35(2) and 35(7)(d)).",
];

/// A tool with declared data that was called in the period.
struct DeclaredTool<'a> {
    name: &'a str,
    class: DataClass,
    calls: u64,
    safeguards: Vec<&'static str>,
    is_recorded: bool,
}

/// `traffic` summarizes the last [`IMPACT_DAYS`] days, with as many tools as a page holds.
pub fn impact_input(inventory: &Inventory<'_>, traffic: &pb::SummarizeCallsResponse) -> pb::PrivacyReport {
    let tools: Vec<DeclaredTool<'_>> =
        traffic.tools.iter().filter_map(|tool| declared_tool(inventory, tool)).collect();
    let mut gaps = processing::gaps(inventory);
    if traffic.missing_hours > 0 {
        gaps.push(
            "The numbers of calls are too low, because the node is still counting: ask again later."
                .to_owned(),
        );
    }
    if traffic.lists_truncated || traffic.tools.len() >= PAGE_ROWS_MAX {
        gaps.push(
            "Only the most called tools are examined, so tools with declared data may be missing.".to_owned(),
        );
    }
    gaps.extend(LEFT_TO_PEOPLE.map(str::to_owned));
    let mut sections =
        vec![risks(inventory, &tools), scale(inventory, traffic, &tools), tools_section(inventory, &tools)];
    sections.extend(inventory.sections());
    inventory.report("Input for a data protection impact assessment", NOTICE, gaps, sections)
}

fn total(traffic: &pb::SummarizeCallsResponse) -> pb::CallCounts {
    traffic.period.as_ref().and_then(|period| period.counts).unwrap_or_default()
}

fn declared_tool<'t>(inventory: &Inventory<'_>, tool: &'t pb::NamedCallCounts) -> Option<DeclaredTool<'t>> {
    let (state, tenant, name) = (inventory.state, inventory.tenant, tool.name.as_str());
    let declarations = || state.data_declarations(tenant).filter(|one| one.covers(name));
    let class = declarations().map(|one| one.data_class).min()?;
    let restrictions =
        || of_tenant(&state.restrictions, tenant).filter(|rule| !rule.observe && rule.tools.matches(name));
    let mut inspections = of_tenant(&state.plain.inspection_rules, tenant);
    let safeguards = [
        ("stated purpose", declarations().any(|one| one.require_purpose)),
        ("mask", of_tenant(&state.plain.masks, tenant).any(|mask| mask.tools.matches(name))),
        ("inspection", inspections.any(|rule| rule.enforces() && rule.tools.matches(name))),
        ("reserved for roles", restrictions().any(|rule| !rule.everyone)),
        ("approval", restrictions().any(|rule| rule.require_approval)),
        ("rate limit", restrictions().any(|rule| rule.rate_limit.is_some())),
    ];
    let is_recorded = of_tenant(&state.plain.recording_rules, tenant).any(|rule| rule.covers(name));
    Some(DeclaredTool {
        name,
        class,
        calls: tool.counts.unwrap_or_default().calls,
        safeguards: safeguards.into_iter().filter(|(_, applies)| *applies).map(|(text, _)| text).collect(),
        is_recorded,
    })
}

fn scale(
    inventory: &Inventory<'_>,
    traffic: &pb::SummarizeCallsResponse,
    tools: &[DeclaredTool<'_>],
) -> Section {
    let principals = |kind: PrincipalKind| {
        inventory.state.principals_of(inventory.tenant).filter(|one| one.kind == kind).count() as u64
    };
    let calls = |class: DataClass| {
        tools.iter().filter(|tool| tool.class == class).map(|tool| tool.calls).sum::<u64>()
    };
    let rows = [
        ("People with an account", principals(PrincipalKind::Person)),
        ("Service accounts", principals(PrincipalKind::Service)),
        ("Active callers", traffic.active_principals),
        ("Calls", total(traffic).calls),
        ("Calls of tools with personal data", calls(DataClass::Personal)),
        ("Calls of tools with health data", calls(DataClass::Health)),
        ("Refused requests", total(traffic).refusals),
    ];
    let note = format!("Calls are those of the last {IMPACT_DAYS} days, classified by today's declarations.");
    let rows = rows.map(|(what, count)| [what.to_owned(), count.to_string()]);
    section(("scale", "Scale"), &note, ["What", "Number"], rows)
}

fn tools_section(inventory: &Inventory<'_>, tools: &[DeclaredTool<'_>]) -> Section {
    let (state, tenant) = (inventory.state, inventory.tenant);
    // Many principals have the same roles.
    let mut holders: BTreeMap<BTreeSet<RoleId>, usize> = BTreeMap::new();
    for principal in state.principals_of(tenant).filter(|one| one.enabled && !tools.is_empty()) {
        *holders.entry(Holdings::roles(state, tenant, &principal.id, inventory.now)).or_default() += 1;
    }
    let held: BTreeSet<&RoleId> = holders.keys().flatten().collect();
    let rows = tools.iter().map(|tool| {
        let class = ItemClass::of(state, tenant, tool.name);
        let allows =
            |permission: &Permission| class.is_allowed_by(permission, |tools| tools.matches(tool.name));
        let roles = held.iter().filter_map(|id| lookup::role(state, tenant, id));
        let roles: BTreeSet<&RoleId> =
            roles.filter(|role| role.permissions.iter().any(allows)).map(|role| &role.id).collect();
        let allowed = holders.iter().filter(|(held, _)| held.iter().any(|id| roles.contains(id)));
        [
            tool.name.to_owned(),
            class_text(tool.class).to_owned(),
            tool.calls.to_string(),
            joined(&roles),
            allowed.map(|(_, count)| count).sum::<usize>().to_string(),
            joined(&tool.safeguards),
        ]
    });
    let note = "Those that were called. Conditions, restrictions and deny rules can exclude some holders of the roles, \
        and a safeguard may apply to some callers only.";
    let columns = ["Tool", "Data", "Calls", "Roles", "Holders", "Safeguards"];
    section(("tools", "Tools with declared data"), note, columns, rows)
}

fn risks(inventory: &Inventory<'_>, tools: &[DeclaredTool<'_>]) -> Section {
    let (state, tenant) = (inventory.state, inventory.tenant);
    let declarations = || state.data_declarations(tenant);
    let health = declarations().filter(|one| one.data_class == DataClass::Health);
    let anonymous =
        declarations().filter(|one| one.subject_arguments.is_empty() && one.subject_results.is_empty());
    let plaintext = inventory.upstreams.iter().filter(|one| one.enabled && !one.is_encrypted_in_transit());
    let sinks = inventory.sinks();
    let clear = sinks.iter().filter(|sink| sink.personal == "clear").map(|sink| inventory.sink_name(sink));
    let learning: BTreeSet<&str> =
        of_tenant(&state.plain.baselines, tenant).map(|one| one.alert.as_str()).collect();
    let unmet = inventory.checks.iter().filter(|check| check.status == "not_met");
    let unlimited_costs = (state.retention.days.costs == 0).then_some("cost records");
    let rows = [
        ("Special categories of data are processed (article 35(3)(b))", joined(health.map(|one| &one.id))),
        (
            "Declared data has no safeguard beyond roles",
            joined(tools.iter().filter(|tool| tool.safeguards.is_empty()).map(|tool| tool.name)),
        ),
        (
            "Declared data is copied into recordings",
            joined(tools.iter().filter(|tool| tool.is_recorded).map(|tool| tool.name)),
        ),
        ("Access cannot be reported by data subject", joined(anonymous.map(|one| &one.id))),
        ("Calls travel without TLS", joined(plaintext.map(|one| &one.id))),
        ("Sinks get names and addresses, which erasure does not reach", joined(clear)),
        (
            "The content of users' calls is recorded",
            joined(of_tenant(&state.plain.recording_rules, tenant).map(|rule| &rule.id)),
        ),
        ("Alerts learn the usual behavior of users", joined(learning)),
        ("Data is kept without a time limit", joined(unlimited_costs)),
        ("Security measures are not met", joined(unmet.map(|check| &check.title))),
    ];
    let found = rows.into_iter().filter(|(_, places)| !places.is_empty());
    let rows = found.map(|(point, places)| [point.to_owned(), places]);
    let note = "Facts that commonly raise the risk. The gateway does not rate them.";
    section(("risks", "Points to assess"), note, ["Point", "Where"], rows)
}
