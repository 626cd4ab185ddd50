//! Finds all groups of a person, or refuses. A part of them is no answer, because a group can also take rights away.

use std::collections::BTreeSet;

use crate::connection::Connection;
use crate::dn::{Dn, common_name};
use crate::entry::Entry;
use crate::{Directory, LdapError, filter};

pub(crate) const MEMBER_OF: &str = "memberOf";
/// Source: MS-ADTS, LDAP_CAP_ACTIVE_DIRECTORY_OID.
const ACTIVE_DIRECTORY: &str = "1.2.840.113556.1.4.800";
/// Active Directory allows about 1,000 security groups, and distribution groups come on top.
const GROUPS_MAX: usize = 5000;
/// The person's own groups are the first level.
const LEVELS_MAX: usize = 16;
/// Members that one search asks about.
const BATCH: usize = 50;

/// How the groups of an entry are found.
pub(crate) enum Way<'a> {
    /// `repeats`: groups of groups need searches of their own.
    Search {
        base: &'a str,
        template: String,
        repeats: bool,
    },
    MemberOf {
        base: &'a str,
    },
}

pub(crate) fn is_active_directory(root: &Entry) -> bool {
    root.texts("supportedCapabilities").contains(&ACTIVE_DIRECTORY)
}

impl<'a> Way<'a> {
    pub fn of(directory: &Directory<'a>, root: &'a Entry) -> Self {
        let Directory { search_base, group_search_base: base, group_search_filter: template, .. } =
            *directory;
        let base_or = |other| if base.is_empty() { other } else { base };
        match (is_active_directory(root), filter::chained(template)) {
            (false, _) if template.is_empty() => Self::MemberOf { base },
            // Where `memberOf` leads, in one search.
            (true, _) if template.is_empty() => Self::Search {
                base: base_or(root.text("defaultNamingContext").unwrap_or(search_base)),
                template: filter::IN_CHAIN.to_owned(),
                repeats: false,
            },
            (true, Some(template)) => Self::Search { base: base_or(search_base), template, repeats: false },
            _ => Self::Search {
                base: base_or(search_base),
                template: template.to_owned(),
                repeats: template.contains(filter::DN),
            },
        }
    }

    /// Returns the `cn` and the DN of each group.
    pub async fn groups(
        &self,
        connection: &mut Connection,
        person: &Entry,
        usernames: &[&str],
    ) -> Result<Vec<String>, LdapError> {
        let (mut seen, mut names) = (Seen::default(), BTreeSet::new());
        let mut level = self.above(connection, std::slice::from_ref(person), usernames, &mut seen).await?;
        for _ in 0..LEVELS_MAX {
            for group in &level {
                names.insert(group.dn.clone());
                names.extend(group.text("cn").map(str::to_owned).or_else(|| common_name(&group.dn)));
                // With several values, the one that names the entry need not come first.
                names.extend(common_name(&group.dn).filter(|_| group.values("cn").len() > 1));
            }
            level = match self {
                Self::Search { repeats: false, .. } => Vec::new(),
                _ => self.above(connection, &level, usernames, &mut seen).await?,
            };
            if level.is_empty() {
                return Ok(names.into_iter().collect());
            }
        }
        Err(LdapError::Refused(format!("the account's groups are nested more than {LEVELS_MAX} deep")))
    }

    /// The groups that have one of `members` and were not seen yet.
    async fn above(
        &self,
        connection: &mut Connection,
        members: &[Entry],
        usernames: &[&str],
        seen: &mut Seen,
    ) -> Result<Vec<Entry>, LdapError> {
        let mut found = Vec::new();
        match self {
            Self::Search { base, template, .. } => {
                for batch in members.chunks(BATCH) {
                    let filters = |member: &Entry| -> Vec<String> {
                        usernames.iter().map(|name| filter::filled(template, name, &member.dn)).collect()
                    };
                    let any = filter::any_of(&batch.iter().flat_map(filters).collect::<Vec<_>>());
                    for group in connection.search(base, &any, &["cn"], GROUPS_MAX + 1).await? {
                        if seen.is_new(&group.dn)? {
                            found.push(group);
                        }
                    }
                }
            }
            Self::MemberOf { base } => {
                let named: Vec<&str> = members.iter().flat_map(|member| member.texts(MEMBER_OF)).collect();
                let base = Dn::normalized(base);
                for dn in named {
                    if Dn::normalized(dn).is_within(&base) && seen.is_new(dn)? {
                        // A group that the bind account cannot read is the person's all the same.
                        let mut group = connection.read(dn, &["cn", MEMBER_OF]).await?.unwrap_or_default();
                        dn.clone_into(&mut group.dn);
                        connection.complete(&mut group).await?;
                        found.push(group);
                    }
                }
            }
        }
        Ok(found)
    }
}

/// Ends cycles, and counts.
#[derive(Default)]
struct Seen(BTreeSet<String>);

impl Seen {
    fn is_new(&mut self, dn: &str) -> Result<bool, LdapError> {
        let is_new = self.0.insert(dn.to_lowercase());
        if self.0.len() > GROUPS_MAX {
            return Err(LdapError::Refused(format!("the account is in more than {GROUPS_MAX} groups")));
        }
        Ok(is_new)
    }
}
