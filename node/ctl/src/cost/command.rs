//! The subcommands of `ctl cost`, and cost corrections.

use clap::{ArgGroup, Args, Subcommand};
use only1mcp_proto::admin as pb;
use pb::correct_cost_request::Refund;
use serde_json::json;

use super::attribution;
use super::export::{self, ExportArgs};
use super::forecast::{self, ForecastArgs};
use super::reconcile::{self, ReconcileArgs};
use super::repair::{self, OwnerArgs, RepairArgs};
use super::report::{self, ReportArgs};
use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::price::text::decimal;

const CORRECT_EXAMPLE: &str = "Examples:
  A call that failed at the model provider and was charged all the same (`cost export` names the records):
    only1mcp ctl cost correct 1796047413083-97 --full --reason 'provider refunded it, case 4711'
  A part of it:
    only1mcp ctl cost correct 1796047413083-97 --refund 0.02 --reason 'cached input'

The record stays as it is; the correction is a separate record, and every account that was charged is refunded its share. A
record is refunded once. For many records, see `cost refund` and `cost reprice`.";

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Summarizes the costs of a period by cost center, team, principal, tool and so on.
    #[command(after_help = report::EXAMPLE)]
    Report(ReportArgs),
    /// Forecasts the cost of this month, with a range.
    #[command(after_help = forecast::EXAMPLE)]
    Forecast(ForecastArgs),
    /// The cost centers and teams of principals, projects and keys.
    #[command(subcommand)]
    Attribution(attribution::Command),
    /// Writes every cost record of a period, as lines of JSON or CSV, or their daily sums in FOCUS.
    #[command(after_help = export::EXAMPLE)]
    Export(ExportArgs),
    /// Refunds the charge of one record, or a part of it.
    #[command(after_help = CORRECT_EXAMPLE)]
    Correct(CorrectArgs),
    /// Refunds all records that match a filter, after a preview.
    #[command(after_help = repair::REFUND_EXAMPLE)]
    Refund(RepairArgs),
    /// Charges earlier calls by backdated or corrected prices, after a preview.
    #[command(after_help = repair::REPRICE_EXAMPLE)]
    Reprice(RepairArgs),
    /// Undoes the refunds and repricings of all records that match a filter, after a preview.
    #[command(after_help = repair::RESTORE_EXAMPLE)]
    Restore(RepairArgs),
    /// Moves the calls of a period to another cost center or team.
    #[command(after_help = repair::REASSIGN_EXAMPLE)]
    Reassign {
        #[command(flatten)]
        args: RepairArgs,
        #[command(flatten)]
        owner: OwnerArgs,
    },
    /// Compares a model provider's bill with the cost records, model by model.
    #[command(after_help = reconcile::EXAMPLE)]
    Reconcile(ReconcileArgs),
}

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("how_much").required(true).args(["refund", "full"]))]
pub(crate) struct CorrectArgs {
    /// The record's id.
    record: String,
    /// The amount to refund in USD, such as 0.02.
    #[arg(long, value_name = "USD", value_parser = decimal)]
    refund: Option<String>,
    /// Refund everything that is left of the charge.
    #[arg(long)]
    full: bool,
    /// The reason, for the audit trail.
    #[arg(long)]
    reason: String,
    #[arg(long, default_value = "")]
    tenant: String,
    #[command(flatten)]
    write: WriteArgs,
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Report(args) => report::run(session, args).await,
        Command::Forecast(args) => forecast::run(session, args).await,
        Command::Attribution(command) => attribution::run(session, command).await,
        Command::Export(args) => export::run(session, args).await,
        Command::Correct(args) => correct(session, args).await,
        Command::Refund(args) => {
            repair::run(session, pb::CostRepair::Refund, args, OwnerArgs::default()).await
        }
        Command::Reprice(args) => {
            repair::run(session, pb::CostRepair::Reprice, args, OwnerArgs::default()).await
        }
        Command::Reassign { args, owner } => {
            repair::run(session, pb::CostRepair::Reassign, args, owner).await
        }
        Command::Restore(args) => {
            repair::run(session, pb::CostRepair::Restore, args, OwnerArgs::default()).await
        }
        Command::Reconcile(args) => reconcile::run(session, args).await,
    }
}

async fn correct(session: &Session, args: CorrectArgs) -> anyhow::Result<()> {
    let record = args.record.clone();
    let request = pb::CorrectCostRequest {
        options: args.write.options(),
        tenant: args.tenant,
        record: args.record,
        refund: Some(args.refund.map_or(Refund::Full(true), Refund::Amount)),
        reason: args.reason,
    };
    let result = session.send(request).await?.result;
    session.report_write(&format!("record {record} is corrected"), result, json!({"record": record}))
}
