//! The permissions of a role as sets, and the search for one that covers an action.

use std::collections::BTreeSet;

use crate::decide::index::{Hashed, Index, head};
use crate::decide::uri::{Resource, is_uri};
use crate::decide::{Action, ItemClass};
use crate::model::{Glob, Permission};

/// The administrative permissions that `GlobalRead` covers.
const READS: [Permission; 3] = [Permission::ServerView, Permission::AuditView, Permission::CostView];

/// An action whose item is hashed.
#[derive(Clone, Copy)]
pub(super) enum HashedAction<'a> {
    Execute(Hashed<'a>, ItemClass),
    View(Hashed<'a>, ItemClass),
    Administer(&'a Permission),
}

impl<'a> HashedAction<'a> {
    pub(super) fn new(action: Action<'a>, class: ItemClass) -> Self {
        match action {
            Action::Execute(item) => Self::Execute(Hashed::new(item), class),
            Action::View(item) => Self::View(Hashed::new(item), class),
            Action::Administer(permission) => Self::Administer(permission),
        }
    }

    pub(super) fn item(self) -> Option<Hashed<'a>> {
        match self {
            Self::Execute(item, _) | Self::View(item, _) => Some(item),
            Self::Administer(_) => None,
        }
    }

    /// The item, unless it is a URI, which filters could know under another spelling.
    pub(super) fn indexed_item(self) -> Option<Hashed<'a>> {
        self.item().filter(|item| !is_uri(item.text))
    }
}

/// The permissions that a role has itself, without those it inherits.
#[derive(Clone, Debug, Default)]
pub(super) struct PermissionSet {
    /// Sorted; holds the patterns too.
    all: Box<[Permission]>,
    global_admin: bool,
    global_read: bool,
    tool_all: bool,
    execute: ToolPatterns,
    view: ToolPatterns,
    /// Of models and provider tools, for the filters only. `None` for most roles.
    of_providers: Option<Box<ToolPatterns>>,
}

/// Tool patterns. Plain names are kept apart, so that a thousand of them cost one lookup.
#[derive(Clone, Debug, Default)]
struct ToolPatterns {
    exact: Index<Glob, ()>,
    /// Ascending.
    globs: Box<[ToolPattern]>,
}

/// The first bytes that a name must have to match a pattern, at most 16: most names fail there.
#[derive(Clone, Copy, Debug)]
pub(super) struct Prefix {
    head: u128,
    mask: u128,
}

impl Prefix {
    pub(super) fn new(glob: &Glob) -> Self {
        let literal = || glob.as_str().bytes().take_while(|byte| *byte != b'*');
        // A pattern holds no zero byte, so a name that is too short fails too.
        Self { head: head(literal()), mask: head(literal().map(|_| u8::MAX)) }
    }

    /// False only when no name with the first bytes of `item` can match.
    pub(super) fn admits(&self, item: Hashed<'_>) -> bool {
        item.head & self.mask == self.head
    }
}

#[derive(Clone, Debug)]
struct ToolPattern {
    glob: Glob,
    prefix: Prefix,
}

impl ToolPattern {
    fn new(glob: Glob) -> Self {
        Self { prefix: Prefix::new(&glob), glob }
    }

    fn matches(&self, item: Hashed<'_>) -> bool {
        self.prefix.admits(item) && self.glob.matches(item.text)
    }
}

impl ToolPatterns {
    /// `sorted` is in ascending order.
    fn new<'a>(sorted: impl Iterator<Item = &'a Glob>) -> Self {
        let (exact, globs): (Vec<Glob>, Vec<Glob>) = sorted.cloned().partition(Glob::is_exact);
        Self {
            exact: Index::new(exact.into_iter().map(|glob| (glob, ()))),
            globs: globs.into_iter().map(ToolPattern::new).collect(),
        }
    }

    /// The least pattern that matches.
    fn first(&self, item: Hashed<'_>) -> Option<&Glob> {
        if let Some(uri) = Resource::of(item.text) {
            let all = self.exact.iter().map(|(glob, ())| glob).chain(self.globs.iter().map(|one| &one.glob));
            return all.filter(|glob| uri.is_allowed_by(glob.as_str())).min();
        }
        let exact = self.exact.find(item).map(|(glob, ())| glob);
        let glob = self.globs.iter().find(|pattern| pattern.matches(item)).map(|pattern| &pattern.glob);
        match (exact, glob) {
            (Some(exact), Some(glob)) => Some(exact.min(glob)),
            (exact, glob) => exact.or(glob),
        }
    }
}

impl PermissionSet {
    pub(super) fn new(permissions: &[Permission]) -> Self {
        let all = super::guard::sorted(permissions);
        let has = |permission| all.binary_search(permission).is_ok();
        let of_providers: BTreeSet<&Glob> =
            all.iter().filter(|one| one.is_for_providers()).filter_map(Permission::pattern).collect();
        let of_providers =
            (!of_providers.is_empty()).then(|| Box::new(ToolPatterns::new(of_providers.into_iter())));
        Self {
            of_providers,
            global_admin: has(&Permission::GlobalAdmin),
            global_read: has(&Permission::GlobalRead),
            tool_all: has(&Permission::ToolAll),
            execute: ToolPatterns::new(all.iter().filter_map(|permission| match permission {
                Permission::ToolExecute(glob) => Some(glob),
                _ => None,
            })),
            view: ToolPatterns::new(all.iter().filter_map(|permission| match permission {
                Permission::ToolView(glob) => Some(glob),
                _ => None,
            })),
            all,
        }
    }

    /// Whether the set may cover any item at all.
    pub(super) fn is_wide(&self) -> bool {
        self.global_admin || self.global_read || self.tool_all
    }

    fn patterns(&self) -> impl Iterator<Item = &ToolPatterns> {
        [&self.execute, &self.view].into_iter().chain(self.of_providers.as_deref())
    }

    /// Returns the tags of the items that the set names without a pattern.
    pub(super) fn names(&self) -> impl Iterator<Item = u32> {
        let exact = self.patterns().flat_map(|patterns| patterns.exact.iter());
        exact.map(|(glob, ())| Hashed::new(glob.as_str()).tag())
    }

    /// Returns the patterns that are no plain names.
    pub(super) fn globs(&self) -> impl Iterator<Item = &Glob> {
        self.patterns().flat_map(|patterns| patterns.globs.iter()).map(|pattern| &pattern.glob)
    }

    /// Returns the beginnings of the other items that the set may cover.
    pub(super) fn prefixes(&self) -> impl Iterator<Item = Prefix> {
        self.patterns().flat_map(|patterns| patterns.globs.iter()).map(|pattern| pattern.prefix)
    }

    /// Returns the least permission of this set that covers `action`. `global_only`: an operator acts in another
    /// tenant, where only `GlobalAdmin` and `GlobalRead` count.
    pub(super) fn covering(&self, action: HashedAction<'_>, global_only: bool) -> Option<Permission> {
        if self.global_admin {
            return Some(Permission::GlobalAdmin);
        }
        let read = match action {
            HashedAction::Execute(..) => false,
            HashedAction::View(..) => true,
            HashedAction::Administer(permission) => READS.contains(permission),
        };
        if read && self.global_read {
            return Some(Permission::GlobalRead);
        }
        match action {
            HashedAction::Administer(permission) => {
                let reaches = !global_only || matches!(permission, Permission::GlobalRead);
                (reaches && self.all.binary_search(permission).is_ok()).then(|| permission.clone())
            }
            HashedAction::Execute(..) | HashedAction::View(..) if global_only => None,
            HashedAction::Execute(item, ItemClass::Mcp) => self.execution(item).or_else(|| self.every_tool()),
            HashedAction::View(item, ItemClass::Mcp) => self
                .execution(item)
                .or_else(|| self.view.first(item).cloned().map(Permission::ToolView))
                .or_else(|| self.every_tool()),
            HashedAction::Execute(item, class) | HashedAction::View(item, class) => {
                self.all.iter().find(|one| class.is_allowed_by(one, |glob| glob.matches(item.text))).cloned()
            }
        }
    }

    fn execution(&self, item: Hashed<'_>) -> Option<Permission> {
        self.execute.first(item).cloned().map(Permission::ToolExecute)
    }

    fn every_tool(&self) -> Option<Permission> {
        self.tool_all.then_some(Permission::ToolAll)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn may(set: &PermissionSet, action: Action<'_>, global_only: bool) -> Option<Permission> {
        set.covering(HashedAction::new(action, ItemClass::Mcp), global_only)
    }

    fn glob(text: &str) -> Glob {
        Glob::new(text).unwrap()
    }

    #[test]
    fn execute_permission_includes_view_but_not_reverse() {
        let set =
            PermissionSet::new(&[Permission::ToolExecute(glob("a__*")), Permission::ToolView(glob("b__x"))]);
        assert!(may(&set, Action::Execute("a__x"), false).is_some());
        assert!(may(&set, Action::View("a__x"), false).is_some());
        assert!(may(&set, Action::View("b__x"), false).is_some());
        assert!(may(&set, Action::Execute("b__x"), false).is_none());
        assert!(may(&set, Action::View("b__y"), false).is_none());
    }

    #[test]
    fn least_covering_permission_is_returned() {
        let set = PermissionSet::new(&[
            Permission::ToolAll,
            Permission::ToolExecute(glob("demo__echo")),
            Permission::ToolExecute(glob("demo__*")),
        ]);
        let named = may(&set, Action::Execute("demo__echo"), false);
        assert_eq!(named, Some(Permission::ToolExecute(glob("demo__*"))));
        assert_eq!(may(&set, Action::Execute("other__x"), false), Some(Permission::ToolAll));
    }

    #[test]
    fn global_read_covers_reading_only() {
        let set = PermissionSet::new(&[Permission::GlobalRead]);
        assert!(may(&set, Action::View("a__x"), true).is_some());
        assert!(may(&set, Action::Execute("a__x"), false).is_none());
        for permission in &Permission::PLAIN {
            let covered = may(&set, Action::Administer(permission), false).is_some();
            assert_eq!(covered, READS.contains(permission) || *permission == Permission::GlobalRead);
        }
    }

    #[test]
    fn only_global_permissions_count_in_another_tenant() {
        let everything_else: Vec<Permission> = Permission::PLAIN
            .into_iter()
            .filter(|p| !matches!(p, Permission::GlobalAdmin | Permission::GlobalRead))
            .collect();
        let set = PermissionSet::new(&everything_else);
        assert!(may(&set, Action::Execute("a__x"), true).is_none());
        assert!(may(&set, Action::View("a__x"), true).is_none());
        for permission in &everything_else {
            assert!(may(&set, Action::Administer(permission), true).is_none());
            assert!(may(&set, Action::Administer(permission), false).is_some());
        }
    }
}
