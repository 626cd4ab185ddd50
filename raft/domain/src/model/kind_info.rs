//! What files, the console and policy replay know about a record kind. Each kind declares it once, as `INFO` beside
//! its type.

/// The declaration of a record kind. Only `name` is stored and hashed; the rest may change without a feature level.
/// Lists of fields are separated by spaces.
#[derive(Clone, Copy, Debug)]
pub struct KindInfo {
    /// Its name in requests and files, the prefix of its event actions (`role.put`), and its field in the API's `Record`.
    pub name: &'static str,
    /// For use within a sentence, as `deny rule`.
    pub noun: &'static str,
    pub summary: &'static str,
    pub group: KindGroup,
    /// Sorts the kinds of a group, lowest first.
    pub position: u16,
    pub impact: ReplayImpact,
    /// Why the console does not replay a change against past calls. Empty: it does.
    pub not_replayed: &'static str,
    /// How the records change, if administrators cannot write them. Empty: they can, also from files.
    pub read_only: &'static str,
    /// The columns of the list after the name. Empty: the first fields.
    pub columns: &'static str,
    /// The fields that the form shows first; it folds the others. Empty: it folds only groups.
    pub main: &'static str,
    /// The initial values of a new record, as `field=value`.
    pub presets: &'static str,
    /// The path of the console page that is designed for the kind, if any.
    pub page: &'static str,
    /// What a deletion does beyond its diff.
    pub on_delete: &'static str,
}

/// Which past calls a change may affect, among those that a replay cannot decide without their arguments.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ReplayImpact {
    /// No such call.
    None,
    /// The calls that the record concerns. The replay has a rule for each such kind.
    Scoped,
    /// Any call. This is the safe default.
    Everything,
}

/// The headings under which the console lists the kinds, in their order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum KindGroup {
    Access,
    People,
    Upstreams,
    Costs,
    Alerts,
    Tenant,
    Other,
}

impl KindGroup {
    pub fn title(self) -> &'static str {
        match self {
            Self::Access => "Access",
            Self::People => "People and login",
            Self::Upstreams => "Upstreams and tools",
            Self::Costs => "Costs",
            Self::Alerts => "Alerts and reports",
            Self::Tenant => "Tenant",
            Self::Other => "Other",
        }
    }
}

macro_rules! text_setters {
    ($($field:ident)*) => {
        $(pub(crate) const fn $field(self, $field: &'static str) -> Self {
            Self { $field, ..self }
        })*
    };
}

impl KindInfo {
    pub(crate) const NOT_ACCESS: &'static str =
        "Records of this kind do not decide whether a call is allowed, so there is nothing to replay.";

    pub(crate) const fn new(name: &'static str, noun: &'static str) -> Self {
        Self {
            name,
            noun,
            summary: "",
            group: KindGroup::Other,
            position: 0,
            impact: ReplayImpact::Everything,
            not_replayed: "",
            read_only: "",
            columns: "",
            main: "",
            presets: "",
            page: "",
            on_delete: "",
        }
    }

    pub(crate) const fn listed(self, group: KindGroup, position: u16) -> Self {
        Self { group, position, ..self }
    }

    pub(crate) const fn impact(self, impact: ReplayImpact) -> Self {
        Self { impact, ..self }
    }

    text_setters!(summary not_replayed read_only columns main presets page on_delete);

    pub fn named(name: &str) -> Option<&'static Self> {
        Self::all().iter().find(|info| info.name == name)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_kind_has_wording_and_its_own_name_and_position() {
        let (mut names, mut positions) = (BTreeSet::new(), BTreeSet::new());
        for info in KindInfo::all() {
            assert!(!info.noun.is_empty() && info.summary.ends_with('.'), "{info:?}");
            assert!(names.insert(info.name) && positions.insert((info.group, info.position)), "{info:?}");
        }
        assert_eq!(KindInfo::named("deny").unwrap().noun, "deny rule");
        assert!(KindInfo::named("denies").is_none());
    }
}
