//! The commands of `ctl principal` that help a person in, or act as one.

use clap::Subcommand;
use only1mcp_proto::admin as pb;
use serde_json::json;

use super::parse::{duration, time_text};
use super::principal::Who;
use super::session::Session;
use super::write::WriteArgs;

#[derive(Subcommand, Debug)]
pub(super) enum Command {
    /// Makes a link with which a person chooses a password, for the first time or after forgetting it.
    ///
    /// It works once, within three days, and is mailed if the tenant has a sender. Second factors stay.
    Invite {
        #[command(flatten)]
        who: Who,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Lifts the locks that wrong passwords or codes have caused.
    Unlock {
        #[command(flatten)]
        who: Who,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Takes a person's second factors away, such as after a lost telephone, and ends its logins.
    ///
    /// You must have shown a second factor yourself (`ctl login`), or be an operator. Nobody resets their own.
    Reset {
        #[command(flatten)]
        who: Who,
        /// Also take the password away and invite the person anew: after a theft, or for who had a passkey alone.
        #[arg(long)]
        invite: bool,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Prints a key with which you act as a person for a while.
    ///
    /// The audit trail names you both, and the person is told. `ctl key revoke` ends it early.
    RunAs {
        #[command(flatten)]
        who: Who,
        /// Why, such as the number of a ticket. The person reads it.
        #[arg(long)]
        reason: String,
        /// How long; four hours at most.
        #[arg(long, default_value = "30m", value_parser = duration)]
        ttl: u64,
        #[command(flatten)]
        write: WriteArgs,
    },
}

pub(super) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    let (who, write, factors, invite, done) = match command {
        Command::Invite { who, write } => (who, write, false, true, "is invited"),
        Command::Unlock { who, write } => (who, write, false, false, "is unlocked"),
        Command::Reset { who, invite, write } => {
            (who, write, true, invite, "has no second factors and no logins")
        }
        Command::RunAs { who, reason, ttl, write } => {
            return run_as(session, who, (reason, ttl), write).await;
        }
    };
    let Who { tenant, id } = who;
    let request = pb::ResetCredentialRequest {
        options: write.options(),
        tenant,
        principal: id.clone(),
        factors,
        invite,
    };
    let answer =
        session.send(|| async { session.principals().reset_credential(request.clone()).await }).await?;
    let link = invite.then_some(answer.invitation);
    let shown =
        link.as_ref().map(|link| format!("; the link is shown this once\n{link}")).unwrap_or_default();
    let mailed = (factors || invite) && was_mailed(&id, &answer.not_mailed);
    let record = json!({"principal": id, "invitation": link, "mailed": mailed});
    session.report_write(&format!("{id} {done}{shown}"), answer.result, record)
}

async fn run_as(
    session: &Session,
    Who { tenant, id }: Who,
    (reason, ttl_ms): (String, u64),
    write: WriteArgs,
) -> anyhow::Result<()> {
    let request =
        pb::RunAsRequest { options: write.options(), tenant, principal: id.clone(), reason, ttl_ms };
    let answer = session.send(|| async { session.principals().run_as(request.clone()).await }).await?;
    let (until, mailed) = (time_text(answer.expires_at_ms), was_mailed(&id, &answer.not_mailed));
    let record = json!({"id": answer.key_id, "key": answer.key, "expires_at": until, "mailed": mailed});
    let sentence = format!("key {} acts as {id} until {until}\n{}", answer.key_id, answer.key);
    session.report_write(&sentence, answer.result, record)
}

/// Says so if not.
fn was_mailed(person: &str, why_not: &str) -> bool {
    if !why_not.is_empty() {
        eprintln!("{person} got no mail: {why_not}");
    }
    why_not.is_empty()
}
