//! The campaigns of access reviews, as records. Only `reviews/` writes them.

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Permission, ReviewCampaign};
use only1mcp_domain::records::Record as _;
use only1mcp_domain::state::State;

use crate::change::Change;
use crate::json::Object;
use crate::records::Kind;
use crate::validate::{Check, invalid};

impl Kind for ReviewCampaign {
    const TITLE: &'static str = "review campaign";
    const PERMISSION: Permission = Permission::RoleAssign;
    const SINCE_LEVEL: u32 = limits::RELEASE_24;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        Object::new()
            .text("id", &self.id)
            .texts("roles", &self.roles)
            .text("principal_kind", &self.principal_kind)
            .flag("revoke_unreviewed", self.revoke_unreviewed)
            .bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        Err(invalid(Self::NAME, "is written by its access review: use `ctl compliance review start`"))
    }

    fn check_unused(&self, _state: &State) -> Check {
        Err(invalid(Self::NAME, "cannot be deleted; it expires with the retention of compliance events"))
    }

    /// No decision depends on it.
    fn announce(_change: &mut Change<'_>, _tenant: &TenantId) {}
}
