//! Finds the records in a command that hold data to be encrypted.

use only1mcp_domain::command::{Command, RecordCommand, RecordWrite};
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::model::{
    AnyRecord, ApprovalStep, Confidential, Incident, Principal, Provisioned, Tenant, Upstream,
};

#[derive(Default)]
pub(super) struct Encryptable<'c> {
    pub(super) tenants: Vec<&'c mut Tenant>,
    pub(super) principals: Vec<&'c mut Principal>,
    pub(super) upstreams: Vec<&'c mut Upstream>,
    pub(super) incidents: Vec<&'c mut Incident>,
    /// Includes the person that it belongs to.
    pub(super) confidential: Option<(TenantId, PrincipalId, &'c mut Confidential)>,
}

impl<'c> Encryptable<'c> {
    pub(super) fn of(command: &'c mut Command, actor: &PrincipalId) -> Self {
        let mut found = Self::default();
        match command {
            Command::Record(command) => match command {
                RecordCommand::CreateTenant(tenant) | RecordCommand::UpdateTenant { tenant, .. } => {
                    found.tenants.push(tenant);
                }
                RecordCommand::CreatePrincipal(principal)
                | RecordCommand::UpdatePrincipal { principal, .. } => found.principals.push(principal),
                RecordCommand::PutUpstream { upstream, .. } => found.upstreams.push(upstream),
                _ => {}
            },
            Command::LogIn(login) => {
                let (tenant, person) = (login.key.tenant.clone(), login.key.principal.clone());
                found.confidential = login.secrets.as_mut().map(|secrets| (tenant, person, secrets));
                found.principals.extend(&mut login.person);
            }
            Command::UpdateLease(update) => {
                let (tenant, person) = (update.tenant.clone(), update.principal.clone());
                found.confidential = update.secrets.as_mut().map(|secrets| (tenant, person, secrets));
            }
            Command::Prove(proof) => {
                let (tenant, person) = (proof.tenant.clone(), proof.principal.clone());
                found.confidential = proof.kept.as_mut().map(|kept| (tenant, person, &mut kept.secrets));
            }
            Command::KeepTokens(change) => {
                let (tenant, person) = (change.tenant.clone(), change.principal.clone());
                found.confidential = change.secrets.as_mut().map(|secrets| (tenant, person, secrets));
            }
            Command::Approval(change) => {
                if let ApprovalStep::Park { secrets, .. } = &mut change.step {
                    found.confidential = Some((change.tenant.clone(), actor.clone(), secrets));
                }
            }
            Command::Provision(change) => {
                if let Provisioned::User { person, profile, .. } = &mut change.what {
                    found.confidential = Some((person.tenant.clone(), person.id.clone(), profile));
                    found.principals.push(person);
                }
            }
            Command::Change(changes) => {
                for change in &mut changes.list {
                    let RecordWrite::Put { record, .. } = &mut change.write else { continue };
                    match &mut **record {
                        AnyRecord::Tenant(tenant) => found.tenants.push(tenant),
                        AnyRecord::Principal(principal) => found.principals.push(principal),
                        AnyRecord::Incident(incident) => found.incidents.push(incident),
                        AnyRecord::Upstream(upstream) => found.upstreams.push(upstream),
                        _ => {}
                    }
                }
            }
            _ => {}
        }
        found
    }

    /// The tenants whose keys are needed, each once.
    pub(super) fn owners(&self) -> Vec<TenantId> {
        let tenants = self.tenants.iter().map(|tenant| &tenant.id);
        let principals = self.principals.iter().map(|principal| &principal.tenant);
        let upstreams = self.upstreams.iter().map(|upstream| &upstream.tenant);
        let mut owners: Vec<TenantId> = tenants.chain(principals).chain(upstreams).cloned().collect();
        owners.extend(self.confidential.as_ref().map(|(tenant, ..)| tenant.clone()));
        owners.sort_unstable();
        owners.dedup();
        owners
    }
}
