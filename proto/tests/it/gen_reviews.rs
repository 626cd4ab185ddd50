//! Generates the command of access reviews and the activity of grants. `golden.rs` covers their records by the
//! descriptors.

use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::model::{GrantActivity, GrantActivityRow, ReviewCommand, ReviewStep};
use only1mcp_domain::row::RowValue;

use crate::random::Gen;

const GROUP: u64 = 640;

impl Gen {
    pub fn review_entry(&self) -> Entry {
        let mut g = self.separate(GROUP);
        let command = ReviewCommand {
            tenant: g.tenant_id(),
            id: g.record_id(),
            step: g.pick(ReviewStep::ALL),
            grants: g.list(Gen::grant_id),
            reason: g.text(),
        };
        g.entry(Command::Review(command))
    }

    pub fn grant_activity_rows(&self) -> [RowValue; 2] {
        let mut g = self.separate(GROUP + 1);
        let activity = GrantActivity {
            last_used_at: g.option(Gen::time),
            used_permissions: g.list(Gen::number),
            reviewed_in: g.list(Gen::number),
        };
        let of_grant = GrantActivityRow::Grant { tenant: g.tenant_id(), grant: g.grant_id(), activity };
        [GrantActivityRow::Since(g.time()), of_grant].map(RowValue::GrantActivity)
    }
}
