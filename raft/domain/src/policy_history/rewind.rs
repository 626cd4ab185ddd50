//! Restores earlier record versions in a [`Rewind`].

use crate::ids::{Revision, TenantId};
use crate::model::{AnyRecord, PreviousRecord, Rewind};
use crate::records::{Key as _, KindVisitor, Record, visit_kind};
use crate::state::{State, Versioned};

impl Rewind {
    /// Undoes one entry.
    pub fn step(&mut self) {
        let rest = self.left.len().saturating_sub(self.next_step().len());
        for version in self.left.split_off(rest) {
            match &version.was {
                PreviousRecord::Record(record) => {
                    let value = AnyRecord::clone(record);
                    self.state.restore(Versioned { revision: version.log_index.saturating_sub(1), value });
                }
                PreviousRecord::Absent { kind, name } => {
                    visit_kind(kind, Remove { state: &mut self.state, tenant: &version.tenant, name });
                }
            }
        }
        self.state.policy_revision = Revision(self.left.last().map_or(self.earlier, |last| last.log_index));
    }

    /// Undoes all remaining entries.
    pub fn finish(&mut self) {
        while !self.left.is_empty() {
            self.step();
        }
    }
}

struct Remove<'r> {
    state: &'r mut State,
    tenant: &'r TenantId,
    name: &'r str,
}

impl KindVisitor for Remove<'_> {
    type Output = ();

    fn visit<T: Record>(self) {
        if let Some(key) = T::Key::parse(self.tenant, self.name) {
            self.state.unset::<T>(&key);
        }
    }
}
