//! Attributions: the cost center and team that pay for the calls of a principal, a group, a project or an API key.

use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::limits::NAME_BYTES_MAX;
use crate::lookup::{Lookup, set_member};
use crate::model::{KindGroup, KindInfo, ReplayImpact};
use crate::records::{CountBound, Record, texts};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Attribution {
    pub tenant: TenantId,
    /// See [`AttributionTarget::id`].
    pub id: RecordId,
    /// Empty: the next source decides, like for `team`.
    pub cost_center: String,
    pub team: String,
    /// Only for the tenant: the attributes of principals that hold their cost center and team.
    pub cost_center_attribute: String,
    pub team_attribute: String,
    /// Only for a group: its name, which the id cannot always hold.
    pub group: String,
}

/// What an attribution applies to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AttributionTarget<'a> {
    Key(&'a str),
    Project(&'a str),
    Principal(&'a str),
    Group(&'a str),
    Tenant,
}

impl<'a> AttributionTarget<'a> {
    /// The bytes of a shortened id that are a slash and a digest.
    pub const DIGEST_BYTES: usize = 1 + 64;

    /// Parses `key/ID`, `project/ID`, `principal/ID`, `group/NAME` or `tenant`.
    pub fn parse(text: &'a str) -> Option<Self> {
        match text.split_once('/') {
            Some(("key", id)) => Some(Self::Key(id)),
            Some(("project", id)) => Some(Self::Project(id)),
            Some(("principal", id)) => Some(Self::Principal(id)),
            Some(("group", name)) => Some(Self::Group(name)),
            _ => (text == "tenant").then_some(Self::Tenant),
        }
    }

    /// Returns the id of the target's attribution: its text, of which a digest replaces the end if it is too long for a
    /// record. `None` if the target's own id is invalid.
    pub fn id(self) -> Option<RecordId> {
        let (kind, id) = match self {
            Self::Key(id) => ("key", id),
            Self::Project(id) => ("project", id),
            Self::Principal(id) => ("principal", id),
            // A group's name can be any text.
            Self::Group(name) => {
                return RecordId::new(format!("group/{name}"))
                    .ok()
                    .or_else(|| Some(RecordId::under(&"group", name)));
            }
            Self::Tenant => return RecordId::new("tenant").ok(),
        };
        let text = format!("{kind}/{id}");
        if text.len() <= NAME_BYTES_MAX {
            return RecordId::new(text).ok();
        }
        RecordId::new(id).ok()?;
        Some(RecordId::under(&text.get(..NAME_BYTES_MAX - Self::DIGEST_BYTES)?, &text))
    }

    /// Returns the key of the target's attribution.
    pub fn key(self, tenant: &TenantId) -> Option<(TenantId, RecordId)> {
        Some((tenant.clone(), self.id()?))
    }
}

impl Record for Attribution {
    const INFO: KindInfo = KindInfo::new("attribution", "attribution")
        .summary("Decides which cost center and team pay for the calls of a person, group, project or key.")
        .listed(KindGroup::Costs, 60)
        .columns("cost_center team group")
        .main("id cost_center team")
        .impact(ReplayImpact::None);
    const BOUND: CountBound = (|_| limits::ATTRIBUTIONS_PER_TENANT_MAX, "attributions in one tenant");

    fn size_bytes(&self) -> usize {
        texts([
            self.tenant.as_str(),
            self.id.as_str(),
            &self.cost_center,
            &self.team,
            &self.cost_center_attribute,
            &self.team_attribute,
        ])
        .saturating_add(self.group.len())
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        for (one, is_stored) in [(old, false), (new, true)] {
            let Some(Self { tenant, group, id, .. }) = one.filter(|one| !one.group.is_empty()) else {
                continue;
            };
            set_member(&mut lookup.groups_in_use, (tenant.clone(), group.clone(), id.to_string()), is_stored);
        }
    }
}
