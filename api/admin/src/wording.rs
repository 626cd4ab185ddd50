//! Rewords rejections for the people who read them. The texts of `apply` cannot change, because every version must hash
//! the same ones into the audit chain.

use only1mcp_domain::model::Grant;
use only1mcp_domain::outcome::Rejection;

const PHRASES: &[(&str, &str)] = &[
    (
        "has a min or max that is no decimal number",
        "has a minimum or maximum that is not a number such as 1000 or 0.5",
    ),
    ("is no JSON pointer", "is not a JSON pointer"),
    ("is no id of a server", "is not the id of a server"),
    ("is no id of an upstream", "is not the id of an upstream"),
    ("is no service account", "is not a service account"),
    ("holds what is no key of a tag", "contains an invalid tag key"),
    ("is no key of a tag", "is not a valid tag key"),
    ("is no login", "is not a login"),
    ("who is no user", "who is not a person"),
    ("is no pattern:", "is not a valid pattern:"),
    ("is no event's index, or behind the last", "is not the index of an event, or is after the last one"),
    ("or no plain text", "or not plain text"),
    ("has a outcome", "has an outcome"),
    ("is none of", "is not one of"),
    ("is told by the alert", "is used by the alert"),
    ("names none: it would never be told anything", "is empty: choose at least one event"),
    ("means nothing for", "does not apply to"),
    ("does not go with", "cannot be combined with"),
    ("goes with data_region: say both, or neither", "needs data_region: set both or neither"),
    (
        "so it goes with neither a shared stateless session nor warm",
        "so it cannot be combined with a shared stateless session or warm",
    ),
    ("has a minute that no day has", "has an invalid time of day"),
    ("names a day that no week has", "has an invalid day of the week"),
    ("has a tag that is none", "has an invalid tag"),
    ("a text or a list beyond its bound", "a text or a list that is too long"),
    ("other characters than", "characters other than"),
    ("has what is neither", "has an entry that is neither"),
    ("holds a character that no address has", "contains a character that is not allowed in a URL"),
    (
        "holds a character that no header's name has",
        "contains a character that is not allowed in a header name",
    ),
    (
        "holds a character that no header's value has",
        "contains a line break or another character that is not allowed in a header",
    ),
    ("holds a control character", "contains a control character, such as a line break"),
    ("holds a slash", "contains a slash"),
    ("holds a zero byte", "contains a zero byte"),
    ("holds another than", "contains a value other than"),
    ("holds credentials", "contains credentials"),
    ("every token of the issuer would do", "every token of the issuer would be accepted"),
    ("is for mail alone", "is only for mail"),
    ("is given beside", "cannot be combined with"),
    (
        "is http to another host: what is sent must be under TLS, use https",
        "is unencrypted and on another host: use https",
    ),
    ("is said before a tenant has", "must be set before a tenant has"),
    ("is too few days, or too many", "is outside the allowed number of days"),
    ("names one thing twice", "has a duplicate entry"),
    ("names somebody else than who asks", "names someone other than the requester"),
    ("would leave gaps in files that are to be whole", "would leave gaps in files that must be complete"),
    ("is of somebody who", "belongs to somebody who"),
    ("is nobody who is expected", "is not an expected person"),
    ("are none, or too many", "are missing, or too many"),
    ("are none, or not ascending", "are missing, or not ascending"),
    ("cannot be taken back: make", "cannot be undone: make"),
    ("is USD, which everything else is counted in", "is USD, the base currency, which needs no rate"),
    (
        "users in this tenant by its quota are allowed",
        "people and service accounts are allowed in this tenant: an operator can raise its quota max_users with `ctl tenant update --quota`",
    ),
    (
        "backends of this tenant by its quota are allowed",
        "upstreams are allowed in this tenant: an operator can raise its quota max_backends with `ctl tenant update --quota`",
    ),
];

/// Rewords what is wrong with a field. Quoted values stay as they are.
pub(crate) fn problem(text: &str) -> String {
    let reword = |(index, part): (usize, &str)| match index % 2 {
        0 => PHRASES.iter().fold(part.to_owned(), |part, (old, new)| part.replace(old, new)),
        _ => part.to_owned(),
    };
    text.split('"').enumerate().map(reword).collect::<Vec<_>>().join("\"")
}

pub(crate) fn rejection(rejection: &Rejection) -> String {
    match rejection {
        Rejection::InUse { kind, id, by } => match by.split_once(' ') {
            Some(("grant", grant)) if Grant::is_group_id(grant) => format!(
                "{kind} {id:?} is in use by members of a group: remove it from the identity provider's group mapping, and revoke it from those who still have it"
            ),
            Some(("grant", _)) if kind == "role" => {
                format!("{rejection}: revoke the role from its members first")
            }
            Some(("role", _)) if kind == "role" => {
                format!("{rejection}, which inherits from it: change that first")
            }
            Some((other, rest))
                if ["role", "exchange rate"].contains(&kind.as_str()) && !rest.contains(": ") =>
            {
                format!("{kind} {id:?} is in use by {} {rest}: change that first", other.replace('_', " "))
            }
            _ => rejection.to_string(),
        },
        _ => problem(&rejection.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn phrases_change_and_quoted_values_stay() {
        assert_eq!(problem("has a outcome that is none of a, b"), "has an outcome that is not one of a, b");
        assert_eq!(
            problem(r#""is none of(" is no pattern: x"#),
            r#""is none of(" is not a valid pattern: x"#
        );
    }

    #[test]
    fn a_reached_quota_says_how_to_raise_it() {
        for (what, quota) in [
            ("users in this tenant by its quota", "max_users"),
            ("backends of this tenant by its quota", "max_backends"),
        ] {
            let text = rejection(&Rejection::LimitReached { what: what.to_owned(), max: 10 });
            assert!(text.starts_with("at most 10 ") && text.contains(quota), "{text}");
        }
    }

    #[test]
    fn a_role_in_use_has_a_remedy_and_no_generated_id() {
        let text =
            |by: String| rejection(&Rejection::InUse { kind: "role".to_owned(), id: "r".to_owned(), by });
        let of_group = text(format!("grant login-{}", "1b".repeat(16)));
        assert!(of_group.contains("group mapping") && !of_group.contains("login-"), "{of_group}");
        assert_eq!(
            text("access_offer a".to_owned()),
            r#"role "r" is in use by access offer a: change that first"#
        );
    }
}
