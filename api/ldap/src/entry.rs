//! Reads one result of a search. The library's reader panics at a malformed one, and sorts values by whether they
//! happen to be UTF-8, which some GUIDs are.

use ldap3::asn1::StructureTag;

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

    pub fn values(&self, name: &str) -> &[Vec<u8>] {
        let found = self.attributes.iter().find(|(own, _)| own.eq_ignore_ascii_case(name));
        found.map(|(_, values)| values.as_slice()).unwrap_or_default()
    }

    pub fn texts(&self, name: &str) -> Vec<&str> {
        self.values(name).iter().filter_map(|value| str::from_utf8(value).ok()).collect()
    }

    pub fn text(&self, name: &str) -> Option<&str> {
        self.texts(name).first().copied()
    }

    /// Whether the server sent only the first values of an attribute, as Active Directory does above 1,500.
    pub fn is_cut(&self) -> bool {
        self.attributes.iter().any(|(name, _)| name.to_ascii_lowercase().contains(";range="))
    }
}

fn named_list(tag: StructureTag) -> Option<(String, Vec<StructureTag>)> {
    let mut parts = tag.expect_constructed()?.into_iter();
    Some((String::from_utf8(parts.next()?.expect_primitive()?).ok()?, parts.next()?.expect_constructed()?))
}
