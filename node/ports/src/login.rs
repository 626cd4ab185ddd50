//! Implements the port of logins with the enforcer and the cluster.

use std::net::IpAddr;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_cluster::{Opened, PersonalPort, SecretsPort};
use only1mcp_domain::activity::Refusal;
use only1mcp_domain::command::Entry;
use only1mcp_domain::ids::{ApiKeyId, NodeId, PrincipalId, TenantId};
use only1mcp_domain::model::{Confidential, Principal, Provider, SlotPart, Upstream};
use only1mcp_domain::outcome::Outcome;
use only1mcp_domain::state::State;
use only1mcp_domain::time::{TimestampMs, Zones};
use only1mcp_enforcer::{ClusterPort, Enforcer, SystemZones};
use only1mcp_login::{LoginPort, PolicyView, ProposalError};
use tokio::time::{Duration, Instant, timeout};

/// The longest wait for a majority, and for this node to follow.
const DEADLINE: Duration = Duration::from_secs(5);

/// The port of logins of this node.
pub struct LoginCluster {
    pub enforcer: Arc<Enforcer>,
    pub cluster: Arc<dyn ClusterPort>,
    pub personal: Arc<dyn PersonalPort>,
    pub secrets: Arc<dyn SecretsPort>,
}

impl LoginPort for LoginCluster {
    fn node(&self) -> NodeId {
        self.cluster.node()
    }

    fn state(&self) -> (Arc<State>, TimestampMs) {
        let view = self.enforcer.view();
        (self.secrets.with_values(&view.state), view.now())
    }

    fn policy(&self) -> PolicyView {
        let view = self.enforcer.view();
        PolicyView {
            state: self.secrets.with_values(&view.state),
            policy: view.policy.clone(),
            now: view.now(),
        }
    }

    fn zones(&self) -> &dyn Zones {
        &SystemZones
    }

    fn is_invitation_valid(&self, state: &State, tenant: &TenantId, person: &PrincipalId) -> bool {
        only1mcp_apply::check_inviter(state, tenant, person).is_ok()
    }

    fn refused(&self, refusal: Refusal) {
        self.enforcer.record_refusal(refusal);
    }

    fn wait(&self, index: u64) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            // A login that is still unknown after the timeout is refused.
            let _ = timeout(DEADLINE, self.enforcer.wait_view(index)).await;
        })
    }

    fn propose(&self, mut entry: Entry) -> BoxFuture<'_, Result<u64, ProposalError>> {
        Box::pin(async move {
            let not_now = |why: String| ProposalError::Unavailable(why);
            self.personal.seal_entry(&mut entry).await.map_err(|why| not_now(why.to_string()))?;
            let outcome = self.cluster.propose(entry, Instant::now() + DEADLINE).await;
            match outcome.map_err(|why| not_now(why.to_string()))?? {
                Outcome::Done { log_index } => {
                    self.wait(log_index).await;
                    Ok(log_index)
                }
                _ => Err(not_now("the cluster returned an unexpected response".to_owned())),
            }
        })
    }

    fn catch_up(&self) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            let Some(index) = self.cluster.read_index(Instant::now() + DEADLINE).await else { return false };
            self.wait(index).await;
            self.enforcer.view().applied >= index
        })
    }

    fn open_person(&self, state: &State, person: &Principal) -> Option<Principal> {
        let mut open = Principal { personal: None, ..person.clone() };
        let Some(personal) = &person.personal else { return Some(open) };
        let (fields, attributes) = match self.personal.open(state, SlotPart::After, &personal.slot) {
            Opened::Open { fields, attributes } => (fields, attributes),
            Opened::Erased => return Some(open),
            Opened::Elsewhere(_) | Opened::Sealed => return None,
        };
        let field =
            |wanted: &str| fields.iter().find(|(name, _)| name == wanted).map(|(_, value)| value.clone());
        (open.display_name, open.email) = (field("display_name")?, field("email")?);
        open.attributes.extend(attributes);
        Some(open)
    }

    fn open(&self, state: &State, sealed: &Confidential) -> Option<String> {
        let Some(slot) = &sealed.slot else { return Some(sealed.text.clone()) };
        match self.personal.open(state, SlotPart::Secrets, slot) {
            Opened::Open { fields, .. } => fields.into_iter().next().map(|(_, text)| text),
            // The cluster was restored without its key table.
            Opened::Erased => Some(String::new()),
            Opened::Elsewhere(_) | Opened::Sealed => None,
        }
    }

    fn reveal(&self, state: &State, tenant: &only1mcp_domain::ids::TenantId, text: &str) -> String {
        self.personal.reveal(state, tenant, text)
    }

    fn open_upstream(&self, state: &State, upstream: &Upstream) -> Option<Upstream> {
        let decrypted = Arc::new(self.personal.upstream(state, upstream)?);
        Some(Arc::unwrap_or_clone(self.secrets.upstream(decrypted)))
    }

    fn authenticate(&self, presented: &str, source: Option<IpAddr>) -> Option<ApiKeyId> {
        let (_, _, key) = self.enforcer.authenticate(presented, source).ok()?;
        self.enforcer.key_used(&key);
        Some(key)
    }

    fn failed(&self, provider: Option<&Provider>, source: Option<IpAddr>, cause: &str) {
        match provider {
            Some(provider) => self.enforcer.login_failed(provider, source, cause),
            None => self.enforcer.unauthenticated(source),
        }
    }
}
