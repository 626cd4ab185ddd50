//! The subcommands of `ctl compliance review`, and those that manage reviews and campaigns.

use anyhow::ensure;
use clap::{Args, Subcommand};
use only1mcp_domain::model::ReviewOutcome;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use pb::decide_grants_request::Verdict;
use serde_json::{Value, json};

use super::{decide, report};
use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::parse::{pair, time_text};
use crate::record::{RecordArgs, TenantArgs};

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Creates a recurring access review. Change it with `ctl compliance review edit ID`.
    Create(Box<CreateArgs>),
    /// Opens a campaign of a review now, and prints its id.
    Start {
        #[command(flatten)]
        review: RecordArgs,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Lists campaigns with their progress.
    List(TenantArgs),
    /// Lists the grants of a campaign that wait for a decision.
    Pending(decide::PendingArgs),
    /// Confirms grants. Only a reviewer can, and never for their own grants.
    Keep(decide::DecideArgs),
    /// Revokes grants at once. Only a reviewer can, and never for their own grants.
    Revoke(decide::DecideArgs),
    /// Closes a campaign before its deadline. Pending grants stay, and are recorded as not reviewed.
    Close {
        #[command(flatten)]
        campaign: RecordArgs,
        /// Why it closes early, for the audit trail.
        #[arg(long, default_value = "")]
        reason: String,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Shows a campaign's outcomes, and whether a revoked grant was used afterward.
    Report(report::ReportArgs),
}

#[derive(Args, Debug)]
pub(crate) struct CreateArgs {
    #[command(flatten)]
    record: RecordArgs,
    /// Who may decide on every grant but their own, by id or email address. May be repeated.
    #[arg(long = "reviewer", value_name = "PRINCIPAL", required = true)]
    reviewers: Vec<String>,
    /// Who may also decide on the grants of one team. May be repeated.
    #[arg(long = "team-reviewer", value_name = "TEAM=PRINCIPAL", value_parser = pair)]
    team_reviewers: Vec<(String, String)>,
    /// The name that reviewers and reports show; the id by default.
    #[arg(long, default_value = "")]
    title: String,
    /// How often a campaign opens. It opens at the start of each period, in UTC.
    #[arg(long, default_value = "quarterly", value_parser = ["monthly", "quarterly", "yearly", "on-demand"])]
    frequency: String,
    /// Review only the grants of this role; of every role by default. May be repeated.
    #[arg(long = "role", value_name = "ROLE")]
    roles: Vec<String>,
    /// Review only the grants of people or of service accounts; of both by default.
    #[arg(long, value_parser = ["person", "service"])]
    principal_kind: Option<String>,
    /// Days until a campaign's deadline; 14 by default.
    #[arg(long)]
    duration_days: Option<u32>,
    /// Days between reminders; 7 by default.
    #[arg(long)]
    reminder_days: Option<u32>,
    /// Revoke the grants that are not reviewed by the deadline.
    #[arg(long)]
    revoke_unreviewed: bool,
    #[command(flatten)]
    write: WriteArgs,
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Create(args) => Box::pin(create(session, *args)).await,
        Command::Start { review, write } => start(session, review, write).await,
        Command::List(args) => list(session, args.tenant).await,
        Command::Pending(args) => Box::pin(decide::list_pending(session, args)).await,
        Command::Keep(args) => Box::pin(decide::decide(session, args, Verdict::Keep)).await,
        Command::Revoke(args) => Box::pin(decide::decide(session, args, Verdict::Revoke)).await,
        Command::Close { campaign: RecordArgs { id, tenant }, reason, write } => {
            let request =
                pb::CloseCampaignRequest { options: write.options(), tenant, campaign: id.clone(), reason };
            let result = session.send(request).await?.result;
            session.report_write(&format!("campaign {id} has ended"), result, json!({"campaign": id}))
        }
        Command::Report(args) => Box::pin(report::run(session, args)).await,
    }
}

async fn create(session: &Session, args: CreateArgs) -> anyhow::Result<()> {
    let RecordArgs { id, tenant } = args.record;
    let review = m::AccessReview {
        tenant,
        id: id.clone(),
        title: args.title,
        frequency: args.frequency.replace('-', "_"),
        roles: args.roles,
        principal_kind: args.principal_kind.unwrap_or_default(),
        reviewers: args.reviewers,
        team_reviewers: args.team_reviewers.into_iter().collect(),
        duration_days: args.duration_days.unwrap_or_default(),
        reminder_days: args.reminder_days.unwrap_or_default(),
        revoke_unreviewed: args.revoke_unreviewed,
        next_at_ms: 0,
    };
    let plain = m::PlainRecord { kind: Some(m::plain_record::Kind::AccessReview(review)) };
    let record = Some(pb::Record { kind: Some(pb::record::Kind::Plain(plain)) });
    let records = vec![pb::WantedRecord { record, only_if_missing: true, ..Default::default() }];
    let request = pb::ApplyRequest { options: args.write.options(), records, ..Default::default() };
    let answer = session.send(request).await?;
    ensure!(
        answer.unchanged == 0,
        "access review {id} already exists: change it with `ctl edit access-review {id}`"
    );
    let sentence =
        format!("access review {id} is created; `ctl compliance review start {id}` opens a campaign now");
    session.report_write(&sentence, answer.result, json!({"access_review": id}))
}

async fn start(session: &Session, review: RecordArgs, write: WriteArgs) -> anyhow::Result<()> {
    let request =
        pb::StartCampaignRequest { options: write.options(), tenant: review.tenant, review: review.id };
    let answer = session.send(request).await?;
    let Some(m::ReviewCampaign { id, grants, deadline_ms, .. }) = answer.campaign else {
        let sentence = "a campaign has opened: `ctl compliance review list` shows it";
        return session.report_write(sentence, answer.result, json!({}));
    };
    let deadline = time_text(deadline_ms);
    let sentence = format!("campaign {id} has opened; grants: {grants}, deadline: {deadline}\n{id}");
    session.report_write(
        &sentence,
        answer.result,
        json!({"campaign": id, "grants": grants, "deadline": deadline}),
    )
}

async fn list(session: &Session, tenant: String) -> anyhow::Result<()> {
    let request = pb::ListCampaignsRequest { consistency: session.consistency(), tenant };
    let found = session.call_once(request).await?;
    let to_json = |info: pb::CampaignInfo| {
        let mut fields = campaign_fields(&info.campaign.unwrap_or_default());
        fields.insert("status".to_owned(), json!(info.status));
        fields.insert("pending".to_owned(), json!(info.pending));
        fields.insert("pending_for_caller".to_owned(), json!(info.pending_for_caller));
        Value::Object(fields)
    };
    let columns = [
        ("CAMPAIGN", "campaign"),
        ("STATUS", "status"),
        ("DEADLINE", "deadline"),
        ("GRANTS", "grants"),
        ("PENDING", "pending"),
        ("FOR YOU", "pending_for_caller"),
        ("KEPT", "kept"),
        ("REVOKED", "revoked"),
        ("NOT REVIEWED", "not_reviewed"),
        ("AUTO-REVOKED", "auto_revoked"),
    ];
    session.printer.list(&columns, found.campaigns.into_iter().map(to_json).collect())
}

pub(super) fn campaign_fields(campaign: &m::ReviewCampaign) -> serde_json::Map<String, Value> {
    let terms = [
        ("campaign", json!(campaign.id)),
        ("review", json!(campaign.review)),
        ("title", json!(campaign.title)),
        ("revision", json!(campaign.revision)),
        ("opened_at", json!(time_text(campaign.opened_at_ms))),
        ("deadline", json!(time_text(campaign.deadline_ms))),
        ("closed_at", json!((campaign.closed_at_ms > 0).then(|| time_text(campaign.closed_at_ms)))),
        ("grants", json!(campaign.grants)),
    ];
    let count = |name: &'static str| (name, json!(campaign.outcomes.get(name).copied().unwrap_or(0)));
    let counts = ReviewOutcome::ALL.iter().map(|outcome| count(outcome.name()));
    terms.into_iter().chain(counts).map(|(name, value)| (name.to_owned(), value)).collect()
}
