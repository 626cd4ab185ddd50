//! What the company's people may request, and their requests: some decided in the past weeks, and some still open.

use anyhow::{Context as _, Result};
use only1mcp_domain::command::Command;
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::{ApiKeyId, PrincipalId, RecordId, RoleId, RuleId, TenantId};
use only1mcp_domain::model::{
    AccessOffer, ApprovalChange, ApprovalStep, ApprovalSubject, Approvers, Confidential, Glob,
    ToolRestriction,
};
use only1mcp_domain::time::{DAY_MS, HOUR_MS, TimestampMs};

use crate::defaults;
use crate::people::Member;
use crate::timeline::Step;

/// The tool whose calls need an approval. No call of the history reaches it.
const GUARDED_TOOL: &str = "deploy__roll_back";
const RESTRICTION: &str = "rollbacks";

/// One step of a request.
#[derive(PartialEq, Debug)]
pub struct SampleApproval {
    /// The requester and their key; `None` for a decision, which the operator makes.
    pub by: Option<(PrincipalId, ApiKeyId)>,
    pub change: ApprovalChange,
}

/// Each with the reason, or the arguments of the call.
enum Wanted {
    Role(&'static str, &'static str),
    Tool(&'static str, &'static str),
    BreakGlass(&'static str, &'static str),
    Call(&'static str),
}

enum Answer {
    Open,
    Approve(&'static str),
    Reject(&'static str),
}

use Answer::{Approve, Open, Reject};
use Wanted::{BreakGlass, Call, Role, Tool};

/// Hours ago, the requester's number, the request, for how many hours, and the answer.
const REQUESTS: [(u64, u8, Wanted, u64, Answer); 10] = [
    (
        40 * 24,
        93,
        Role("analyst", "Usage figures for the quarterly roadmap review"),
        8,
        Approve("For the review only"),
    ),
    (
        23 * 24,
        31,
        BreakGlass("release-manager", "Incident 4711: checkout fails since the last release"),
        1,
        Open,
    ),
    (
        16 * 24,
        93,
        Tool("warehouse__export", "Export of all customer accounts"),
        4,
        Reject("Please use an aggregate query"),
    ),
    (
        9 * 24,
        27,
        Call(r#"{"service":"storefront","to_version":"5.2.0"}"#),
        0,
        Reject("That version predates the schema change"),
    ),
    (
        20,
        152,
        Role("account-manager", "Covering the accounts team's queue during their offsite"),
        48,
        Approve("Agreed with the team lead"),
    ),
    (
        12,
        140,
        Tool("warehouse__export", "Contact list for the spring campaign"),
        2,
        Reject("Contact data must come from the CRM"),
    ),
    (5, 93, Role("analyst", "Churn analysis for project alpha, ticket 2291"), 8, Open),
    (2, 160, Tool("warehouse__query", "Looking into duplicate invoices for ticket 2304"), 2, Open),
    (
        1,
        57,
        Call(r#"{"service":"mobile-api","environment":"staging","to_version":"3.8.4"}"#),
        0,
        Approve("Staging only"),
    ),
    (
        0,
        1,
        Call(r#"{"service":"checkout","environment":"production","to_version":"7.14.2","drain_seconds":30}"#),
        0,
        Open,
    ),
];

/// Returns the commands that create the offers and the restriction. They name no approvers, so administrators decide.
pub fn records(tenant: &TenantId) -> Result<Vec<Command>> {
    let offer = |id: &str, role: &str, for_ms_max: u64, description: &str| {
        anyhow::Ok(AccessOffer {
            tenant: tenant.clone(),
            id: RecordId::new(id)?,
            askers: vec![RoleId::new("employee")?],
            roles: vec![RoleId::new(role)?],
            tools: Vec::new(),
            approvers: Approvers::default(),
            for_ms_max,
            break_glass: false,
            description: format!("Sample data: {description}"),
            issued_by: None,
        })
    };
    let warehouse = offer("warehouse", "analyst", 8 * HOUR_MS, "the data warehouse, for a single analysis")?;
    let emergency = offer("emergency", "release-manager", 2 * HOUR_MS, "rollbacks during an incident")?;
    let restriction = ToolRestriction {
        tenant: tenant.clone(),
        id: RuleId::new(RESTRICTION)?,
        tools: Glob::new(GUARDED_TOOL)?,
        when: None,
        allowed_roles: Vec::new(),
        everyone: true,
        rate_limit: None,
        require_approval: true,
        approvers: Approvers::default(),
        approval_ms: 7 * DAY_MS,
        observe: false,
        description: "Sample data: every rollback needs a second person".to_owned(),
    };
    Ok(vec![
        defaults::put(AccessOffer { tools: vec![Glob::new("warehouse__*")?], ..warehouse }),
        defaults::put(offer("crm", "account-manager", 7 * DAY_MS, "the CRM, to cover for a colleague")?),
        defaults::put(AccessOffer { askers: vec![RoleId::new("engineer")?], break_glass: true, ..emergency }),
        defaults::put(restriction),
    ])
}

/// Adds each request, with its answer, to the first step that is not older than the request.
pub fn add_to(steps: &mut [Step], members: &[Member], now: TimestampMs) -> Result<()> {
    for (position, (hours_ago, number, wanted, hours, answer)) in REQUESTS.into_iter().enumerate() {
        let member = members.get(usize::from(number) - 1).context("a sample requester does not exist")?;
        let step = steps.iter_mut().find(|step| now.since_ms(step.at) <= hours_ago * HOUR_MS);
        let step = step.context("the history does not reach the present")?;
        let ask = |wanted, reason: &str| ApprovalStep::Ask {
            wanted,
            for_ms: hours * HOUR_MS,
            reason: reason.to_owned(),
        };
        let request = match wanted {
            Role(role, reason) => ask(ApprovalSubject::Role(RoleId::new(role)?), reason),
            Tool(tool, reason) => ask(ApprovalSubject::Tool(tool.to_owned()), reason),
            BreakGlass(role, reason) => ask(ApprovalSubject::BreakGlass(RoleId::new(role)?), reason),
            Call(arguments) => ApprovalStep::Park {
                item: GUARDED_TOOL.to_owned(),
                digest: Sha3::digest(arguments),
                rule: RuleId::new(RESTRICTION)?,
                secrets: Confidential::new(arguments.to_owned()),
                agent: None,
            },
        };
        let id = RecordId::new(format!("sample{:02}", position + 1))?;
        let change = |step| ApprovalChange {
            tenant: member.principal.tenant.clone(),
            id: id.clone(),
            encrypted_item: None,
            step,
        };
        let by = Some((member.principal.id.clone(), member.key.id.clone()));
        step.approvals.push(SampleApproval { by, change: change(request) });
        if let Approve(reason) | Reject(reason) = answer {
            let (approves, reason) = (matches!(answer, Approve(_)), reason.to_owned());
            let decision = ApprovalStep::Decide { approves, reason, standing_ms: 0, on_behalf_of: None };
            step.approvals.push(SampleApproval { by: None, change: change(decision) });
        }
    }
    Ok(())
}
