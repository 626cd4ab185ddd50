//! What an entry says of a person, and whether that person still counts. A refresh has no password to try, so it must
//! see that in the entry.

use std::collections::BTreeMap;

use base16ct::lower::encode_string as hex;
use jiff::civil::{DateTime, datetime};

use crate::dn::Dn;
use crate::entry::Entry;
use crate::error::{LdapError, unusable};

const GUID: &str = "objectGUID";
const UUID: &str = "entryUUID";
pub(crate) const CONTROL: &str = "userAccountControl";
const EXPIRES: &str = "accountExpires";
const LOCKED: &str = "pwdAccountLockedTime";
/// True for a disabled account in 389 Directory Server and FreeIPA.
const INACTIVE: &str = "nsAccountLock";
/// True for a disabled account in AD LDS.
const DISABLED: &str = "msDS-UserAccountDisabled";
/// Read of everybody. A server ignores those that it does not know.
pub(crate) const ATTRIBUTES: [&str; 7] = [GUID, UUID, CONTROL, EXPIRES, LOCKED, INACTIVE, DISABLED];
const DISABLED_BIT: i64 = 2;
/// Other times mean a lock after wrong passwords, which anybody can cause.
const LOCKED_FOR_GOOD: &str = "000001010000";
/// `accountExpires` counts ticks from here.
const EPOCH: DateTime = datetime(1601, 1, 1, 0, 0, 0, 0);
const TICKS_PER_SECOND: i64 = 10_000_000;

/// A person in the directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Account {
    /// `objectGUID` or `entryUUID` as text, or else the DN. A name can pass to somebody else: compare this.
    pub id: String,
    /// Under the names that were asked for. Binary values are in hexadecimal; missing attributes are left out.
    pub attributes: BTreeMap<String, Vec<String>>,
    /// The `cn` and the DN of each group, nested ones included, sorted.
    pub groups: Vec<String>,
}

impl Account {
    /// Whether `group` is the `cn` or the DN of one of the groups. ASCII case is ignored, and in a DN also other case,
    /// spacing and the style of escapes.
    pub fn is_member_of(&self, group: &str) -> bool {
        let dn = group.contains('=').then(|| Dn::normalized(group));
        self.groups.iter().any(|own| {
            own.eq_ignore_ascii_case(group) || dn.as_ref().is_some_and(|dn| *dn == Dn::normalized(own))
        })
    }

    pub(crate) fn of(person: &Entry, asked: &[&str], groups: Vec<String>) -> Self {
        let values = |name: &str| -> Vec<String> {
            if let Some(guid) = guid(person).filter(|_| name.eq_ignore_ascii_case(GUID)) {
                return vec![guid];
            }
            let texts = person.texts(name);
            if texts.is_empty() {
                return person.values(name).iter().map(|value| hex(value)).collect();
            }
            texts.into_iter().map(str::to_owned).collect()
        };
        let attributes = asked.iter().map(|name| ((*name).to_owned(), values(name)));
        Self {
            id: lasting_id(person).unwrap_or_else(|| person.dn.clone()),
            attributes: attributes.filter(|(_, values)| !values.is_empty()).collect(),
            groups,
        }
    }
}

/// Stored subjects depend on this. Adding `nsUniqueId` or `ipaUniqueID` would turn people who are known by their DN
/// into strangers; an administrator can map the subject to one of those instead.
pub(crate) fn lasting_id(person: &Entry) -> Option<String> {
    let uuid = || person.exact_values(UUID)?.iter().find_map(|value| str::from_utf8(value).ok());
    guid(person).or_else(|| uuid().map(str::to_ascii_lowercase))
}

/// Returns the filter for the entry with this [`lasting_id`]; `None` for a DN.
pub(crate) fn filter_by_id(id: &str) -> Option<String> {
    let digits: Vec<char> = id.chars().filter(|c| *c != '-').collect();
    let pairs = digits.chunks(2).map(|pair| format!("\\{}", String::from_iter(pair)));
    let [a, b, c, d, e, f, g, h, rest @ ..] = <[String; 16]>::try_from(pairs.collect::<Vec<_>>()).ok()?;
    let stored = [d, c, b, a, f, e, h, g].concat() + &rest.concat();
    (digits.len() == 32 && digits.iter().all(char::is_ascii_hexdigit))
        .then(|| format!("(|({UUID}={id})({GUID}={stored}))"))
}

/// Whether the account is disabled, or has expired by the server's own clock.
pub(crate) fn is_gone(person: &Entry, root: &Entry) -> Result<bool, LdapError> {
    let number = |name| person.text(name).and_then(|text| text.parse::<i64>().ok());
    let is_set = |name| person.text(name).is_some_and(|flag| flag.eq_ignore_ascii_case("true"));
    if is_set(INACTIVE)
        || is_set(DISABLED)
        || number(CONTROL).is_some_and(|flags| flags & DISABLED_BIT != 0)
        || person.text(LOCKED).is_some_and(|time| time.starts_with(LOCKED_FOR_GOOD))
    {
        return Ok(true);
    }
    // Both ends of the range mean "never".
    let Some(ticks) = number(EXPIRES).filter(|ticks| (1..i64::MAX).contains(ticks)) else { return Ok(false) };
    let now =
        root.text("currentTime").and_then(|text| DateTime::strptime("%Y%m%d%H%M%S", text.get(..14)?).ok());
    let now = now.ok_or_else(|| unusable("it has accounts that expire, and does not report its time"))?;
    Ok(now.duration_since(EPOCH).as_secs() >= ticks / TICKS_PER_SECOND)
}

/// As Windows shows it: the first three parts are stored with the lowest byte first.
fn guid(person: &Entry) -> Option<String> {
    let [a, b, c, d, e, f, g, h, i, j, rest @ ..] =
        <[u8; 16]>::try_from(person.exact_values(GUID)?.first()?.as_slice()).ok()?;
    let parts: [&[u8]; 5] = [&[d, c, b, a], &[f, e], &[h, g], &[i, j], &rest];
    Some(parts.map(hex).join("-"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn guid_is_searched_in_its_stored_byte_order() {
        let filter = filter_by_id("03020100-0504-0706-0809-0a0b0c0d0e0f").unwrap();
        assert!(
            filter.contains(r"(objectGUID=\00\01\02\03\04\05\06\07\08\09\0a\0b\0c\0d\0e\0f)"),
            "{filter}"
        );
        assert_eq!(filter_by_id("uid=alice,ou=people,dc=acme,dc=x"), None);
    }
}
