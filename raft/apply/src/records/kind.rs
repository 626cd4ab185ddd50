//! The rules that each record kind defines, in its own file in `kinds/`.

use only1mcp_domain::audit::EventKind;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{CallConditions, Permission, Quota, ResourceQuotas};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::{Key as _, Record};
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::authority::Required;
use crate::change::Change;
use crate::kinds::tenant::ensure_open;
use crate::stops::{self, Switches};
use crate::validate::{Check, at_most};

/// The rules of one record kind.
pub(crate) trait Kind: Record {
    /// Names the kind in refusals.
    const TITLE: &'static str = Self::NAME;
    /// Names the kind of resource in events.
    const RESOURCE: &'static str = Self::NAME;
    const PUT_EVENT: EventKind = EventKind::ConfigurationChange;
    const DELETE_EVENT: EventKind = EventKind::ConfigurationChange;
    /// The suffix of the action of a deletion event.
    const DELETE_VERB: &'static str = "delete";
    /// The permission to create, change and delete the records of a tenant.
    const PERMISSION: Permission;
    /// The feature level from which a record must fit into a row.
    const SIZED_FROM_LEVEL: u32 = limits::release_17::RECORDS;
    /// The feature level from which there are such records.
    const SINCE_LEVEL: u32 = 0;
    /// Whether such records can grant or revoke administrator access.
    const GIVES_AUTHORITY: bool = false;
    /// The fields that take secrets, and so references to them.
    const SECRETS: super::SecretFields<Self> = None;

    /// Write options that are not part of the record.
    type Options: Default;

    /// The feature level that this record needs, which is a later one than its kind's if it uses newer fields.
    fn since_level(&self) -> u32 {
        Self::SINCE_LEVEL
    }

    /// [`Kind::since_level`], raised by call conditions that were introduced at a later level.
    fn required_level(&self) -> u32 {
        let of_conditions = self.call_conditions().map(CallConditions::since_level);
        let of_conditions = of_conditions.filter(|level| *level > only1mcp_domain::limits::RELEASE_17);
        self.since_level().max(of_conditions.unwrap_or(0))
    }

    /// Describes the record as JSON for events, without secrets. `level`: the feature level in force.
    fn describe(&self, level: u32) -> String;

    /// The fields that [`Kind::describe`] redacts, each with whether it differs from `old`.
    fn redacted_changes(&self, _old: &Self) -> Vec<(&'static str, bool)> {
        Vec::new()
    }

    /// The authority that is needed to create or change the record.
    fn needed_to_put(&self, _state: &State, _must: super::WriteMode) -> Required {
        Required::within(self.tenant(), Self::PERMISSION)
    }

    /// The least authority that is needed to create a record in `tenant`.
    fn needed_to_create(tenant: &TenantId) -> Required {
        Required::within(tenant, Self::PERMISSION)
    }

    fn needed_to_delete(tenant: &TenantId) -> Required {
        Required::within(tenant, Self::PERMISSION)
    }

    /// The authority to delete one record, for kinds in which it depends on the record.
    fn needed_to_delete_key(_state: &State, key: &Self::Key) -> Required {
        Self::needed_to_delete(key.tenant().unwrap_or(&TenantId::system()))
    }

    /// Checks what must hold before the stored record is looked at.
    fn check_place(&self, state: &State, _options: &Self::Options) -> Check {
        ensure_open(state, self.tenant())
    }

    /// Refuses records that are built in.
    fn check_key(_key: &Self::Key) -> Check {
        Ok(())
    }

    /// Checks the fields, what they refer to, and what may not change. `old` is the stored record.
    fn check(&self, state: &State, old: Option<&Self>, options: &Self::Options) -> Check;

    /// Checks that a tenant may have `count` records of the kind.
    fn check_bound(state: &State, count: usize) -> Check {
        let (max, what) = Self::BOUND;
        at_most(count, max(state.feature_level()), what)
    }

    /// The quota of the tenant that bounds the records as well, and its name in the refusal of one more.
    fn quota(_quotas: &ResourceQuotas) -> Option<(Quota, &'static str)> {
        None
    }

    /// Returns the record as it is stored: with the fields that stay, or that the mechanism sets.
    fn accept(
        &self,
        _change: &mut Change<'_>,
        _old: Option<&Self>,
        _options: &Self::Options,
    ) -> Result<Self, Rejection> {
        Ok(self.clone())
    }

    /// Applies the side effects of the stored change, and adds to its event.
    fn after_put(
        &self,
        _change: &mut Change<'_>,
        _old: Option<&Self>,
        _options: &Self::Options,
        report: Report,
    ) -> Result<Report, Rejection> {
        Ok(report)
    }

    /// Returns what can be disabled in it, and so stays disabled if it is deleted and created again.
    fn switches(&mut self) -> Switches<'_> {
        Switches::default()
    }

    /// Keeps what is disabled in it, before it is deleted.
    fn keep_stop(&self, change: &mut Change<'_>) {
        stops::keep_switches(change, self);
    }

    /// Refuses to delete a record that is still in use.
    fn check_unused(&self, _state: &State) -> Check {
        Ok(())
    }

    /// Deletes what depends on the deleted record, and adds to the event.
    fn after_delete(&self, _change: &mut Change<'_>, report: Report) -> Report {
        report
    }

    /// Deletes what only the swept record needed.
    fn after_sweep(&self, _change: &mut Change<'_>) {}

    /// Announces a change to decisions that depend on such records.
    fn announce(change: &mut Change<'_>, tenant: &TenantId) {
        change.policy_changed(Some(tenant));
    }

    /// Announces that this record was written.
    fn announce_record(&self, change: &mut Change<'_>) {
        Self::announce(change, self.tenant());
    }

    /// Whether it may be deleted once its lifetime is over.
    fn is_obsolete(&self, _state: &State) -> bool {
        true
    }
}
