//! Groups: people who get the same tools, models and budgets. `groups/` has the queries. Feature level 37.

use crate::cost::matches_group;
use crate::groups::index::texts_of;
use crate::ids::{RecordId, RoleId, TenantId};
use crate::limits;
use crate::lookup::{Lookup, set_member};
use crate::model::{KindGroup, KindInfo, ReplayImpact};
use crate::records::{CountBound, Record, sum, texts};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Group {
    pub tenant: TenantId,
    pub id: RecordId,
    /// Only a label.
    pub name: String,
    /// The identity provider that reports members. `None`: all members are added by hand.
    pub provider: Option<RecordId>,
    /// The names or ids under which the provider reports it. SCIM keeps them current.
    pub reported_as: Vec<String>,
    /// Holds its tools, models and further roles, and whoever is granted it is a member. It never changes once it is set,
    /// and is deleted with the group.
    pub role: Option<RoleId>,
    /// The subject under which `--each group` counts it; empty: the id. It never changes.
    pub account: String,
    /// Further texts by which budgets and attributions refer to it. They outlast a change of its names.
    pub aliases: Vec<String>,
}

impl Group {
    /// In `reported_as`, it stands for everybody who logs in at the provider.
    pub const EVERYBODY: &str = "*";

    pub fn account(&self) -> &str {
        if self.account.is_empty() { self.id.as_str() } else { &self.account }
    }

    /// Returns the texts that refer to it for good.
    pub fn references_to_it(&self) -> impl Iterator<Item = &str> {
        [self.id.as_str(), self.account()].into_iter().chain(self.aliases.iter().map(String::as_str))
    }

    pub fn is_reported_as(&self, name: &str) -> bool {
        self.reported_as.iter().any(|own| own == name)
    }

    /// Whether the same provider reports the members of both, under the same names.
    pub fn has_members_of(&self, other: &Self) -> bool {
        (&self.provider, &self.reported_as) == (&other.provider, &other.reported_as)
    }

    /// Whether a budget's `group` selects it. A pattern never matches the label, so that renaming changes nothing.
    pub fn is_selected_by(&self, text: &str) -> bool {
        let mut names = self.reported_as.iter().map(String::as_str).chain([self.account()]);
        self.references_to_it().any(|own| own == text)
            || (text.contains('*') && names.any(|name| matches_group(text, name)))
    }
}

impl Record for Group {
    const INFO: KindInfo = KindInfo::new("group", "group")
        .summary("People who get the same tools, models and budgets.")
        .listed(KindGroup::People, 15)
        .columns("provider reported_as role")
        .main("id name provider reported_as tools models roles members")
        .page("groups")
        .on_delete(
            "Its members lose its tools, models and roles. Its budgets and attribution are deleted with it.",
        )
        .impact(ReplayImpact::Everything);
    const BOUND: CountBound = (|_| limits::GROUPS_PER_TENANT_MAX, "groups in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.name, &self.account]),
            texts(&self.provider),
            texts(&self.role),
            texts(self.reported_as.iter().chain(&self.aliases)),
        ])
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        for (group, is_stored) in [(old, false), (new, true)] {
            let Some(group) = group else { continue };
            for text in texts_of(group) {
                set_member(&mut lookup.groups, (group.tenant.clone(), text, group.id.clone()), is_stored);
            }
        }
    }
}
