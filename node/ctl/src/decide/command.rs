//! `ctl decide`: questions about access. Nothing is called, and nothing changes.

use std::path::PathBuf;

use anyhow::Context as _;
use clap::{ArgGroup, Args, Subcommand};
use only1mcp_client::audit::{AuditError, find_call};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use serde_json::{Value, json};

use super::question::{ActionArgs, ContextArgs, PrincipalArgs};
use super::{many, outlook, survey};
use crate::client::session::Session;
use crate::output::{line, printable};
use crate::tenant::seal_mode_name;

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Checks whether a request would be allowed, or each of many in a file.
    Check(Box<CheckArgs>),
    /// Explains why a request would be allowed or refused: the role path, the clause that failed, limits and
    /// prices, and the smallest grant that would allow it.
    Explain(Box<ExplainArgs>),
    /// Lists who can call a tool: always, only under conditions, or with an approval. Also works for a past time or
    /// period.
    #[command(after_help = "Who could call it in March:\n  \
        only1mcp ctl decide who-can --tool db__drop_table --from 2026-03-01 --to 2026-04-01\n\n\
        Anything that no option specifies is shown as a condition: address, second factor, project, virtual server, \
        arguments, day and hour.")]
    WhoCan(Box<survey::WhoArgs>),
    /// Lists the known tools that a principal can call, and the permissions that it holds.
    #[command(
        after_help = "Known tools are those that are pinned, and those that a permission names without `*`."
    )]
    WhatCan(Box<survey::WhatArgs>),
}

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("asked").args(["tool", "view", "permission", "file"]).required(true).multiple(true))]
pub(crate) struct CheckArgs {
    /// Many questions, from a file or with `-` from standard input: a JSON object in each line, or a list in JSON or
    /// YAML. Their fields are named like the options, which give the defaults: {"principal": "ann", "tool": "demo__echo"}.
    #[arg(long, short)]
    file: Option<PathBuf>,
    #[command(flatten)]
    principal: PrincipalArgs,
    #[command(flatten)]
    action: ActionArgs,
    #[command(flatten)]
    circumstances: ContextArgs,
}

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("asked").args(["tool", "view", "permission", "call"]).required(true))]
pub(crate) struct ExplainArgs {
    /// Explain a past call, by its id or by the `decision` of its refusal. Needs AuditView.
    #[arg(long, value_name = "ID", conflicts_with_all = ["principal", "as_of", "at", "arguments"])]
    call: Option<String>,
    #[command(flatten)]
    principal: PrincipalArgs,
    #[command(flatten)]
    action: ActionArgs,
    #[command(flatten)]
    circumstances: ContextArgs,
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Check(args) => {
            let question = args.principal.add_to(args.action.add_to(args.circumstances.question())?);
            if let Some(file) = args.file {
                return many::check(session, &file, &question).await;
            }
            let request = pb::CheckRequest {
                consistency: session.consistency(),
                question: Some(question),
                with_outlook: true,
            };
            let answer = session.call_once(request).await?;
            session
                .printer
                .record(&to_json(session, &answer.verdict.context("the node's answer is incomplete")?))
        }
        Command::Explain(args) => {
            let question = args.principal.add_to(args.action.add_to(args.circumstances.question())?);
            let event_index = match &args.call {
                Some(id) => {
                    Box::pin(find_call(session, &question.tenant, id))
                        .await
                        .and_then(|found| found.ok_or(AuditError::NotFound("call")))
                        .map_err(crate::audit::failure)?
                        .index
                }
                None => 0,
            };
            explain(session, question, event_index).await
        }
        Command::WhoCan(args) => survey::who_can(session, *args).await,
        Command::WhatCan(args) => survey::what_can(session, *args).await,
    }
}

async fn explain(session: &Session, question: pb::Question, event_index: u64) -> anyhow::Result<()> {
    let is_present = question.as_of_ms == 0 && event_index == 0;
    let request =
        pb::ExplainRequest { consistency: session.consistency(), question: Some(question), event_index };
    let answer = session.call_once(request).await?;
    let verdict = answer.verdict.context("the node's answer is incomplete")?;
    let paths: Vec<Value> = answer.paths.iter().map(considered).collect();
    if !session.printer.is_table() {
        let grant = answer.smallest_grant.map(|grant| {
            json!({
                "roles": grant.roles, "new_role": grant.new_role, "new_permission": grant.new_permission,
                "commands": grant.commands, "needs_approval": grant.needs_approval,
            })
        });
        return session.printer.record(&json!({
            "verdict": to_json(session, &verdict), "summary": answer.summary, "paths": paths, "remedies": answer.remedies,
            "smallest_grant": grant,
        }));
    }
    line(&printable(&answer.summary))?;
    line(&format!("policy revision {}", verdict.policy_revision))?;
    notes(&verdict).iter().try_for_each(|note| line(&printable(note)))?;
    outlook::print(session, &verdict)?;
    if !paths.is_empty() {
        line("\nrole paths considered:")?;
        let columns =
            [("GRANT", "grant"), ("ROLES", "roles"), ("PERMISSION", "permission"), ("FAILED", "failed")];
        session.printer.list(&columns, paths)?;
    }
    if !answer.remedies.is_empty() {
        line("\nwhat would help:")?;
        for remedy in &answer.remedies {
            line(&format!("  - {}", printable(remedy)))?;
        }
    }
    match answer.smallest_grant {
        Some(grant) => {
            let then = if grant.needs_approval { " (each call would still need an approval)" } else { "" };
            line(&format!("\nthe smallest grant that would allow it{then}:"))?;
            grant.commands.iter().try_for_each(|command| line(&format!("  {}", printable(command))))
        }
        None if is_present && !verdict.allowed && verdict.depends_on.is_empty() => {
            line("\nno grant would change that")
        }
        None => Ok(()),
    }
}

/// Returns what a verdict says beside yes or no, a line each.
fn notes(verdict: &pb::Verdict) -> Vec<String> {
    let mut notes = Vec::new();
    if !verdict.clause.is_empty() {
        notes.push(format!("clause: {}", verdict.clause));
    }
    if verdict.reason == "annotation_not_allowed" && verdict.annotations_from == "pin" {
        notes.push("the annotations are those of the tool's pin".to_owned());
    }
    for what in &verdict.depends_on {
        notes.push(format!("the {what} are not known, and the answer depends on them: give --{what}"));
    }
    if !verdict.would_refuse.is_empty() {
        notes.push(format!("rules that only observe would refuse it: {}", verdict.would_refuse.join(", ")));
    }
    notes
}

pub(super) fn roles(path: Option<&pb::RolePath>) -> Value {
    json!(path.map(|path| path.roles.join(" > ")))
}

pub(super) fn grant(path: Option<&pb::RolePath>) -> Value {
    json!(path.map(|path| &path.grant))
}

fn considered(path: &pb::explain_response::Path) -> Value {
    json!({
        "grant": grant(path.path.as_ref()),
        "roles": roles(path.path.as_ref()),
        "permission": path.permission,
        "failed": path.failed,
    })
}

/// Returns the fields of both objects.
pub(super) fn joined(mut first: Value, second: Value) -> Value {
    if let (Some(fields), Value::Object(more)) = (first.as_object_mut(), second) {
        fields.extend(more);
    }
    first
}

pub(super) fn to_json(session: &Session, verdict: &pb::Verdict) -> Value {
    let common = json!({
        "allowed": verdict.allowed,
        "policy_revision": verdict.policy_revision,
        "grant": grant(verdict.path.as_ref()),
        "roles": roles(verdict.path.as_ref()),
        "annotations_from": verdict.annotations_from,
    });
    let more = if verdict.allowed {
        let seal_mode = m::SealMode::try_from(verdict.seal_mode).unwrap_or_default();
        json!({
            "permission": verdict.permission,
            "mfa_waived": verdict.mfa_waived,
            "seal_mode": seal_mode_name(seal_mode),
            "would_refuse": verdict.would_refuse,
        })
    } else {
        json!({
            "reason": verdict.reason, "ask": verdict.ask, "rule": verdict.rule, "clause": verdict.clause,
            "depends_on": verdict.depends_on,
        })
    };
    joined(joined(common, more), outlook::field(session, verdict.outlook.as_ref()))
}
