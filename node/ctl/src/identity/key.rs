//! `ctl key`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::TokenRule;
use serde_json::{Value, json};

use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::parse::{duration_or_seconds, lifetime_ms, past_time, time_text};

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Creates an API key. It is shown only once.
    Create {
        /// The principal that uses the key. Without it, you create a self-service key for yourself, if your tenant's
        /// login policy allows that. Such a key needs a label, only calls tools, and always expires.
        #[arg(long, required_unless_present = "label")]
        principal: Option<String>,
        #[arg(long, default_value = "", requires = "principal")]
        tenant: String,
        /// The purpose of the key.
        #[arg(long, default_value = "")]
        label: String,
        /// How long the key is valid, such as 90d, which a rotation renews; or its end date, such as 2027-12-31, which
        /// no rotation extends. It never expires by default. A self-service key lasts as long as the policy allows.
        #[arg(long, value_parser = Ttl::parse)]
        ttl: Option<Ttl>,
        /// The time beyond which no rotation extends the key, such as 2027-06-30 or 180d; none by default.
        #[arg(long, value_name = "TIME", value_parser = lifetime_ms, requires = "principal")]
        renewable_until: Option<u64>,
        /// Limit the key to this project. May be repeated.
        #[arg(long)]
        project: Vec<String>,
        /// Limit the key to tools that match this pattern. Such a key cannot administer anything. May be repeated.
        #[arg(long)]
        tool: Vec<String>,
        #[command(flatten)]
        token: TokenArgs,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Lists API keys, without their secrets. Without the permission GlobalRead, it lists your own keys and logins.
    List {
        #[arg(long, default_value = "")]
        tenant: String,
        /// Only this principal's keys; everybody's by default.
        #[arg(long, default_value = "")]
        principal: String,
        /// Only keys with this status. May be repeated.
        #[arg(long, value_parser = ["active", "rotating", "waiting", "expired", "revoked"])]
        status: Vec<String>,
    },
    /// Replaces a key. The new one is shown only once.
    Rotate {
        /// The id of the old key, or the whole key.
        #[arg(value_parser = key_id)]
        id: String,
        #[arg(long, default_value = "")]
        tenant: String,
        /// How long the old key stays valid, such as 1h, or the time at which it expires.
        #[arg(long, value_parser = lifetime_ms, default_value = "0s")]
        overlap: u64,
        /// How long the new key is valid, or its end date, which no rotation extends; by default, the lifetime that the
        /// old key was created with. Without the permission UserModify, that is also the maximum.
        #[arg(long, value_parser = Ttl::parse)]
        ttl: Option<Ttl>,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Revokes a key immediately. Your own keys and logins need no permission.
    ///
    /// If it is valid and its holder has rotated it, its successors end too. After other rotations by somebody else, you
    /// must choose. The keys that it issued stay valid, and are named. After a leak, pass --leaked.
    #[command(visible_aliases = ["delete", "remove"])]
    Revoke {
        /// The id of the key, or the whole key.
        #[arg(value_parser = key_id)]
        id: String,
        #[arg(long, default_value = "")]
        tenant: String,
        /// Somebody else may have the key. Also end the successors, keys, invitations and passwords that it has
        /// produced, except the credential that you use, and disconnect its owner's accounts at upstreams.
        #[arg(long)]
        leaked: bool,
        /// The earliest time of the leak, such as 2026-12-31 or 3d. What the key produced before stays valid. Required
        /// if it has issued credentials to others.
        #[arg(long, visible_alias = "from", value_name = "TIME", value_parser = past_time, requires = "leaked")]
        since: Option<u64>,
        /// Also end the keys that have replaced it by rotation.
        #[arg(long, conflicts_with_all = ["leaked", "keep_successors"])]
        with_successors: bool,
        /// End only this key, although it was rotated.
        #[arg(long, conflicts_with = "leaked")]
        keep_successors: bool,
        #[command(flatten)]
        write: WriteArgs,
    },
}

/// The value of `--ttl`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ttl {
    ms: u64,
    /// It was given as a time, which also binds the key's successors.
    is_final: bool,
}

impl Ttl {
    fn parse(text: &str) -> Result<Self, String> {
        Ok(Self { ms: lifetime_ms(text)?, is_final: duration_or_seconds(text).is_err() })
    }

    fn final_ms(self) -> Option<u64> {
        self.is_final.then_some(self.ms)
    }
}

/// Takes the id out of a whole key, so that its secret is neither sent nor printed. It never fails, because clap would
/// repeat the value.
pub(crate) fn key_id(text: &str) -> Result<String, std::convert::Infallible> {
    Ok(only1mcp_domain::secret::without_secret(text).to_owned())
}

/// Creates a key that is authenticated by signed tokens instead of a secret.
#[derive(Args, Debug)]
pub(crate) struct TokenArgs {
    /// Create a key without a secret, authenticated by JWTs of this issuer: the `iss` of the tokens, such as
    /// https://token.actions.githubusercontent.com.
    #[arg(long, value_name = "URL", requires_all = ["principal", "token_audience", "token_claim"])]
    token_issuer: Option<String>,
    /// The audience (`aud`) that the tokens must have.
    #[arg(long, value_name = "TEXT", requires = "token_issuer")]
    token_audience: Option<String>,
    /// A claim that the tokens must have, such as sub=system:serviceaccount:tools:runner. `*` stands for any
    /// characters. May be repeated; all must match.
    #[arg(long, value_name = "NAME=PATTERN", requires = "token_issuer")]
    token_claim: Vec<String>,
    /// A file with the issuer's public keys, a JWK set, for an issuer that the nodes cannot reach.
    #[arg(long, value_name = "FILE", requires = "token_issuer")]
    token_keys: Option<PathBuf>,
}

impl TokenArgs {
    fn rule(self) -> anyhow::Result<Option<TokenRule>> {
        let (Some(issuer), Some(audience)) = (self.token_issuer, self.token_audience) else {
            return Ok(None);
        };
        let jwks = match &self.token_keys {
            Some(file) => only1mcp_text::read(file)?.to_string(),
            None => String::new(),
        };
        let claim = |text: &String| match text.split_once('=') {
            Some((name, pattern)) if !name.is_empty() => Ok((name.to_owned(), pattern.to_owned())),
            _ => Err(anyhow::anyhow!("--token-claim {text:?} is not NAME=PATTERN")),
        };
        let claims = self.token_claim.iter().map(claim).collect::<anyhow::Result<_>>()?;
        Ok(Some(TokenRule { issuer, audience, claims, jwks }))
    }
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Create { principal: None, label, ttl, project, tool, write, .. } => {
            anyhow::ensure!(
                !label.is_empty(),
                "give --label to create a key for yourself, or --principal for anybody's key"
            );
            let request = pb::CreateOwnKeyRequest {
                options: write.options(),
                label,
                ttl_ms: ttl.map_or(0, |ttl| ttl.ms),
                projects: project,
                tools: tool,
            };
            report_created(session, session.send(request).await?, None)
        }
        Command::Create {
            principal: Some(principal),
            tenant,
            label,
            ttl,
            renewable_until,
            project,
            tool,
            token,
            write,
        } => {
            let request = pb::CreateKeyRequest {
                options: write.options(),
                tenant,
                principal,
                label,
                ttl_ms: ttl.map_or(0, |ttl| ttl.ms),
                projects: project,
                tools: tool,
                token: token.rule()?,
                renewable_for_ms: renewable_until.or(ttl.and_then(Ttl::final_ms)).unwrap_or_default(),
            };
            report_created(session, session.send(request.clone()).await?, request.token.as_ref())
        }
        Command::List { tenant, principal, status } => list(session, tenant, principal, &status).await,
        Command::Rotate { id, tenant, overlap, ttl, write } => {
            let request = pb::RotateKeyRequest {
                options: write.options(),
                tenant,
                key_id: id,
                overlap_ms: overlap,
                renewable_for_ms: ttl.and_then(Ttl::final_ms).unwrap_or_default(),
                ttl_ms: ttl.map_or(0, |ttl| ttl.ms),
            };
            let answer = session.send(request).await?;
            let until = time_text(answer.old_valid_until_ms);
            let record = json!({
                "id": answer.key_id, "key": answer.key, "old_valid_until": until,
                "expires_at": answer.expires_at_ms.map(time_text),
            });
            let expiry = answer
                .expires_at_ms
                .map(|at| format!(", the new one at {}", time_text(at)))
                .unwrap_or_default();
            let sentence = format!(
                "key {} is created and shown only once; the old one expires at {until}{expiry}\n{}",
                answer.key_id, answer.key
            );
            session.report_write(&sentence, answer.result, record)
        }
        Command::Revoke { id, tenant, leaked, since, with_successors, keep_successors, write } => {
            let request = pb::RevokeKeyRequest {
                options: write.options(),
                tenant,
                key_id: id.clone(),
                leaked,
                since_ms: since,
                end_successors: (with_successors || keep_successors).then_some(with_successors),
            };
            let pb::RevokeKeyResponse { result, produced_keys, invited_people, ended_successors } =
                session.send(request).await?;
            let mut sentence = format!("key {id} is revoked");
            if !ended_successors.is_empty() {
                sentence += &format!("; so are its successors {}", ended_successors.join(", "));
            }
            for (what, ids) in [
                ("the keys", &produced_keys),
                ("the invitations, and any passwords set by them, of", &invited_people),
            ] {
                if leaked && !ids.is_empty() {
                    sentence += &format!("; so are {what} {}", ids.join(", "));
                }
            }
            let record = json!({
                "id": id, "leaked": leaked, "produced_keys": produced_keys, "invited_people": invited_people,
                "ended_successors": ended_successors,
            });
            session.report_write(&sentence, result, record)
        }
    }
}

fn report_created(
    session: &Session,
    answer: pb::CreateKeyResponse,
    token: Option<&TokenRule>,
) -> anyhow::Result<()> {
    let record =
        json!({"id": answer.key_id, "key": answer.key, "expires_at": answer.expires_at_ms.map(time_text)});
    let sentence = match token {
        None => format!("key {} is created and shown only once\n{}", answer.key_id, answer.key),
        Some(rule) => format!("tokens of {} authenticate as key {}", rule.issuer, answer.key_id),
    };
    session.report_write(&sentence, answer.result, record)
}

/// Ends a principal's logins, console sessions and external tokens.
pub(crate) async fn end_logins(
    session: &Session,
    tenant: String,
    principal: String,
    write: WriteArgs,
) -> anyhow::Result<()> {
    let keys = all(session, &tenant, &principal).await?;
    session.require_match(&keys, &tenant, &principal).await?;
    let keys = keys.into_iter();
    let logins = keys
        .filter(|record| ["active", "waiting"].contains(&&*record.status))
        .filter_map(|record| record.key);
    let logins: Vec<String> = logins.filter(|key| key.login.is_some()).map(|key| key.id).collect();
    // This comes first, because one of the logins may be the caller's.
    let request = pb::EndSessionsRequest {
        options: write.options(),
        tenant: tenant.clone(),
        principal: principal.clone(),
    };
    session.send(request).await?;
    for key_id in &logins {
        let request = pb::RevokeKeyRequest {
            options: write.with_new_command_id().options(),
            tenant: tenant.clone(),
            key_id: key_id.clone(),
            ..Default::default()
        };
        session.send(request).await?;
    }
    let sentence = format!("{} logins of {principal} are ended", logins.len());
    session.printer.done(&sentence, &json!({"principal": principal, "ended": logins, "sessions_ended": true}))
}

async fn list(
    session: &Session,
    tenant: String,
    principal: String,
    statuses: &[String],
) -> anyhow::Result<()> {
    let keys = if principal.is_empty() && sees_only_own_keys(session, &tenant).await {
        let request = pb::ListOwnKeysRequest { consistency: session.consistency(), runs: false };
        session.call(request).await?.records
    } else {
        all(session, &tenant, &principal).await?
    };
    let wanted = keys.iter().filter(|key| statuses.is_empty() || statuses.contains(&key.status));
    let records: Vec<Value> = wanted.map(to_json).collect();
    let columns = [
        ("ID", "id"),
        ("PRINCIPAL", "principal"),
        ("LABEL", "label"),
        ("STATUS", "status"),
        ("EXPIRES", "expires_at"),
        ("LAST USED", "last_used_at"),
        ("PROJECTS", "projects"),
        ("TOOLS", "tools"),
        ("PROVEN BY TOKENS OF", "token_issuer"),
        ("LOGIN BY", "provider"),
        ("ISSUED BY", "issued_by"),
        ("WITHHELD GRANTS", "withheld_grants"),
    ];
    session.require_match(&records, &tenant, &principal).await?;
    session.list_with_names(&tenant, &columns, records).await
}

pub(crate) async fn sees_only_own_keys(session: &Session, tenant: &str) -> bool {
    let caller = session.call_once(pb::WhoAmIRequest::default()).await;
    let caller = caller.ok();
    let methods = caller
        .filter(|caller| tenant.is_empty() || caller.tenant == tenant)
        .map(|caller| caller.methods)
        .unwrap_or_default();
    let may = |name: &str| methods.iter().any(|method| method == name);
    may(pb::self_service_methods::LIST_OWN_KEYS.name) && !may(pb::principals_methods::LIST_KEYS.name)
}

async fn all(session: &Session, tenant: &str, principal: &str) -> anyhow::Result<Vec<pb::KeyRecord>> {
    let request = pb::ListKeysRequest {
        tenant: tenant.to_owned(),
        principal: principal.to_owned(),
        ..Default::default()
    };
    let records = session.list_all(request).await?;
    Ok(records)
}

fn to_json(record: &pb::KeyRecord) -> Value {
    let Some(key) = &record.key else { return Value::Null };
    let terms = key.terms.clone().unwrap_or_default();
    json!({
        "id": key.id,
        "tenant": key.tenant,
        "principal": key.principal,
        "label": key.label,
        "status": record.status,
        "created_at": time_text(key.created_at_ms),
        "expires_at": key.expires_at_ms.map(time_text),
        "revoked_at": key.revoked_at_ms.map(time_text),
        "last_used_at": key.last_used_at_ms.map(time_text),
        "projects": key.projects,
        "tools": key.tools,
        "rotated_from": key.rotated_from,
        "token_issuer": key.token.as_ref().map(|rule| &rule.issuer),
        "token_audience": key.token.as_ref().map(|rule| &rule.audience),
        "token_claims": key.token.as_ref().map(|rule| &rule.claims),
        "provider": key.login.as_ref().map(|login| &login.provider),
        "client": key.login.as_ref().map(|login| &login.client),
        "agent": key.login.as_ref().and_then(|login| login.agent.as_ref()),
        "second_factor": key.login.as_ref().map(|login| login.second_factor),
        "renewed_at": key.login.as_ref().map(|login| time_text(login.renewed_at_ms)),
        "impersonator": key.run_as.as_ref().map(|by| format!("{}/{}", by.tenant, by.principal)),
        "reason": key.run_as.as_ref().map(|by| &by.reason),
        "self_service": key.self_service.is_some(),
        "renewable_until": terms.renewable_until_ms.map(time_text),
        "issued_by": terms.issued_by.as_ref().map(|by| format!("{}/{}", by.tenant, by.principal)),
        "made_by": terms.made_by,
        "withheld_grants": terms.withheld_grants,
        "revision": record.revision,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn end_date_binds_successors_and_a_duration_does_not() {
        let binds = |text| Ttl::parse(text).unwrap().final_ms().is_some();
        assert_eq!(
            ["90d", "3600", "2099-12-31", "2099-12-31T10:00:00Z"].map(binds),
            [false, false, true, true]
        );
    }

    #[test]
    fn create_without_principal_or_label_is_a_usage_error() {
        let exit_code = |line: &str| {
            let command = Command::augment_subcommands(clap::Command::new("key"));
            command.try_get_matches_from(line.split(' ')).err().map(|error| error.exit_code())
        };
        assert_eq!(exit_code("key create"), Some(2));
        assert_eq!(exit_code("key create --label laptop"), None);
        assert_eq!(exit_code("key create --principal ann"), None);
    }
}
