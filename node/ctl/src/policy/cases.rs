//! `ctl policy test`, and the same test before `ctl apply --require-tests` changes anything.

use std::path::PathBuf;

use anyhow::{bail, ensure};
use clap::Args;
use only1mcp_files::{Case, Document};
use only1mcp_proto::admin as pb;
use pb::test_policy_response::Result as CaseResult;
use serde_json::{Value, json};

use super::rehearse::{decision_json, outcome_name};
use crate::client::session::Session;
use crate::output::printable;
use crate::records::{FilesArgs, with_place};

const EXAMPLES: &str = "Examples:
  only1mcp ctl policy test tests.yaml                  against the cluster's policy
  only1mcp ctl policy test tests.yaml -f roles.yaml    against that policy as roles.yaml would leave it
  only1mcp ctl policy test -f company/                 a directory that holds records and cases

A file:
  tests:
    - {principal: ann, tool: files__read, arguments: {path: /docs/a.txt}, expect: allow}
    - {principal: ann, tool: files__delete, expect: deny, reason: explicit_deny, rule: no-deletes}
    - {principal: bob, tool: bank__pay, ip: 10.1.2.3, at: 2027-03-01T09:00Z, expect: approval}
    - {principal: bob, permission: RoleAssign, expect: deny}";

#[derive(Args, Debug)]
#[command(after_help = EXAMPLES, mut_arg("file", |file| file.required(false)))]
pub(crate) struct TestArgs {
    /// A file or directory with cases under `tests:`, or - for standard input. Records in it are ignored.
    #[arg(value_name = "CASES", required_unless_present = "file")]
    cases: Vec<PathBuf>,
    #[command(flatten)]
    change: FilesArgs,
}

pub(super) async fn test(session: &Session, args: TestArgs) -> anyhow::Result<()> {
    let (mut document, change) = args.change.load_if_any()?;
    args.change.add_cases(&mut document, &args.cases)?;
    ensure!(
        !document.cases.is_empty(),
        "the files contain no cases; `ctl policy test --help` shows their format (NO_TESTS)"
    );
    let report = Report::of(session, &document, args.change.tenant(), change).await?;
    report.print(session)?;
    ensure!(report.failed() == 0, "{} (TESTS_FAILED)", report.sentence());
    Ok(())
}

/// Decides the document's cases by the policy that `change` would leave. Errors: there are none, or one fails.
pub(crate) async fn require_tests(
    session: &Session,
    document: &Document,
    tenant: &str,
    change: &pb::ApplyRequest,
) -> anyhow::Result<()> {
    ensure!(
        !document.cases.is_empty(),
        "nothing was changed: --require-tests needs cases, under `tests:` in the files or in --tests PATH (NO_TESTS)"
    );
    let report = Report::of(session, document, tenant, Some(change.clone())).await?;
    if report.failed() > 0 {
        report.print(session)?;
        bail!("nothing was changed: {} (TESTS_FAILED)", report.sentence());
    }
    eprintln!("{}", report.sentence());
    Ok(())
}

struct Report<'d>(Vec<(&'d Case, CaseResult)>);

impl<'d> Report<'d> {
    async fn of(
        session: &Session,
        document: &'d Document,
        tenant: &str,
        change: Option<pb::ApplyRequest>,
    ) -> anyhow::Result<Self> {
        let cases = document.cases.iter().map(|one| one.case.clone()).collect();
        let request = pb::TestPolicyRequest { tenant: tenant.to_owned(), change, cases };
        let results = session.send(request).await.map_err(|status| with_place(document, status))?.results;
        ensure!(results.len() == document.cases.len(), "the node's answer is incomplete");
        Ok(Self(document.cases.iter().zip(results).collect()))
    }

    fn failed(&self) -> usize {
        self.0.iter().filter(|(_, result)| !result.passed).count()
    }

    fn sentence(&self) -> String {
        let all = self.0.len();
        let cases = if all == 1 { "case" } else { "cases" };
        match self.failed() {
            0 => format!("{all} {cases} passed"),
            failed => format!("{failed} of {all} {cases} failed"),
        }
    }

    fn print(&self, session: &Session) -> anyhow::Result<()> {
        let failed = self.0.iter().filter(|(_, result)| !result.passed);
        let mut lines: Vec<String> = failed
            .map(|(Case { file, at, name, .. }, result)| format!("{file}:{at}: {name}: {}", result.problem))
            .collect();
        if lines.is_empty() {
            lines.push(self.sentence());
        }
        let cases: Vec<Value> = self.0.iter().map(|(case, result)| to_json(case, result)).collect();
        let record = json!({"passed": cases.len() - self.failed(), "failed": self.failed(), "cases": cases});
        session.printer.done(&printable(&lines.join("\n")), &record)
    }
}

fn to_json(case: &Case, result: &CaseResult) -> Value {
    json!({
        "name": case.name,
        "file": &*case.file,
        "line": case.at.line,
        "column": case.at.column,
        "passed": result.passed,
        "expected": outcome_name(case.case.expect()),
        "decision": result.decision.as_ref().map(decision_json),
        "problem": result.problem,
    })
}
