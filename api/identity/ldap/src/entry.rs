//! Reads one result of a search. The library's reader panics at a malformed one, and sorts values by whether they
//! happen to be UTF-8, which some GUIDs are.

use ldap3::asn1::StructureTag;

/// Servers answer with the first name of an attribute, whichever was requested. Source: RFC 4519 and RFC 4524.
const ALIASES: [(&str, &str); 5] = [
    ("commonName", "cn"),
    ("gn", "givenName"),
    ("rfc822Mailbox", "mail"),
    ("surname", "sn"),
    ("userid", "uid"),
];

/// Some values of an attribute, as Active Directory sends them above 1,500. Source: MS-ADTS, section 3.1.1.3.1.3.3.
pub(crate) struct Range {
    pub name: String,
    pub start: usize,
    pub is_last: bool,
    pub values: Vec<Vec<u8>>,
}

#[derive(Default)]
pub(crate) struct Entry {
    pub dn: String,
    attributes: Vec<(String, Vec<Vec<u8>>)>,
}

impl Entry {
    /// Source: RFC 4511, section 4.5.2.
    pub fn read(tag: StructureTag) -> Option<Self> {
        let attribute = |tag| {
            let (name, values) = named_list(tag)?;
            Some((name, values.into_iter().map(StructureTag::expect_primitive).collect::<Option<_>>()?))
        };
        let (dn, attributes) = named_list(tag)?;
        Some(Self { dn, attributes: attributes.into_iter().map(attribute).collect::<Option<_>>()? })
    }

    /// The values under exactly this name, in any case.
    pub fn exact_values(&self, name: &str) -> Option<&[Vec<u8>]> {
        let found = self.attributes.iter().find(|(own, _)| own.eq_ignore_ascii_case(name));
        found.map(|(_, values)| values.as_slice())
    }

    /// Falls back to the attribute's usual name, then to a variant with options such as `;lang-en` or `;binary`.
    pub fn values(&self, name: &str) -> &[Vec<u8>] {
        let alias = ALIASES.into_iter().find(|(alias, _)| alias.eq_ignore_ascii_case(name));
        let usual = alias.map_or(name, |(_, usual)| usual);
        let with_options = || {
            let is_variant =
                |own: &str| own.split_once(';').is_some_and(|(base, _)| base.eq_ignore_ascii_case(usual));
            self.attributes.iter().find(|(own, _)| is_variant(own)).map(|(_, values)| values.as_slice())
        };
        let plain =
            [name, usual].into_iter().find_map(|name| self.exact_values(name).filter(|all| !all.is_empty()));
        plain.or_else(with_options).unwrap_or_default()
    }

    pub fn texts(&self, name: &str) -> Vec<&str> {
        self.values(name).iter().filter_map(|value| str::from_utf8(value).ok()).collect()
    }

    pub fn text(&self, name: &str) -> Option<&str> {
        self.texts(name).first().copied()
    }

    /// Removes the attributes that have a range option. `None` if an option is malformed.
    pub fn take_ranges(&mut self) -> Option<Vec<Range>> {
        let mut ranges = Vec::new();
        for (name, values) in std::mem::take(&mut self.attributes) {
            match name.to_ascii_lowercase().split_once(";range=") {
                None => self.attributes.push((name, values)),
                Some((name, bounds)) => {
                    let (start, end) = bounds.split_once('-')?;
                    ranges.push(Range {
                        name: name.to_owned(),
                        start: start.parse().ok()?,
                        is_last: end == "*",
                        values,
                    });
                }
            }
        }
        Some(ranges)
    }

    pub fn set(&mut self, name: String, values: Vec<Vec<u8>>) {
        self.attributes.retain(|(own, _)| !own.eq_ignore_ascii_case(&name));
        self.attributes.push((name, values));
    }
}

fn named_list(tag: StructureTag) -> Option<(String, Vec<StructureTag>)> {
    let mut parts = tag.expect_constructed()?.into_iter();
    Some((String::from_utf8(parts.next()?.expect_primitive()?).ok()?, parts.next()?.expect_constructed()?))
}
