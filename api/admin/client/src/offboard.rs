//! Offboards a person. Their record stays, disabled, so they cannot log in again and their history keeps its name.

use only1mcp_proto::admin as pb;
use only1mcp_proto::model::{ApiKeyInfo, PrincipalKind};
use tonic::Status;

use crate::AdminClient;

pub struct Offboarded {
    pub principal: String,
    /// The ids of the API keys that were revoked. Disabling has ended the logins, and runs end with their keys.
    pub revoked_keys: Vec<String>,
    /// The ids of the keys whose secrets the person has seen, and that stay valid because work depends on them.
    pub issued_keys: Vec<String>,
    /// That of the last write, with the warnings of all.
    pub result: Option<pb::WriteResult>,
}

impl AdminClient {
    /// Disables a principal on all nodes. Then revokes its keys, and those that it has issued to other people without
    /// being an administrator. Repeating it after an error is safe.
    pub async fn offboard(&self, tenant: &str, id: &str) -> Result<Offboarded, Status> {
        let options = |if_revision| Some(pb::WriteOptions { wait: true, if_revision, ..Default::default() });
        let record = self.principal_record(tenant, id).await?;
        let mut principal = record.principal.unwrap_or_default();
        let (tenant, id) = (principal.tenant.clone(), principal.id.clone());
        // Also if a directory has disabled it, so that the directory cannot enable it again.
        principal.enabled = false;
        let request = pb::UpdatePrincipalRequest {
            options: options(Some(record.revision)),
            principal: Some(principal),
        };
        let mut results = Vec::from_iter(self.call(request).await?.result);
        let (mut revoked_keys, mut issued_keys, mut names) = (Vec::new(), Vec::new(), Vec::new());
        let mut keys = self.keys_seen_by(&tenant, &id).await?;
        // A revocation warns of the valid keys that were made with it, so the newest go first.
        keys.sort_by_key(|key| std::cmp::Reverse(key.created_at_ms));
        for key in keys {
            if key.principal == id || self.is_issued_to_person(&key).await? {
                revoked_keys.push(key.id);
            } else {
                names.push(format!("{} of {}", key.id, key.principal));
                issued_keys.push(key.id);
            }
        }
        for key_id in revoked_keys.iter().cloned() {
            // Successors that the person may hold are in the list themselves.
            let (tenant, end_successors) = (tenant.clone(), Some(false));
            let request = pb::RevokeKeyRequest {
                options: options(None),
                tenant,
                key_id,
                end_successors,
                ..Default::default()
            };
            results.extend(self.call(request).await?.result);
        }
        let mut warnings: Vec<String> = results.iter().flat_map(|result| result.warnings.clone()).collect();
        if !names.is_empty() {
            let names = names.join(", ");
            warnings
                .push(format!("{id} has seen the secrets of keys that stay valid, so rotate them: {names}"));
        }
        let result = results.pop().map(|last| pb::WriteResult { warnings, ..last });
        Ok(Offboarded { principal: id, revoked_keys, issued_keys, result })
    }

    async fn principal_record(&self, tenant: &str, id: &str) -> Result<pb::PrincipalRecord, Status> {
        let request = pb::GetPrincipalRequest {
            tenant: tenant.to_owned(),
            principal: id.to_owned(),
            consistency: None,
        };
        Ok(self.call(request).await?.record.unwrap_or_default())
    }

    /// Returns the valid keys that are the principal's own, or that it has issued.
    async fn keys_seen_by(&self, tenant: &str, id: &str) -> Result<Vec<ApiKeyInfo>, Status> {
        let all = pb::ListKeysRequest { tenant: tenant.to_owned(), ..Default::default() };
        let own = self.list_all(pb::ListKeysRequest { principal: id.to_owned(), ..all.clone() }).await?;
        let own: Vec<String> = own.into_iter().filter_map(|record| Some(record.key?.id)).collect();
        let is_seen = |key: &ApiKeyInfo| {
            let terms = key.terms.clone().unwrap_or_default();
            let issuer = terms.issued_by.map(|by| format!("{}/{}", by.tenant, by.principal));
            match issuer.or(terms.made_by) {
                Some(by) => by == format!("{tenant}/{id}"),
                // A key from before feature level 37 names only the keys that it was made with.
                None => terms.made_with.iter().any(|used| own.contains(used)),
            }
        };
        let statuses = ["active", "rotating", "waiting"].map(str::to_owned).to_vec();
        let valid = self.list_all(pb::ListKeysRequest { statuses, ..all }).await?;
        let keys = valid.into_iter().filter_map(|record| record.key);
        Ok(keys
            .filter(|key| key.principal == id || (key.login.is_none() && key.token.is_none() && is_seen(key)))
            .collect())
    }

    /// Whether the key is a person's, and from an issuer who was no administrator.
    async fn is_issued_to_person(&self, key: &ApiKeyInfo) -> Result<bool, Status> {
        if key.terms.as_ref().is_none_or(|terms| terms.issued_by.is_none()) {
            return Ok(false);
        }
        let owner = self.principal_record(&key.tenant, &key.principal).await?.principal;
        Ok(owner.is_some_and(|owner| owner.kind() != PrincipalKind::Service))
    }
}
