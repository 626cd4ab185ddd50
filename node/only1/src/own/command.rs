//! The subcommands of `only1` about one's own data.

use clap::Subcommand;
use serde_json::{Value, json};

use super::fields::{items, text};
use super::{approvals, limits, models, runs, tools};
use crate::output::Printer;
use crate::{Caller, Failure, Options};

#[derive(Subcommand, Debug)]
pub enum Command {
    /// List the tools that you may use.
    Tools(tools::ToolsArgs),
    /// Call a tool.
    Call(tools::CallArgs),
    /// List the models that you may use.
    Models,
    /// Show what is left of the budgets and limits on your calls.
    Budget,
    /// List your runs, or stop one.
    Runs {
        #[command(subcommand)]
        command: Option<runs::Command>,
    },
    /// List the approvals that your calls need, wait for one, or withdraw it.
    Approval {
        #[command(subcommand)]
        command: Option<approvals::Command>,
    },
}

pub fn run(options: &Options, printer: &Printer, command: Command) -> anyhow::Result<()> {
    let caller = Caller::find(options)?;
    match command {
        Command::Tools(args) => tools::list(&caller, printer, &args),
        Command::Call(args) => tools::call(&caller, printer, &args),
        Command::Models => {
            models::print_models(printer, &caller.call("SelfService/ListOwnModels", &json!({}))?)
        }
        Command::Budget => {
            let request = json!({"includeShared": true});
            limits::print_limits(printer, &caller.call("SelfService/ListOwnLimits", &request)?)
        }
        Command::Runs { command } => runs::run(&caller, printer, command),
        Command::Approval { command } => approvals::run(caller, options, printer, command),
    }
}

/// Returns the `field` of all pages of a list, and the last page.
pub(super) fn list_all(
    caller: &Caller,
    method: &str,
    request: &Value,
    field: &str,
) -> Result<(Vec<Value>, Value), Failure> {
    let (mut all, mut request) = (Vec::new(), request.as_object().cloned().unwrap_or_default());
    request.insert("pageSize".to_owned(), 500.into());
    loop {
        let page = caller.call(method, &request.clone().into())?;
        all.extend_from_slice(items(&page, field));
        match text(&page, "nextPageToken") {
            "" => return Ok((all, page)),
            token => request.insert("pageToken".to_owned(), token.into()),
        };
    }
}
