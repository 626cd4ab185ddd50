//! `ctl decide check --file`: reads many questions, asks them in batches, and prints a row for each.

use std::io::{IsTerminal as _, Read as _};
use std::path::Path;

use anyhow::{Context as _, anyhow, bail, ensure};
use only1mcp_proto::admin as pb;
use pb::question::Action;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::command::{joined, to_json};
use super::question::{hints, past_moment};
use crate::client::session::Session;
use crate::parse::future_time;

/// The server's limit for one request.
const BATCH_QUESTIONS_MAX: usize = 1_000;
/// A batch is cut after the query that exceeds this size.
const BATCH_BYTES: usize = 1 << 20;

/// One question of a file. The fields are named like the options.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct QuestionLine {
    principal: Option<String>,
    tenant: Option<String>,
    #[serde(alias = "principal-tenant")]
    principal_tenant: Option<String>,
    tool: Option<String>,
    view: Option<String>,
    permission: Option<String>,
    arguments: Option<Map<String, Value>>,
    annotations: Option<Map<String, Value>>,
    #[serde(alias = "exposed-to")]
    exposed_to: Option<Vec<String>>,
    project: Option<String>,
    server: Option<String>,
    ip: Option<String>,
    mfa: Option<bool>,
    agent: Option<String>,
    at: Option<String>,
    #[serde(alias = "as-of")]
    as_of: Option<String>,
    #[serde(alias = "for-key")]
    for_key: Option<String>,
}

impl QuestionLine {
    fn over(self, defaults: pb::Question) -> anyhow::Result<pb::Question> {
        let named = [
            self.tool.map(Action::Execute),
            self.view.map(Action::View),
            self.permission.map(Action::Administer),
        ];
        let mut named = named.into_iter().flatten();
        let action = named.next().or(defaults.action);
        ensure!(action.is_some() && named.next().is_none(), "it needs one of tool, view and permission");
        let time = |text: Option<String>, parse: fn(&str) -> Result<u64, String>, default| {
            text.map_or(Ok(default), |text| parse(&text).map_err(|problem| anyhow!(problem)))
        };
        Ok(pb::Question {
            tenant: self.tenant.unwrap_or(defaults.tenant),
            principal: self.principal.unwrap_or(defaults.principal),
            principal_tenant: self.principal_tenant.unwrap_or(defaults.principal_tenant),
            action,
            project: self.project.unwrap_or(defaults.project),
            ip: self.ip.unwrap_or(defaults.ip),
            mfa: self.mfa.unwrap_or(defaults.mfa),
            at_ms: time(self.at, future_time, defaults.at_ms)?,
            as_of_ms: time(self.as_of, past_moment, defaults.as_of_ms)?,
            key_id: self.for_key.unwrap_or(defaults.key_id),
            server: self.server.unwrap_or(defaults.server),
            arguments_json: self
                .arguments
                .map_or(defaults.arguments_json, |all| Value::Object(all).to_string()),
            annotations: self.annotations.as_ref().map(hints).transpose()?.or(defaults.annotations),
            exposed_to: self.exposed_to.unwrap_or(defaults.exposed_to),
            agent: self.agent.unwrap_or(defaults.agent),
        })
    }
}

fn text_of(file: &Path) -> anyhow::Result<String> {
    if file != Path::new("-") {
        return Ok(only1mcp_text::read_large_file(file)?.to_string());
    }
    let (mut bytes, most) = (Vec::new(), only1mcp_text::LONG_TEXT_BYTES_MAX);
    let read = std::io::stdin().take(most + 1).read_to_end(&mut bytes)?;
    ensure!(read as u64 <= most, "more than {most} bytes");
    Ok(only1mcp_text::decode(&bytes)?.to_string())
}

fn read(file: &Path, defaults: &pb::Question) -> anyhow::Result<Vec<pb::Question>> {
    let text = text_of(file)?;
    let written: Vec<QuestionLine> = match text.trim_start().chars().next() {
        None => bail!("it contains no questions"),
        Some('{') => serde_json::Deserializer::from_str(&text).into_iter().collect::<Result<_, _>>()?,
        Some('[') => serde_json::from_str(&text)?,
        Some(_) => only1mcp_yaml::from_str(&text).map_err(anyhow::Error::msg)?,
    };
    let question = |(number, one): (u64, QuestionLine)| {
        one.over(defaults.clone()).with_context(|| format!("question {number}"))
    };
    (1..).zip(written).map(question).collect()
}

pub(super) async fn check(session: &Session, file: &Path, defaults: &pb::Question) -> anyhow::Result<()> {
    let all = read(file, defaults)
        .map_err(|error| anyhow!("the questions in {}: {error:#} (QUESTIONS_UNREADABLE)", file.display()))?;
    let (mut rows, mut rest) = (Vec::new(), all.as_slice());
    while !rest.is_empty() {
        let (batch, later) = rest.split_at(batch_length(rest));
        let request = pb::CheckManyRequest {
            consistency: session.consistency(),
            questions: batch.to_vec(),
            with_outlook: true,
        };
        let answer = session.call_once(request).await;
        if answer.is_err() && !rows.is_empty() {
            eprintln!("the failing batch starts at question {}, which is its questions[0]", rows.len() + 1);
        }
        let verdicts = answer?.verdicts;
        ensure!(verdicts.len() == batch.len(), "the node's answer is incomplete");
        for (question, verdict) in batch.iter().zip(&verdicts) {
            rows.push(joined(asked(rows.len() + 1, question), to_json(session, verdict)));
        }
        rest = later;
        if !rest.is_empty() && std::io::stderr().is_terminal() {
            eprint!("{} of {} are answered\r", rows.len(), all.len());
        }
    }
    let mut columns = vec![
        ("NO", "number"),
        ("PRINCIPAL", "principal"),
        ("ACTION", "action"),
        ("ALLOWED", "allowed"),
        ("REASON", "reason"),
        ("RULE", "rule"),
        ("CLAUSE", "clause"),
        ("DEPENDS ON", "depends_on"),
    ];
    columns.extend(session.printer.is_table().then_some(("OUTLOOK", "outlook")));
    session.list_with_names(&defaults.tenant, &columns, rows).await
}

fn batch_length(questions: &[pb::Question]) -> usize {
    let mut bytes = 0;
    let fits = |question: &&pb::Question| {
        let before = bytes;
        bytes += question.arguments_json.len() + action_text(question).len();
        before < BATCH_BYTES
    };
    questions.iter().take(BATCH_QUESTIONS_MAX).take_while(fits).count()
}

fn action_text(question: &pb::Question) -> String {
    match &question.action {
        Some(Action::Execute(tool)) => format!("call {tool}"),
        Some(Action::View(tool)) => format!("see {tool}"),
        Some(Action::Administer(permission)) => permission.clone(),
        None => String::new(),
    }
}

fn asked(number: usize, question: &pb::Question) -> Value {
    json!({"number": number, "principal": question.principal, "action": action_text(question)})
}
