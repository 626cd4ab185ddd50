//! The commands of `ctl principal` that help a person in, or act as one.

use clap::Subcommand;
use only1mcp_proto::admin as pb;
use serde_json::json;

use super::principal::PrincipalRef;
use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::parse::{duration, time_text};

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Creates a link with which a person sets or resets their password.
    ///
    /// It works once, within three days, and is sent by email if the tenant has a sender. Second factors are kept. If the
    /// person has a password and more rights than you, the link is only mailed.
    Invite {
        #[command(flatten)]
        who: PrincipalRef,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Unlocks an account after too many wrong passwords or codes.
    Unlock {
        #[command(flatten)]
        who: PrincipalRef,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Removes a person's second factors, for example after a lost phone, and revokes their login sessions.
    ///
    /// You must have logged in with a second factor (`ctl login`), or be an operator. You cannot reset your own.
    Reset {
        #[command(flatten)]
        who: PrincipalRef,
        /// Also remove the password and send a new invitation: after a theft, or if the person had only a passkey.
        #[arg(long)]
        invite: bool,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Prints a short-lived key with which you act as a person.
    ///
    /// The audit trail names you both, and the person is notified. `ctl key revoke` revokes the key early.
    RunAs {
        #[command(flatten)]
        who: PrincipalRef,
        /// The reason, such as a ticket number. The person sees it.
        #[arg(long)]
        reason: String,
        /// The key's lifetime; four hours at most.
        #[arg(long, default_value = "30m", value_parser = duration)]
        ttl: u64,
        #[command(flatten)]
        write: WriteArgs,
    },
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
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
    let PrincipalRef { tenant, id } = who;
    let request = pb::ResetCredentialRequest {
        options: write.options(),
        tenant,
        principal: id.clone(),
        factors,
        invite,
        invite_to_provider: String::new(),
    };
    let answer = session.send(request).await?;
    let link = Some(answer.invitation).filter(|link| !link.is_empty());
    anyhow::ensure!(
        !invite || link.is_some() || answer.not_mailed.is_empty(),
        "{id} has more rights than you, so the link can only be mailed, which failed: {}",
        answer.not_mailed
    );
    let done = if invite && link.is_none() { "is invited by email" } else { done };
    let shown =
        link.as_ref().map(|link| format!("; the link is shown only once\n{link}")).unwrap_or_default();
    let mailed = (factors || invite) && was_mailed(&id, &answer.not_mailed);
    let record = json!({"principal": id, "invitation": link, "mailed": mailed});
    session.report_write(&format!("{id} {done}{shown}"), answer.result, record)
}

async fn run_as(
    session: &Session,
    PrincipalRef { tenant, id }: PrincipalRef,
    (reason, ttl_ms): (String, u64),
    write: WriteArgs,
) -> anyhow::Result<()> {
    let request =
        pb::RunAsRequest { options: write.options(), tenant, principal: id.clone(), reason, ttl_ms };
    let answer = session.send(request).await?;
    let (until, mailed) = (time_text(answer.expires_at_ms), was_mailed(&id, &answer.not_mailed));
    let record = json!({"id": answer.key_id, "key": answer.key, "expires_at": until, "mailed": mailed});
    let sentence = format!("key {} acts as {id} until {until}\n{}", answer.key_id, answer.key);
    session.report_write(&sentence, answer.result, record)
}

/// Says so if not.
fn was_mailed(person: &str, why_not: &str) -> bool {
    if !why_not.is_empty() {
        eprintln!("no mail was sent to {person}: {why_not}");
    }
    why_not.is_empty()
}
