//! The command of access reviews, and the rows with the activity of grants.

use only1mcp_domain::model::{GrantActivity, GrantActivityRow, ReviewCommand, ReviewStep};
use only1mcp_domain::time::TimestampMs;

use super::messages::messages;
use super::parts::{Decoded, Text as _, named_texts, required, text};
use crate::log;
use crate::log::grant_activity_row::{Grant, Part};

named_texts! {
    ReviewStep: "is not a step of an access review",
}

messages! {
    ReviewCommand <=> log::ReviewCommand { tenant: text, id: text, step: text, grants: text_list, reason }
}

pub(super) fn write_activity(row: &GrantActivityRow) -> log::GrantActivityRow {
    let part = match row {
        GrantActivityRow::Since(since) => Part::SinceMs(since.0),
        GrantActivityRow::Grant { tenant, grant, activity } => Part::Grant(Grant {
            tenant: tenant.to_wire(),
            grant: grant.to_wire(),
            last_used_at_ms: activity.last_used_at.map(|at| at.0),
            used_permissions: activity.used_permissions.clone(),
            reviewed_in: activity.reviewed_in.clone(),
        }),
    };
    log::GrantActivityRow { part: Some(part) }
}

pub(super) fn read_activity(wire: log::GrantActivityRow) -> Decoded<GrantActivityRow> {
    Ok(match required("GrantActivityRow.part", wire.part)? {
        Part::SinceMs(since) => GrantActivityRow::Since(TimestampMs(since)),
        Part::Grant(row) => GrantActivityRow::Grant {
            tenant: text("GrantActivityRow.tenant", &row.tenant)?,
            grant: text("GrantActivityRow.grant", &row.grant)?,
            activity: GrantActivity {
                last_used_at: row.last_used_at_ms.map(TimestampMs),
                used_permissions: row.used_permissions,
                reviewed_in: row.reviewed_in,
            },
        },
    })
}
