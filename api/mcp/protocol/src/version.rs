//! Protocol versions that clients may use, and clients' capabilities.

use serde_json::value::RawValue;

use crate::json::{RawObject, raw};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Version {
    V2025_03_26,
    V2025_06_18,
    V2025_11_25,
    V2026_07_28,
}

impl Version {
    /// The versions that have sessions.
    pub const ALL: [Self; 3] = [Self::V2025_03_26, Self::V2025_06_18, Self::V2025_11_25];
    pub const LATEST: Self = Self::V2025_11_25;
    pub const SESSIONLESS: Self = Self::V2026_07_28;
    /// The first SDKs with Streamable HTTP know only this version. They are served as clients of 2025-03-26.
    pub const FIRST: &str = "2024-11-05";

    pub fn text(self) -> &'static str {
        match self {
            Self::V2025_03_26 => "2025-03-26",
            Self::V2025_06_18 => "2025-06-18",
            Self::V2025_11_25 => "2025-11-25",
            Self::V2026_07_28 => "2026-07-28",
        }
    }

    /// Newest first.
    pub(crate) fn supported() -> Vec<&'static str> {
        Self::ALL.into_iter().chain([Self::SESSIONLESS]).rev().map(Self::text).collect()
    }

    pub fn parse(text: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|version| version.text() == text)
            .or((text == Self::FIRST).then_some(Self::V2025_03_26))
    }

    /// Returns the version's number in session tokens.
    pub fn number(self) -> u8 {
        match self {
            Self::V2025_03_26 => 1,
            Self::V2025_06_18 => 2,
            Self::V2025_11_25 => 3,
            Self::V2026_07_28 => 4,
        }
    }

    pub fn from_number(number: u8) -> Option<Self> {
        Self::ALL.into_iter().find(|version| version.number() == number)
    }

    pub fn has_batches(self) -> bool {
        self == Self::V2025_03_26
    }

    /// Whether an event stream begins with an id from which a client can resume.
    pub fn primes_streams(self) -> bool {
        self >= Self::V2025_11_25
    }
}

/// The requests that a client can answer for servers. Stored in its session token.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct ClientCapabilities(u8);

impl ClientCapabilities {
    /// Each capability and each of their parts, in the order of their bits.
    const NAMES: [(&'static str, Option<&'static str>); 8] = [
        ("roots", None),
        ("sampling", None),
        ("elicitation", None),
        ("roots", Some("listChanged")),
        ("sampling", Some("context")),
        ("sampling", Some("tools")),
        ("elicitation", Some("form")),
        ("elicitation", Some("url")),
    ];

    pub const ALL: Self = Self(u8::MAX);

    pub(crate) fn read(stated: &RawObject) -> Self {
        let has = |(name, part): (&str, Option<&str>)| {
            stated
                .object(name)
                .is_some_and(|one| part.is_none_or(|part| one.is_true(part) || one.object(part).is_some()))
        };
        Self(Self::NAMES.into_iter().rev().fold(0, |bits, named| bits << 1 | u8::from(has(named))))
    }

    pub fn can_be_asked(self) -> bool {
        self != Self::default()
    }

    /// Returns them as a client would state them.
    pub fn stated(self) -> Box<RawValue> {
        let mut stated = RawObject::default();
        for (_, (name, part)) in Self::NAMES.into_iter().enumerate().filter(|(bit, _)| self.0 >> bit & 1 == 1)
        {
            let mut one = stated.object(name).unwrap_or_default();
            if let Some(part) = part {
                one.set(part, if part == "listChanged" { raw(&true) } else { RawObject::default().to_raw() });
            }
            stated.set(name, one.to_raw());
        }
        stated.to_raw()
    }

    pub fn bits(self) -> u8 {
        self.0
    }

    pub fn from_bits(bits: u8) -> Self {
        Self(bits)
    }
}

/// Returns the name and version under which the gateway presents itself to clients and upstreams.
pub fn implementation() -> Box<RawValue> {
    raw(&serde_json::json!({"name": "only1mcp", "version": env!("CARGO_PKG_VERSION")}))
}
