//! What happened to a grant since it was made: its use, and the open campaigns that decided on it. It is stored beside
//! the grant, so that a call changes no policy.

use imbl::OrdMap;

use crate::ids::{GrantId, TenantId};
use crate::model::{Grant, Permission};
use crate::time::TimestampMs;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct GrantActivity {
    /// The first use in the latest hour that had one.
    pub last_used_at: Option<TimestampMs>,
    /// The fingerprints of the permissions that were used, ascending.
    pub used_permissions: Vec<u64>,
    /// The campaigns that have decided on the grant, by their `first_index`. The next decision drops closed ones.
    pub reviewed_in: Vec<u64>,
}

/// The activity of all grants that have any. An entry is deleted with its grant.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct GrantActivities {
    /// When the cluster began to record the use of grants; `None` before release 24.
    pub since: Option<TimestampMs>,
    pub grants: OrdMap<(TenantId, GrantId), GrantActivity>,
}

/// A row of `Table::GrantActivity`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum GrantActivityRow {
    Since(TimestampMs),
    Grant { tenant: TenantId, grant: GrantId, activity: GrantActivity },
}

impl GrantActivities {
    pub fn of(&self, grant: &Grant) -> Option<&GrantActivity> {
        self.grants.get(&(grant.tenant.clone(), grant.id.clone()))
    }

    /// Returns the rows in the order of their keys.
    pub(crate) fn rows(&self) -> impl Iterator<Item = GrantActivityRow> + Send + '_ {
        let grants = self.grants.iter().map(|((tenant, grant), activity)| GrantActivityRow::Grant {
            tenant: tenant.clone(),
            grant: grant.clone(),
            activity: activity.clone(),
        });
        self.since.map(GrantActivityRow::Since).into_iter().chain(grants)
    }

    pub fn set(&mut self, row: GrantActivityRow) {
        match row {
            GrantActivityRow::Since(since) => self.since = Some(since),
            GrantActivityRow::Grant { tenant, grant, activity } => {
                self.grants.insert((tenant, grant), activity);
            }
        }
    }
}

/// How a grant was used.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct GrantUsage {
    /// False if the grant only permits viewing, which leaves no record.
    pub is_recorded: bool,
    /// When recording began, if the grant is older. Nothing is known about its use before.
    pub recorded_since: Option<TimestampMs>,
    /// Accurate to an hour.
    pub last_used_at: Option<TimestampMs>,
    /// The permissions of its role and of inherited roles that no call, change or read of the audit trail has used.
    pub unused_permissions: Vec<Permission>,
}
