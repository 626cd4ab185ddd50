//! What the replicated state holds about a person.

use only1mcp_domain::audit::RetentionClass;
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::ledger::{AccountKey, LimitId, limit_of_account};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{AnyRecord, ApiKey, Confidential, Dimension, Measure, RetentionDays};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::state::State;
use only1mcp_files::to_complete_value;
use only1mcp_files::values::time_text;
use only1mcp_proto::admin as pb;
use only1mcp_proto::codec::{HIDDEN_SECRET, write_plain};
use only1mcp_proto::model as m;
use pb::record::Kind;
use serde_json::{Map, Value, json};

use super::mentions::mentions;
use super::{ExportWriter, Person, sections};
use crate::json;

/// The encrypted texts of records, by who may read them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Encrypted {
    /// SCIM attributes and the phone number.
    Profile,
    /// The arguments of a call that awaits approval.
    Arguments,
}

/// Returns the plaintext, or else a status such as `withheld`.
type Decrypt<'a> = &'a mut dyn FnMut(Encrypted, &Confidential) -> Result<String, String>;

fn write_account(
    writer: &mut ExportWriter,
    person: &Person,
    status: &pb::GetSubjectResponse,
    account: Option<(m::Principal, u64)>,
) {
    let mut status = json::subject(status);
    if person.is_own {
        json::remove(&mut status, "hold");
    }
    let account = account.map(|(principal, revision)| json::principal(&principal, revision));
    writer.object(&sections::PRINCIPAL, &account.unwrap_or_default());
    writer.object(&sections::SUBJECT, &status);
}

/// Writes the person's records. `account` is the decrypted principal with its revision, unless it was deleted.
pub fn write_records(
    writer: &mut ExportWriter,
    (state, person): (&State, &Person),
    status: &pb::GetSubjectResponse,
    account: Option<(m::Principal, u64)>,
    decrypt: Decrypt<'_>,
) {
    let records = Records { state, person };
    write_account(writer, person, status, account);
    writer.list(&sections::PURPOSES, records.purposes());
    writer.object(&sections::RETENTION, &retention(&state.retention.days));
    writer.object(&sections::SCIM, &records.scim(decrypt).unwrap_or_default());
    writer.object(&sections::CREDENTIAL, &records.credential(decrypt).unwrap_or_default());
    writer.list(&sections::ACCOUNTS, records.linked_accounts());
    writer.list(&sections::GRANTS, records.grants());
    writer.list(&sections::KEYS, records.keys().into_iter().map(|key| complete(Kind::ApiKey(key.into()))));
    writer.list(&sections::APPROVALS, records.approvals(decrypt));
    writer.list(&sections::MENTIONS, mentions(state, person));
    writer.list(&sections::USAGE, records.usage());
    if !person.is_own {
        writer.list(&sections::MONITORING, records.monitoring());
    }
}

fn complete(kind: Kind) -> Value {
    to_complete_value(&pb::Record { kind: Some(kind) }).unwrap_or_default()
}

/// Returns all fields of a record of a kind without a table of its own, except its secrets.
fn plain(record: impl Into<AnyRecord>) -> Value {
    let Some(mut message) = write_plain(&record.into()) else { return Value::Null };
    message.replace_secrets(|_| HIDDEN_SECRET.to_owned());
    complete(Kind::Plain(message))
}

/// Returns an encrypted JSON text as a value, or `{"status": …}` if it cannot be shown.
fn decrypted(decrypt: Decrypt<'_>, what: Encrypted, text: &Confidential) -> Result<Value, Value> {
    if text.size_bytes() == 0 {
        return Ok(Value::Null);
    }
    let text = decrypt(what, text).map_err(|status| json!({"status": status}))?;
    Ok(serde_json::from_str(&text).unwrap_or_default())
}

fn retention(days: &RetentionDays) -> Value {
    let classes = RetentionClass::ALL.map(|class| (class.name().to_owned(), json!(days.of(class))));
    let mut all = Map::from_iter(classes);
    let costs = if days.costs == 0 { json!("unlimited") } else { json!(days.costs) };
    all.insert(RetentionDays::COSTS.to_owned(), costs);
    Value::Object(all)
}

struct Records<'a> {
    state: &'a State,
    person: &'a Person,
}

impl Records<'_> {
    fn record_id(&self) -> RecordId {
        (&self.person.id).into()
    }

    fn purposes(&self) -> Vec<Value> {
        let activities = of_tenant(&self.state.plain.processing_activities, &self.person.tenant);
        let shown = activities.filter(|activity| activity.gateway).map(|activity| {
            let mut shown = plain(activity.clone());
            json::remove(&mut shown, "gateway");
            json::remove(&mut shown, "upstreams");
            shown
        });
        shown.collect()
    }

    fn scim(&self, decrypt: Decrypt<'_>) -> Option<Value> {
        let (records, tenant) = (&self.state.plain, &self.person.tenant);
        let user = &records.scim_users.get(&(tenant.clone(), self.record_id()))?.value;
        let name = |id: &String| {
            let group = records.scim_groups.get(&(tenant.clone(), RecordId::new(id).ok()?))?;
            Some(group.value.name.clone())
        };
        let groups: Vec<String> = user.groups.iter().filter_map(name).collect();
        let (Ok(profile) | Err(profile)) = decrypted(decrypt, Encrypted::Profile, &user.profile);
        Some(json!({
            "provider": user.provider.as_str(),
            "active": user.active,
            "deleted": user.deleted,
            "groups": groups,
            "profile": profile,
        }))
    }

    /// Of the encrypted part it shows the phone number alone: the rest are secrets.
    fn credential(&self, decrypt: Decrypt<'_>) -> Option<Value> {
        let key = (self.person.tenant.clone(), self.record_id());
        let credential = &self.state.plain.credentials.get(&key)?.value;
        let phone = match decrypted(decrypt, Encrypted::Profile, &credential.secrets) {
            Ok(secrets) => secrets.get("phone").cloned().unwrap_or_default(),
            Err(status) => status,
        };
        let locks = credential.locked_until.iter().map(|(name, ms)| (name.clone(), json!(time_text(*ms))));
        let locked_until = Value::Object(locks.collect());
        Some(json!({
            "methods": credential.methods,
            "phone": phone,
            "invited_at": (credential.invited_at_ms > 0).then(|| time_text(credential.invited_at_ms)),
            "failures": credential.failures,
            "locked_until": locked_until,
        }))
    }

    fn linked_accounts(&self) -> Vec<Value> {
        let (state, Person { tenant, id, .. }) = (self.state, self.person);
        let links = state.lookup.links_of(tenant, id);
        let links = links.filter_map(|link| state.plain.links.get(&(tenant.clone(), link.clone())));
        let links = links.map(|link| json!({"kind": "provider", "at": link.value.provider.as_str()}));
        let logins = of_tenant(&state.plain.upstream_logins, tenant).filter(|login| login.principal == *id);
        let leases = state.leases_of(tenant, id).map(|lease| {
            let (status, last_login) = (lease.status.name(), time_text(lease.logged_in_at_ms));
            json!({"kind": "lease", "at": lease.provider.as_str(), "status": status, "last_login": last_login})
        });
        links
            .chain(leases)
            .chain(logins.map(|login| json!({"kind": "upstream", "at": login.upstream.as_str()})))
            .collect()
    }

    fn grants(&self) -> Vec<Value> {
        let (state, Person { tenant, id, .. }) = (self.state, self.person);
        let grants = state.lookup.grants_of(tenant, id);
        let grants = grants.filter_map(|grant| state.grants.get(&(tenant.clone(), grant.clone())));
        let shown = grants.map(|grant| {
            let mut shown = complete(Kind::Grant((&grant.value).into()));
            let last_used = state.grant_last_used(&grant.value);
            json::set(&mut shown, "last_used_at", last_used.map(|at| time_text(at.0)));
            shown
        });
        shown.collect()
    }

    fn keys(&self) -> Vec<&ApiKey> {
        let ids = self.state.lookup.keys_of(&self.person.tenant, &self.person.id);
        ids.filter_map(|id| self.state.api_keys.get(id)).map(|key| &key.value).collect()
    }

    fn approvals(&self, decrypt: Decrypt<'_>) -> Vec<Value> {
        let (state, Person { tenant, id, .. }) = (self.state, self.person);
        let mut all = Vec::new();
        for approval in state.lookup.approvals_of(tenant, id).filter_map(|id| state.approval(tenant, id)) {
            let mut shown = plain(approval.clone());
            let (Ok(arguments) | Err(arguments)) =
                decrypted(decrypt, Encrypted::Arguments, &approval.secrets);
            json::set(&mut shown, "wanted", format!("{} {}", approval.wanted.kind(), approval.wanted.name()));
            json::set(&mut shown, "arguments", arguments);
            all.push(shown);
        }
        all
    }

    /// Returns the accounts that count the person's calls alone.
    fn usage(&self) -> Vec<Value> {
        let (state, Person { tenant, id, .. }) = (self.state, self.person);
        let own = state.account_subject(tenant, id);
        let is_own = |key: &AccountKey| match &key.limit {
            LimitId::Budget(budget) => {
                state.budgets.get(&(tenant.clone(), budget.clone())).is_some_and(|found| {
                    found.value.scope.principal.as_ref() == Some(id)
                        || (found.value.per == Some(Dimension::Principal) && key.subject == own)
                })
            }
            _ => key.subject == own,
        };
        let accounts = state.ledger.accounts.iter().filter(|(key, _)| key.tenant == *tenant && is_own(key));
        let shown = accounts.filter_map(|(key, account)| {
            let (used, unit) = match limit_of_account(state, key)?.measure {
                Measure::Cost => (PicoUsd(account.posted).to_string(), "USD"),
                Measure::Tokens => (account.posted.to_string(), "tokens"),
                Measure::Calls => (account.posted.to_string(), "calls"),
            };
            Some(json!({"limit": key.limit.to_string(), "since": time_text(key.start.0), "used": used, "unit": unit}))
        });
        shown.collect()
    }

    /// Returns what alerts and flow rules have noted about the person and the person's keys.
    fn monitoring(&self) -> Vec<Value> {
        let (records, Person { tenant, id, .. }) = (&self.state.plain, self.person);
        let keys = self.keys();
        let is_named = |subject: &str| {
            self.person.is_in(subject) || keys.iter().any(|key| subject.contains(key.id.as_str()))
        };
        let exposures = of_tenant(&records.exposures, tenant).filter(|one| one.principal == *id);
        let baselines = of_tenant(&records.baselines, tenant).filter(|one| is_named(&one.subject));
        let instances = of_tenant(&records.alert_instances, tenant).filter(|one| is_named(&one.subject));
        let all = exposures
            .map(|one| ("exposure", plain(one.clone())))
            .chain(baselines.map(|one| ("baseline", plain(one.clone()))))
            .chain(instances.map(|one| ("alert_instance", plain(one.clone()))));
        let shown = all.map(|(kind, mut shown)| {
            json::set(&mut shown, "kind", kind);
            shown
        });
        shown.collect()
    }
}
