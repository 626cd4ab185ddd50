//! Puts names into an administrator's filters, so that no name can change what a filter means.

use ldap3::ldap_escape;

pub(crate) const USERNAME: &str = "{username}";
pub(crate) const DN: &str = "{dn}";
/// Active Directory follows groups within groups under this rule. Source: MS-ADTS, LDAP_MATCHING_RULE_IN_CHAIN.
pub(crate) const IN_CHAIN: &str = "(member:1.2.840.113556.1.4.1941:={dn})";

/// Fills both places, escaped.
pub(crate) fn filled(template: &str, username: &str, dn: &str) -> String {
    with(template, &ldap_escape(username), &ldap_escape(dn))
}

/// Combines filters with OR. A single one stays as it is, since hosted directories support only simple filters.
pub(crate) fn any_of(filters: &[String]) -> String {
    match filters {
        [only] => only.clone(),
        _ => format!("(|{})", filters.concat()),
    }
}

/// The filter that matches for any name.
pub(crate) fn for_anybody(template: &str) -> String {
    with(&template.replace(IN_CHAIN, "(member=*)"), "*", "*")
}

/// The filter with the chain rule, if it asks for `member` at all.
pub(crate) fn chained(template: &str) -> Option<String> {
    Some(enclosed(template).replace("(member={dn})", IN_CHAIN)).filter(|filter| filter.contains(IN_CHAIN))
}

/// The first attribute that the filter compares with the whole name.
pub(crate) fn name_attribute(template: &str) -> Option<&str> {
    template.split(['(', ')']).find_map(|item| item.trim().strip_suffix("={username}")?.split(':').next())
}

/// What was put in is not searched for places again.
fn with(template: &str, username: &str, dn: &str) -> String {
    enclosed(template).split(USERNAME).map(|part| part.replace(DN, dn)).collect::<Vec<_>>().join(username)
}

fn enclosed(template: &str) -> String {
    let template = template.trim();
    if template.starts_with('(') { template.to_owned() } else { format!("({template})") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_chain_rule_takes_the_place_of_member() {
        let rewritten = chained("(&(objectClass=group)(member={dn}))").unwrap();
        assert_eq!(rewritten, "(&(objectClass=group)(member:1.2.840.113556.1.4.1941:={dn}))");
        assert_eq!(chained(&rewritten), Some(rewritten));
        assert_eq!(chained("(uniquemember={dn})"), None);
    }
}
