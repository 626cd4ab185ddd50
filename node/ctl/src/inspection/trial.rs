//! `ctl inspection try`.

use std::collections::BTreeMap;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, anyhow, bail, ensure};
use clap::Args;
use only1mcp_client::inspection::{Trial, TrialOutcome, TrialResult, decode_rule, exemption_of};
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{Glob, InspectedCalls, InspectionAction, InspectionRule, Place};
use only1mcp_proto::model as m;
use only1mcp_tls::host::HostClock;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::command::PLACES;
use super::{exemptions, findings, rules};
use crate::client::session::{Connection, Session};
use crate::output::{Output, Printer, line, printable};

const SAMPLE_BYTES_MAX: u64 = 64 << 20;

pub(super) const EXAMPLE: &str = r#"Examples:
  only1mcp ctl inspection try --pattern '(?i)drop\s+table' 'please DROP TABLE users'
  only1mcp ctl inspection try --rule secrets --place results < answer.json
  only1mcp ctl inspection try -f waf-rules.yaml --calls calls.jsonl

Without --file, --pattern or --detector, the tenant's stored rules are tried. The tools and roles of rules are ignored."#;

#[derive(Args, Debug)]
pub(crate) struct TryArgs {
    /// A text, or a JSON object or array; standard input by default.
    sample: Option<String>,
    /// Try many samples: a file with one JSON object per line, whose member `arguments` is the sample.
    #[arg(long, value_name = "FILE", conflicts_with = "sample")]
    calls: Option<PathBuf>,
    /// Only this rule, among the stored ones or those of --file. May be repeated.
    #[arg(long, value_name = "ID")]
    rule: Vec<String>,
    /// Take the rules from a file or directory, as `ctl apply` would.
    #[arg(short, long, value_name = "PATH")]
    file: Option<PathBuf>,
    /// Try a regular expression instead of rules. May be repeated.
    #[arg(long, value_name = "REGEX", allow_hyphen_values = true, conflicts_with_all = ["rule", "file"])]
    pattern: Vec<String>,
    /// Try a built-in detector or a group instead of rules. May be repeated.
    #[arg(long, value_name = "NAME", value_delimiter = ',', conflicts_with_all = ["rule", "file"])]
    detector: Vec<String>,
    /// The part of a call that the sample stands for.
    #[arg(long, default_value = "arguments", value_parser = PLACES)]
    place: String,
    /// Try the rules for model calls instead of those for MCP calls.
    #[arg(long, conflicts_with = "rule")]
    models: bool,
    /// Also apply the exemptions that are limited to this tool.
    #[arg(long)]
    tool: Option<String>,
    /// A file with the tool's input schema, for rules that check it.
    #[arg(long, value_name = "FILE")]
    input_schema: Option<PathBuf>,
    /// The tenant whose stored rules are tried; your own by default.
    #[arg(long, default_value = "")]
    tenant: String,
}

pub(super) async fn run(connection: &Connection, output: Output, args: TryArgs) -> anyhow::Result<()> {
    let (mut rules, exempt) = match &args.file {
        Some(path) => of_file(path)?,
        None if !args.pattern.is_empty() || !args.detector.is_empty() => (vec![of_flags(&args)?], Vec::new()),
        None => Box::pin(stored(&Box::pin(Session::open(connection, output)).await?, &args.tenant)).await?,
    };
    if let Some(id) = args.rule.iter().find(|id| rules.iter().all(|rule| rule.id.as_str() != id.as_str())) {
        bail!(
            "there is no inspection rule {id} (NOT_FOUND)\n  hint: `ctl inspection list` shows the stored rules"
        );
    }
    let calls = if args.models { InspectedCalls::Models } else { InspectedCalls::Mcp };
    rules.retain(|rule| {
        (args.rule.is_empty() && rule.covers(calls)) || args.rule.iter().any(|id| id == rule.id.as_str())
    });
    let place = Place::parse(&args.place).context("--place is not known")?;
    ensure!(
        rules.iter().any(|rule| rule.inspects(place)),
        "no rule inspects {}: choose another --place, or give --file, --pattern or --detector",
        place.name()
    );
    let schema = args.input_schema.as_deref().map(only1mcp_text::read).transpose()?;
    let trial =
        Trial::new(rules, place, schema.as_ref().map(|text| text.as_str())).map_err(anyhow::Error::msg)?;
    let trial =
        trial.exempting(&exempt, args.tool.as_deref(), HostClock.now_ms()).map_err(anyhow::Error::msg)?;
    trial.omissions().iter().for_each(|omission| eprintln!("note: {omission}"));
    let printer = Printer::new(output);
    match (&args.calls, args.sample) {
        (Some(path), _) => print_calls(&printer, &trial, &only1mcp_text::read_large_file(path)?),
        (None, Some(sample)) => print_one(&printer, &trial.run(&sample)),
        (None, None) => print_one(&printer, &trial.run(&standard_input()?)),
    }
}

type RulesAndExemptions = (Vec<InspectionRule>, Vec<m::InspectionExemption>);

async fn stored(session: &Session, tenant: &str) -> anyhow::Result<RulesAndExemptions> {
    Ok((rules::fetch(session, tenant).await?, exemptions::fetch(session, tenant).await?))
}

fn of_file(path: &Path) -> anyhow::Result<RulesAndExemptions> {
    let document = crate::records::load(path, "")?;
    let exempt = document.records.iter().filter_map(|wanted| exemption_of(wanted.record.clone())).collect();
    let rules = document.records.into_iter().filter_map(|wanted| decode_rule(wanted.record));
    Ok((rules.collect::<Result<_, _>>().map_err(|why| anyhow!("{}: {why}", path.display()))?, exempt))
}

/// It masks, which shows exactly what matches.
fn of_flags(args: &TryArgs) -> anyhow::Result<InspectionRule> {
    Ok(InspectionRule {
        patterns: args.pattern.clone(),
        detectors: args.detector.clone(),
        action: InspectionAction::Mask,
        ..InspectionRule::new(TenantId::system(), RecordId::new("trial")?, Glob::new("*")?)
    })
}

pub(super) fn standard_input() -> anyhow::Result<String> {
    let mut text = String::new();
    let read = std::io::stdin().lock().take(SAMPLE_BYTES_MAX + 1).read_to_string(&mut text);
    let bytes = read.context("cannot read standard input as UTF-8")? as u64;
    ensure!(bytes <= SAMPLE_BYTES_MAX, "standard input holds more than {} MiB", SAMPLE_BYTES_MAX >> 20);
    Ok(text.trim_end_matches(['\r', '\n']).to_owned())
}

fn message(result: &TrialResult) -> Option<String> {
    result.objection.as_ref().map(|one| format!("{} by rule {}: {}", one.reason.code(), one.rule, one.detail))
}

fn print_one(printer: &Printer, result: &TrialResult) -> anyhow::Result<()> {
    let found: Vec<Value> = result.findings.iter().map(findings::to_json).collect();
    let outcome = result.outcome.name();
    if !printer.is_table() && !printer.is_csv() {
        let record = json!({"outcome": outcome, "message": message(result), "findings": found, "masked": result.masked});
        return printer.record(&record);
    }
    let columns = [
        ("RULE", "rule"),
        ("ACTION", "action"),
        ("KIND", "kind"),
        ("POINTER", "pointer"),
        ("COUNT", "count"),
        ("CAUSE", "cause"),
    ];
    if printer.is_csv() {
        return printer.list(&columns, found);
    }
    if !found.is_empty() {
        printer.list(&columns, found)?;
    }
    line(&printable(&match (message(result), &result.masked) {
        (Some(message), _) => format!("{outcome} ({message})"),
        (None, Some(masked)) => format!("{outcome}: {masked}"),
        (None, None) => outcome.to_owned(),
    }))
}

/// Lists the calls that do not simply pass, and counts the outcomes.
fn print_calls(printer: &Printer, trial: &Trial, calls: &str) -> anyhow::Result<()> {
    let (mut rows, mut outcomes) = (Vec::new(), BTreeMap::<&str, u64>::new());
    for (number, call) in (1u64..).zip(calls.lines()).filter(|(_, call)| !call.trim().is_empty()) {
        let call: BTreeMap<String, &RawValue> = serde_json::from_str(call)
            .with_context(|| format!("line {number} of --calls is not a JSON object"))?;
        let arguments =
            call.get("arguments").with_context(|| format!("line {number} of --calls has no `arguments`"))?;
        let result = trial.run(arguments.get());
        *outcomes.entry(result.outcome.name()).or_default() += 1;
        if result.outcome != TrialOutcome::Passed {
            let found: Vec<String> = result
                .findings
                .iter()
                .map(|one| format!("{} {} {}", one.rule, one.kind, one.pointer))
                .collect();
            rows.push(json!({"line": number, "outcome": result.outcome.name(), "found": found}));
        }
    }
    if !printer.is_table() && !printer.is_csv() {
        return printer.record(&json!({"outcomes": outcomes, "calls": rows}));
    }
    if printer.is_csv() || !rows.is_empty() {
        printer.list(&[("LINE", "line"), ("OUTCOME", "outcome"), ("FOUND", "found")], rows)?;
    }
    let counts: Vec<String> = outcomes.iter().map(|(outcome, count)| format!("{count} {outcome}")).collect();
    let summary = format!("{} calls: {}", outcomes.values().sum::<u64>(), counts.join(", "));
    if printer.is_table() { line(&summary) } else { Ok(()) }
}
