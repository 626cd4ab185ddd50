//! Offboards a person. Their record stays, disabled, so they cannot log in again and their history keeps its name.

use only1mcp_proto::admin as pb;
use tonic::Status;

use crate::AdminClient;

pub struct Offboarded {
    pub principal: String,
    /// The ids of the API keys that were revoked. Disabling has ended the logins, and runs end with their keys.
    pub revoked_keys: Vec<String>,
    /// That of the last write, with the warnings of all. `None` if nothing was left to do.
    pub result: Option<pb::WriteResult>,
}

impl AdminClient {
    /// Disables a principal on all nodes, and then revokes its keys. Repeating it after an error is safe.
    pub async fn offboard(&self, tenant: &str, id: &str) -> Result<Offboarded, Status> {
        let tenant = || tenant.to_owned();
        let options = |if_revision| Some(pb::WriteOptions { wait: true, if_revision, ..Default::default() });
        let request =
            pb::GetPrincipalRequest { tenant: tenant(), principal: id.to_owned(), consistency: None };
        let record = self.call(request).await?.record.unwrap_or_default();
        let mut principal = record.principal.unwrap_or_default();
        let (id, mut results) = (principal.id.clone(), Vec::new());
        if std::mem::take(&mut principal.enabled) {
            let request = pb::UpdatePrincipalRequest {
                options: options(Some(record.revision)),
                principal: Some(principal),
            };
            results.extend(self.call(request).await?.result);
        }
        let statuses = ["active", "rotating", "waiting"].map(str::to_owned).to_vec();
        let request =
            pb::ListKeysRequest { tenant: tenant(), principal: id.clone(), statuses, ..Default::default() };
        let revoked_keys: Vec<String> =
            self.list_all(request).await?.into_iter().filter_map(|record| Some(record.key?.id)).collect();
        for key_id in revoked_keys.iter().cloned() {
            let request = pb::RevokeKeyRequest {
                options: options(None),
                tenant: tenant(),
                key_id,
                ..Default::default()
            };
            results.extend(self.call(request).await?.result);
        }
        let warnings = results.iter().flat_map(|result| result.warnings.clone()).collect();
        let result = results.pop().map(|last| pb::WriteResult { warnings, ..last });
        Ok(Offboarded { principal: id, revoked_keys, result })
    }
}
