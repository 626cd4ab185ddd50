//! The approvals that the caller has asked for. The refusal of a call names these commands.

use std::time::Duration;

use clap::Subcommand;
use serde_json::{Value, json};

use super::command::list_all;
use super::fields::{field, text, time};
use crate::output::Printer;
use crate::{Caller, Failure, Options};

const PAUSE: Duration = Duration::from_secs(1);

#[derive(Subcommand, Debug)]
pub enum Command {
    /// List the approvals that you have asked for.
    List,
    /// Ask for more of a budget, until its period ends.
    Ask {
        /// The id of the budget that the refusal names.
        #[arg(long)]
        budget: String,
        /// The amount to add, such as 50USD.
        #[arg(long)]
        amount: String,
        /// The team, key and so on that the refusal names, if the budget has an amount for each.
        #[arg(long, value_name = "SUBJECT", default_value = "")]
        of: String,
        /// Why you need it. Approvers read it, and it stays in the audit trail.
        #[arg(long)]
        reason: String,
    },
    /// Wait for the decision. It succeeds only if the request was approved.
    Wait {
        /// The id of the approval.
        id: String,
    },
    /// Withdraw a request.
    Withdraw {
        /// The id of the approval.
        id: String,
    },
}

pub(super) fn run(
    caller: Caller,
    options: &Options,
    printer: &Printer,
    command: Option<Command>,
) -> anyhow::Result<()> {
    match command.unwrap_or(Command::List) {
        Command::List => {
            let (approvals, _) = list_all(&caller, "Approvals/ListApprovals", &json!({}), "approvals")?;
            let columns = [
                ("ID", "id"),
                ("FOR", "wanted"),
                ("STATUS", "status"),
                ("ENDS", "ends_at"),
                ("LINK", "link"),
            ];
            printer.list(&columns, approvals.iter().map(record).collect())
        }
        Command::Ask { budget, amount, of, reason } => {
            let request =
                json!({"increase": {"budget": budget, "amount": amount, "subject": of}, "reason": reason});
            let asked = caller.call("Approvals/AskForAccess", &request)?;
            let id = text(&asked, "id");
            let sentence =
                format!("approval {id} is pending: `only1 approval wait {id}` waits for the decision");
            printer.done(&sentence, &record(field(&asked, "approval")))
        }
        Command::Wait { id } => {
            let approval = wait(caller, options, &id)?;
            if text(&approval, "status") == "refused" {
                let (by, answer) = (text(&approval, "decidedBy"), text(&approval, "answer"));
                Err(Failure::new("APPROVAL_REFUSED", format!("approval {id} is refused by {by}: {answer}")))?;
            }
            printer.done(&format!("approval {id} is granted"), &record(&approval))
        }
        Command::Withdraw { id } => {
            caller.call("Approvals/EndApproval", &json!({"id": id}))?;
            printer.done(&format!("approval {id} is withdrawn"), &json!({"id": id}))
        }
    }
}

/// Returns the approval once it is decided. People take longer than the restart of a node, or the lifetime of a token.
fn wait(mut caller: Caller, options: &Options, id: &str) -> anyhow::Result<Value> {
    let get = |caller: &Caller| {
        caller
            .call("Approvals/GetApproval", &json!({"id": id}))
            .map(|found| field(&found, "approval").clone())
    };
    let mut approval = get(&caller)?;
    while text(&approval, "status") == "waiting" {
        std::thread::sleep(PAUSE);
        approval = match get(&caller) {
            Err(failure) if failure.is_temporary() => continue,
            Err(failure) if failure.status == Some(401) => {
                caller = Caller::find(options)?;
                get(&caller)?
            }
            Err(failure) if failure.code == "NOT_FOUND" => {
                let why =
                    format!("approval {id} has ended: it was used or withdrawn, or nobody decided in time");
                Err(Failure::new("APPROVAL_ENDED", why))?
            }
            found => found?,
        };
    }
    Ok(approval)
}

fn record(approval: &Value) -> Value {
    json!({
        "id": text(approval, "id"),
        "wanted": text(approval, "wanted"),
        "status": text(approval, "status"),
        "ends_at": time(approval, "endsAtMs"),
        "answer": text(approval, "answer"),
        "link": text(approval, "link"),
    })
}
