//! Validation and event descriptions of links between provider accounts and principals.

use only1mcp_domain::limits;
use only1mcp_domain::model::{Link, Permission};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::change::Change;
use crate::json::Object;
use crate::kinds::principal;
use crate::people::{lease, withdrawal};
use crate::records::Kind;
use crate::validate::Check;

impl Kind for Link {
    /// Reassigning a link allows impersonating its user.
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SINCE_LEVEL: u32 = limits::release_17::TOKENS;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        let object = Object::new().text("id", &self.id).text("provider", &self.provider);
        object.text("principal", &self.principal).bounded()
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        principal::find(state, &self.tenant, &self.principal).map(drop)
    }

    fn after_put(
        &self,
        change: &mut Change<'_>,
        old: Option<&Self>,
        (): &(),
        report: Report,
    ) -> Result<Report, Rejection> {
        if let Some(old) = old.filter(|old| old.principal != self.principal) {
            withdrawal::follow_link(change, old);
            lease::follow_link(change, old);
        }
        Ok(report)
    }

    fn after_delete(&self, change: &mut Change<'_>, report: Report) -> Report {
        withdrawal::follow_link(change, self);
        lease::follow_link(change, self);
        report
    }
}
