//! Offboards everybody who has an address. A rehire, external tokens and earlier versions can leave several.

use only1mcp_proto::admin as pb;
use tonic::{Code, Status};

use crate::AdminClient;
use crate::offboard::Offboarded;

impl AdminClient {
    /// Like [`AdminClient::offboard`], for an id or an address. The result names the first principal, and warns of the others.
    pub async fn offboard_all(&self, tenant: &str, name: &str) -> Result<Offboarded, Status> {
        let refusal = match Box::pin(self.offboard(tenant, name)).await {
            Err(status) if status.code() == Code::InvalidArgument && name.contains('@') => status,
            Err(status) if status.code() == Code::NotFound && name.contains('@') => {
                let message = format!(
                    "{}. A changed address is learned at the next login: use the earlier one, or find the person in the list",
                    status.message()
                );
                let (details, metadata) = (status.details().to_vec().into(), status.metadata().clone());
                return Err(Status::with_details_and_metadata(Code::NotFound, message, details, metadata));
            }
            done => return done,
        };
        let request = pb::ListPrincipalsRequest {
            tenant: tenant.to_owned(),
            search: name.to_owned(),
            ..Default::default()
        };
        // The refusal names the ids, for a caller who may not list people.
        let Ok(found) = self.list_all(request).await else { return Err(refusal) };
        let mut holders: Vec<_> = found.into_iter().filter_map(|record| record.principal).collect();
        holders.retain(|one| {
            one.email.eq_ignore_ascii_case(name)
                && one.kind() != only1mcp_proto::model::PrincipalKind::Service
        });
        holders.sort_by_key(|one| !one.enabled);
        let Some((first, others)) = holders.split_first() else { return Err(refusal) };
        let mut all = Box::pin(self.offboard(tenant, &first.id)).await?;
        for other in others {
            let done = Box::pin(self.offboard(tenant, &other.id)).await?;
            all.revoked_keys.extend(done.revoked_keys);
            all.issued_keys.extend(done.issued_keys);
            let earlier = all.result.take().unwrap_or_default();
            let mut result =
                done.result.unwrap_or_else(|| pb::WriteResult { warnings: Vec::new(), ..earlier.clone() });
            result.warnings.extend(earlier.warnings);
            result.warnings.push(format!("{} has the same address, and is offboarded too", other.id));
            all.result = Some(result);
        }
        Ok(all)
    }
}
