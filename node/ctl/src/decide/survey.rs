//! `ctl decide who-can` and `what-can`: fetches all pages, and prints them as one list.

use std::io::IsTerminal as _;

use clap::{ArgGroup, Args};
use only1mcp_proto::admin as pb;
use pb::ability::Answer;
use pb::outlook::Status;
use serde_json::{Value, json};

use super::command::{grant, joined, roles};
use super::outlook;
use super::question::{ActionArgs, ContextArgs, PrincipalArgs};
use crate::client::session::Session;
use crate::conventions::time::TimeArgs;
use crate::output::{Column, line};
use crate::parse::time_text;
use only1mcp_client::Pager;

const PAGE_SIZE: u32 = 1_000;
const ABILITY: [Column<'static>; 4] =
    [("CAN", "can"), ("ROLES", "roles"), ("CONDITIONS", "conditions"), ("APPROVAL", "approval_rules")];

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("asked").args(["tool", "view", "permission"]).required(true))]
#[command(mut_group("time_range", |time| time.conflicts_with_all(["at", "as_of"])), mut_arg("to", |to| to.requires("from")))]
pub(crate) struct WhoArgs {
    #[command(flatten)]
    action: ActionArgs,
    #[command(flatten)]
    time: TimeArgs,
    #[command(flatten)]
    circumstances: ContextArgs,
}

#[derive(Args, Debug)]
pub(crate) struct WhatArgs {
    #[command(flatten)]
    principal: PrincipalArgs,
    #[command(flatten)]
    circumstances: ContextArgs,
}

pub(super) async fn who_can(session: &Session, args: WhoArgs) -> anyhow::Result<()> {
    let question = args.action.add_to(args.circumstances.question())?;
    let time = args.time.resolve(session, &question.tenant).await?;
    let mut request = pb::WhoCanRequest {
        consistency: session.consistency(),
        question: Some(question),
        page_size: PAGE_SIZE,
        page_token: String::new(),
        from_ms: time.start_ms().map_or(0, |ms| ms.max(1)),
        to_ms: time.past_end_ms().map_or(0, |ms| ms.max(1)),
    };
    let mut rows = Vec::new();
    let mut pager = Pager::new();
    while let Some(page_token) = pager.next_token() {
        request.page_token = page_token;
        let page = pager.advance(session.call_once(request.clone()).await?);
        for entry in &page.entries {
            rows.extend(entry.periods.iter().map(|period| {
                let row =
                    joined(json!({"principal": entry.principal}), ability(session, period.ability.as_ref()));
                match time.start_ms() {
                    Some(_) => {
                        joined(row, json!({"from": time_text(period.from_ms), "to": time_text(period.to_ms)}))
                    }
                    None => row,
                }
            }));
        }
        if pager.has_more() {
            progress(rows.len());
        }
    }
    let times = [("FROM", "from"), ("TO", "to")].into_iter().filter(|_| time.start_ms().is_some());
    let columns: Vec<_> = [("PRINCIPAL", "principal")].into_iter().chain(times).chain(ABILITY).collect();
    let tenant = request.question.map(|question| question.tenant).unwrap_or_default();
    session.list_with_names(&tenant, &columns, rows).await
}

pub(super) async fn what_can(session: &Session, args: WhatArgs) -> anyhow::Result<()> {
    let mut request = pb::WhatCanRequest {
        consistency: session.consistency(),
        question: Some(args.principal.add_to(args.circumstances.question())),
        page_size: PAGE_SIZE,
        page_token: String::new(),
    };
    let (mut tools, mut permissions, mut left_out) = (Vec::new(), Vec::new(), 0);
    let mut pager = Pager::new();
    while let Some(page_token) = pager.next_token() {
        request.page_token = page_token;
        let page = pager.advance(session.call_once(request.clone()).await?);
        tools.extend(
            page.tools
                .iter()
                .map(|tool| joined(json!({"tool": tool.name}), ability(session, tool.ability.as_ref()))),
        );
        permissions.extend(page.permissions.iter().map(|held| {
            let (grant, roles) = (grant(held.path.as_ref()), roles(held.path.as_ref()));
            json!({"permission": held.permission, "grant": grant, "roles": roles, "conditions": held.conditions})
        }));
        left_out += page.permissions_left_out;
        for upstream in page.upstreams_not_listed.iter().filter(|_| request.page_token.is_empty()) {
            eprintln!("warning: the tools of upstream {upstream} could not be listed");
        }
        if pager.has_more() {
            progress(tools.len());
        }
    }
    let columns: Vec<_> = [("TOOL", "tool")].into_iter().chain(ABILITY).collect();
    if session.printer.is_csv() {
        return session.printer.list(&columns, tools);
    }
    if !session.printer.is_table() {
        let all = json!({"tools": tools, "permissions": permissions, "permissions_left_out": left_out});
        return session.printer.record(&all);
    }
    line("known tools:")?;
    session.printer.list(&columns, tools)?;
    line("\npermissions, which may cover tools that are not known (denies and restrictions apply on top):")?;
    let columns = [("PERMISSION", "permission"), ("ROLES", "roles"), ("CONDITIONS", "conditions")];
    session.printer.list(&columns, permissions)?;
    if left_out > 0 {
        line(&format!("and {left_out} more: see `ctl grant list` and `ctl role show`"))?;
    }
    Ok(())
}

fn progress(found: usize) {
    if std::io::stderr().is_terminal() {
        eprint!("{found} found so far\r");
    }
}

fn ability(session: &Session, ability: Option<&pb::Ability>) -> Value {
    let Some(ability) = ability else { return Value::Null };
    let can = match ability.answer() {
        Answer::Yes => "yes",
        Answer::Conditional => "conditional",
        Answer::WithApproval => "with_approval",
        Answer::Unspecified => "unknown",
    };
    let by_policy = json!({
        "can": can, "grant": grant(ability.path.as_ref()), "roles": roles(ability.path.as_ref()),
        "conditions": ability.conditions, "approval_rules": ability.approval_rules,
    });
    // Scripts rely on `can` being the answer of access policy. A table shows that of the whole admission.
    let more = match ability.outlook.as_ref().filter(|_| session.printer.is_table()) {
        Some(one) if matches!(one.status(), Status::Refused | Status::Conditional) => {
            json!({"can": outlook::result(one), "conditions": one.conditions})
        }
        Some(one) => json!({"conditions": one.conditions}),
        None => outlook::field(session, ability.outlook.as_ref()),
    };
    joined(by_policy, more)
}
