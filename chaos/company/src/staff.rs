//! The company's people: they join and leave by SCIM, renew their keys, and ask for temporary roles. Everything happens
//! at a constant rate and the head count never changes, so a product that keeps only live data reaches a steady size.

use std::collections::VecDeque;

use anyhow::Result;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::{CommandId, Digest, PrincipalId, RecordId, RoleId};
use only1mcp_domain::model::{
    ApprovalChange, ApprovalStep, ApprovalSubject, Confidential, PrincipalKind, Provision, Provisioned,
};
use only1mcp_domain::time::{DAY_MS, TimestampMs};
use only1mcp_node::accelerated::Account;
use only1mcp_node::host::HostEntropy;

use crate::clock::YEAR_DAYS;
use crate::cluster::Cluster;
use crate::records::{self, PROVIDER, TEMPORARY_ROLE, TEMPORARY_ROLE_DAYS};

/// Everybody stays this long on average, so a fifth leave each year.
const TENURE_DAYS: u64 = 5 * YEAR_DAYS;
/// How long after leaving a person is erased.
const ERASED_AFTER_DAYS: u64 = 180;
const KEY_DAYS: u64 = 90;
/// One person in this many holds the temporary role at any time.
const TEMPORARY_ROLE_ONE_IN: u64 = 4;
const TEAMS: u64 = 40;

pub struct Person {
    pub account: Account,
    /// The order in which people joined, from 0.
    pub number: u64,
    key_expires_at: TimestampMs,
}

pub struct Staff {
    pub administrator: Account,
    scim: Account,
    /// Oldest first.
    pub people: VecDeque<Person>,
    leavers: VecDeque<(TimestampMs, PrincipalId)>,
    joined: u64,
    approvals: usize,
    pub erased: u64,
}

/// Returns how many of `count` events in each `period_days` fall into `days`.
pub fn due(count: usize, period_days: u64, days: &std::ops::Range<u64>) -> usize {
    let until = |day: u64| count as u64 * day / period_days;
    usize::try_from(until(days.end) - until(days.start)).unwrap_or(usize::MAX)
}

impl Staff {
    pub fn new(administrator: Account, scim: Account) -> Self {
        let (people, leavers) = Default::default();
        Self { administrator, scim, people, leavers, joined: 0, approvals: 0, erased: 0 }
    }

    /// Does what falls into `days`, for a company of `size` people.
    pub async fn manage(
        &mut self,
        cluster: &mut Cluster,
        size: usize,
        days: &std::ops::Range<u64>,
    ) -> Result<()> {
        self.dismiss(cluster, due(size, TENURE_DAYS, days)).await?;
        self.erase(cluster).await?;
        self.hire(cluster, size.saturating_sub(self.people.len())).await?;
        self.renew_keys(cluster, days.end - days.start).await?;
        self.approve(cluster, due(size, TEMPORARY_ROLE_ONE_IN * TEMPORARY_ROLE_DAYS, days)).await
    }

    fn provision(&self, id: &PrincipalId, what: Provisioned) -> Result<Command> {
        let (tenant, provider) = (self.scim.tenant.clone(), RecordId::new(PROVIDER)?);
        Ok(Command::Provision(Box::new(Provision { tenant, provider, id: id.into(), revision: 0, what })))
    }

    pub async fn hire(&mut self, cluster: &mut Cluster, count: usize) -> Result<()> {
        let numbers = self.joined..self.joined + count as u64;
        self.joined = numbers.end;
        let named = numbers.map(|number| Ok((PrincipalId::new(format!("person-{number:06}"))?, number)));
        let hired = self.enroll(cluster, named.collect::<Result<_>>()?).await?;
        self.people.extend(hired);
        Ok(())
    }

    /// Provisions people and gives each a key. Returns those who were accepted.
    pub async fn enroll(&self, cluster: &mut Cluster, named: Vec<(PrincipalId, u64)>) -> Result<Vec<Person>> {
        let (tenant, now) = (&self.scim.tenant, cluster.now());
        let mut commands = Vec::new();
        for (id, number) in &named {
            let mut person = Box::new(records::principal(tenant, id, PrincipalKind::Person, now));
            person.attributes.insert("team".to_owned(), format!("team-{:02}", number % TEAMS));
            let profile = serde_json::json!({ "userName": person.email, "displayName": person.display_name });
            let (profile, names) =
                (Confidential::new(profile.to_string()), vec![Digest(HostEntropy.bytes()).to_string()]);
            commands.push(self.provision(id, Provisioned::User { person, profile, names })?);
        }
        let accepted = cluster.administer_as(&self.scim, "provision a person", commands).await?;

        let (mut people, mut commands) = (Vec::new(), Vec::new());
        for ((principal, number), _) in named.into_iter().zip(accepted).filter(|(_, accepted)| *accepted) {
            // First keys differ in their lifetimes, so that renewals spread over the year.
            let days = KEY_DAYS + number % KEY_DAYS;
            let key = records::key(tenant, &principal, now, Some(days));
            let account = Account { tenant: tenant.clone(), principal, key: key.id.clone() };
            people.push(Person { account, number, key_expires_at: now.plus_ms(days * DAY_MS) });
            commands.push(Command::Record(RecordCommand::CreateApiKey(key)));
        }
        cluster.administer_as(&self.administrator, "create a first key", commands).await?;
        Ok(people)
    }

    async fn dismiss(&mut self, cluster: &mut Cluster, count: usize) -> Result<()> {
        let mut commands = Vec::new();
        for _ in 0..count {
            let Some(Person { account, .. }) = self.people.pop_front() else { break };
            commands.push(self.provision(&account.principal, Provisioned::UserGone)?);
            self.leavers.push_back((cluster.now(), account.principal));
        }
        cluster.administer_as(&self.scim, "deprovision a person", commands).await.map(drop)
    }

    async fn erase(&mut self, cluster: &mut Cluster) -> Result<()> {
        let is_due =
            |(left, _): &&(TimestampMs, _)| cluster.now().since_ms(*left) >= ERASED_AFTER_DAYS * DAY_MS;
        let count = self.leavers.iter().take_while(is_due).count();
        self.erased += count as u64;
        let tenant = &self.scim.tenant;
        let erase = |(_, principal)| Command::EraseSubject { tenant: tenant.clone(), principal };
        let commands = self.leavers.drain(..count).map(erase);
        cluster.administer_as(&self.administrator, "erase a leaver", commands).await.map(drop)
    }

    /// Replaces the keys that would expire before the next working day. Half of the people rotate theirs; the others
    /// create a new one and let the old one expire.
    async fn renew_keys(&mut self, cluster: &mut Cluster, days_until_next: u64) -> Result<()> {
        let now = cluster.now();
        let horizon = now.plus_ms((days_until_next + 1) * DAY_MS);
        let (mut renewals, mut commands) = (Vec::new(), Vec::new());
        for person in self.people.iter_mut().filter(|person| person.key_expires_at <= horizon) {
            let Account { tenant, principal, key: old } = &person.account;
            let new = records::key(tenant, principal, now, Some(KEY_DAYS));
            let id = new.id.clone();
            commands.push(match person.number % 2 {
                0 => Command::RotateApiKey { old: old.clone(), new, overlap_until: now.plus_ms(DAY_MS) },
                _ => Command::Record(RecordCommand::CreateApiKey(new)),
            });
            renewals.push((person, id));
        }
        let accepted = cluster.administer_as(&self.administrator, "renew a key", commands).await?;
        for ((person, key), _) in renewals.into_iter().zip(accepted).filter(|(_, accepted)| *accepted) {
            (person.account.key, person.key_expires_at) = (key, now.plus_ms(KEY_DAYS * DAY_MS));
        }
        Ok(())
    }

    async fn approve(&mut self, cluster: &mut Cluster, count: usize) -> Result<()> {
        let tenant = &self.scim.tenant;
        let step = |id: &RecordId, step| {
            Command::Approval(Box::new(ApprovalChange {
                tenant: tenant.clone(),
                id: id.clone(),
                encrypted_item: None,
                step,
            }))
        };
        let ask = ApprovalStep::Ask {
            wanted: ApprovalSubject::Role(RoleId::new(TEMPORARY_ROLE)?),
            for_ms: TEMPORARY_ROLE_DAYS * DAY_MS,
            reason: "on call this month".to_owned(),
        };
        let (mut ids, mut requests) = (Vec::new(), Vec::new());
        let first = self.approvals % self.people.len().max(1);
        for person in self.people.iter().cycle().skip(first).take(count.min(self.people.len())) {
            let id = RecordId::new(CommandId(HostEntropy.bytes()).to_string())?;
            requests.push((person.account.clone(), step(&id, ask.clone())));
            ids.push(id);
        }
        self.approvals += count;
        let accepted = cluster.administer("request a temporary role", requests).await?;
        let approve = ApprovalStep::Decide {
            approves: true,
            reason: String::new(),
            standing_ms: 0,
            on_behalf_of: None,
        };
        let waiting = ids.iter().zip(accepted).filter(|(_, accepted)| *accepted);
        let decisions = waiting.map(|(id, _)| step(id, approve.clone()));
        cluster.administer_as(&self.administrator, "approve a request", decisions).await.map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_below_one_a_day_add_up_whatever_the_step() {
        for step in [1, 5, 73] {
            let year = (0..YEAR_DAYS).step_by(step).map(|day| due(4, YEAR_DAYS, &(day..day + step as u64)));
            assert_eq!(year.sum::<usize>(), 4, "every {step} days");
        }
    }
}
