//! `ctl policy lint`.

use anyhow::ensure;
use clap::Args;
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};

use crate::client::session::Session;
use crate::output::printable;
use crate::records::{FilesArgs, with_place};

const EXAMPLES: &str = "Examples:
  only1mcp ctl policy lint --tenant acme                          the tenant's policy
  only1mcp ctl policy lint --tenant acme -f company/ --exit-code  that policy as the directory would leave it";

#[derive(Args, Debug)]
#[command(after_help = EXAMPLES, mut_arg("file", |file| file.required(false)))]
pub(crate) struct LintArgs {
    #[command(flatten)]
    change: FilesArgs,
    /// Fail if there is a warning.
    #[arg(long)]
    exit_code: bool,
}

pub(super) async fn lint(session: &Session, args: LintArgs) -> anyhow::Result<()> {
    let (document, change) = args.change.load_if_any()?;
    let request = pb::LintPolicyRequest { tenant: args.change.tenant_of(&document)?, change };
    let answer = session.send(request).await.map_err(|status| with_place(&document, status))?;
    if answer.incomplete {
        eprintln!("note: there may be more warnings than these: fix them, and run the command again");
    }
    if !answer.unlisted_upstreams.is_empty() {
        let upstreams = answer.unlisted_upstreams.join(", ");
        eprintln!("note: this node has not seen the tools of {upstreams}, so their names are not checked");
    }
    let (mut lines, mut warnings) = (Vec::new(), Vec::<Value>::new());
    for pb::lint_policy_response::Warning { code, record, text } in answer.warnings {
        let pb::RecordName { kind, tenant, name } = record.unwrap_or_default();
        lines.push(format!("{kind} {name}: {text} ({code})"));
        warnings.push(json!({"code": code, "kind": kind, "tenant": tenant, "id": name, "text": text}));
    }
    let count = warnings.len();
    let sentence = match count {
        0 => "no warnings".to_owned(),
        1 => "1 warning".to_owned(),
        _ => format!("{count} warnings"),
    };
    lines.push(sentence.clone());
    let record = json!({
        "warnings": warnings, "incomplete": answer.incomplete, "unlisted_upstreams": answer.unlisted_upstreams,
    });
    session.printer.done(&printable(&lines.join("\n")), &record)?;
    ensure!(!args.exit_code || count == 0, "the policy has {sentence}");
    Ok(())
}
