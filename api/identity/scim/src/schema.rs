//! The one table of attributes, so that what is published, stored and searched cannot differ.
//! Source: RFC 7643, 3.1 and 4.

pub(crate) const ENTERPRISE: &str = "urn:ietf:params:scim:schemas:extension:enterprise:2.0:User";

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Kind {
    User,
    Group,
}

impl Kind {
    pub const ALL: [Self; 2] = [Self::User, Self::Group];

    pub fn name(self) -> &'static str {
        match self {
            Self::User => "User",
            Self::Group => "Group",
        }
    }

    pub fn at(endpoint: &str) -> Option<Self> {
        let name = endpoint.strip_suffix(['s', 'S'])?;
        Self::ALL.into_iter().find(|kind| kind.name().eq_ignore_ascii_case(name))
    }

    pub fn urn(self) -> &'static str {
        match self {
            Self::User => "urn:ietf:params:scim:schemas:core:2.0:User",
            Self::Group => "urn:ietf:params:scim:schemas:core:2.0:Group",
        }
    }

    pub fn attributes(self) -> &'static [Attribute] {
        match self {
            Self::User => USER,
            Self::Group => GROUP,
        }
    }

    /// What a name means: in any case, dotted, with or without the URN of its schema.
    pub fn resolve(self, name: &str) -> Option<Path> {
        let name = after(name, self.urn()).unwrap_or(name);
        // Entra ID asks for `manager` without saying of which schema.
        let extended = || resolve(self.attributes(), &format!("{ENTERPRISE}:{name}"));
        resolve(self.attributes(), name).or_else(|| resolve(COMMON, name)).or_else(extended)
    }
}

/// From the outermost attribute inwards. The extension counts as an attribute whose name is its URN.
pub(crate) type Path = Vec<&'static Attribute>;

pub(crate) fn resolve(among: &'static [Attribute], name: &str) -> Option<Path> {
    among.iter().find_map(|attribute| {
        let mut path = if attribute.name.eq_ignore_ascii_case(name) {
            Vec::new()
        } else {
            resolve(attribute.parts, after(name, attribute.name)?)?
        };
        path.insert(0, attribute);
        Some(path)
    })
}

fn after<'n>(name: &'n str, prefix: &str) -> Option<&'n str> {
    let (head, rest) = name.split_at_checked(prefix.len())?;
    rest.strip_prefix(['.', ':']).filter(|_| head.eq_ignore_ascii_case(prefix))
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Type {
    Text,
    /// Text that is required and unique.
    Name,
    /// Text whose case counts.
    Id,
    Boolean,
    Time,
    Binary,
    Reference(&'static str),
    Complex,
}

pub(crate) struct Attribute {
    pub name: &'static str,
    pub of: Type,
    pub is_list: bool,
    pub is_read_only: bool,
    pub parts: &'static [Attribute],
}

impl Attribute {
    pub fn part(&self, name: &str) -> Option<&'static Self> {
        self.parts.iter().find(|part| part.name.eq_ignore_ascii_case(name))
    }

    pub fn is_case_exact(&self) -> bool {
        matches!(self.of, Type::Id | Type::Binary | Type::Reference(_))
    }

    const fn read_only(self) -> Self {
        Self { is_read_only: true, ..self }
    }
}

const fn one(name: &'static str, of: Type) -> Attribute {
    Attribute { name, of, is_list: false, is_read_only: false, parts: &[] }
}

const fn text(name: &'static str) -> Attribute {
    one(name, Type::Text)
}

const fn complex(name: &'static str, parts: &'static [Attribute]) -> Attribute {
    Attribute { parts, ..one(name, Type::Complex) }
}

const fn list(name: &'static str, parts: &'static [Attribute]) -> Attribute {
    Attribute { is_list: true, ..complex(name, parts) }
}

const fn labelled(of: Type) -> [Attribute; 4] {
    [one("value", of), text("display"), text("type"), one("primary", Type::Boolean)]
}

const fn link(to: &'static str, more: Attribute) -> [Attribute; 3] {
    [one("value", Type::Id), one("$ref", Type::Reference(to)), more]
}

const COMMON: &[Attribute] = &[
    one("id", Type::Id).read_only(),
    one("externalId", Type::Id),
    Attribute { is_list: true, ..text("schemas") }.read_only(),
    complex("meta", META).read_only(),
];

const META: &[Attribute] = &[
    text("resourceType"),
    one("created", Type::Time),
    one("lastModified", Type::Time),
    one("location", Type::Id),
];

const GROUP: &[Attribute] =
    &[one("displayName", Type::Name), list("members", &link("User", text("type").read_only()))];

/// Excludes `password`: Okta sends one unasked, and it is dropped like any unknown attribute.
#[rustfmt::skip]
const USER: &[Attribute] = &[
    one("userName", Type::Name),
    one("active", Type::Boolean),
    complex("name", &[
        text("formatted"), text("familyName"), text("givenName"), text("middleName"),
        text("honorificPrefix"), text("honorificSuffix"),
    ]),
    text("displayName"), text("nickName"), text("title"), text("userType"),
    text("preferredLanguage"), text("locale"), text("timezone"),
    one("profileUrl", Type::Reference("external")),
    list("emails", &labelled(Type::Text)),
    list("phoneNumbers", &labelled(Type::Text)),
    list("ims", &labelled(Type::Text)),
    list("photos", &labelled(Type::Reference("external"))),
    list("entitlements", &labelled(Type::Text)),
    list("roles", &labelled(Type::Text)),
    list("x509Certificates", &labelled(Type::Binary)),
    list("addresses", &[
        text("formatted"), text("streetAddress"), text("locality"), text("region"), text("postalCode"),
        text("country"), text("type"), one("primary", Type::Boolean),
    ]),
    list("groups", &link("Group", text("display"))).read_only(),
    complex(ENTERPRISE, EXTENSION),
];

#[rustfmt::skip]
pub(crate) const EXTENSION: &[Attribute] = &[
    text("employeeNumber"), text("costCenter"), text("organization"), text("division"), text("department"),
    complex("manager", &link("User", text("displayName"))),
];
