//! Reads YAML with libyaml, which tolerates indentation that YAML 1.2 forbids and published documents have.

use std::fmt;

use serde::de::{self, Deserialize, Deserializer, EnumAccess, MapAccess, SeqAccess, VariantAccess as _};
use serde_json::{Map, Value};

/// The caller has checked the aliases.
pub(crate) fn parse(text: &str) -> Option<Value> {
    serde_norway::from_str(text).ok().map(|Json(value)| value)
}

/// Unlike `Value` itself, this accepts tags and integers beyond 64 bits.
struct Json(Value);

impl<'de> Deserialize<'de> for Json {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Visitor).map(Json)
    }
}

struct Visitor;

macro_rules! visit_scalars {
    ($($method:ident($type:ty as $stored:ty)),*) => {
        $(fn $method<E>(self, value: $type) -> Result<Value, E> {
            Ok(Value::from(value as $stored))
        })*
    };
}

impl<'de> de::Visitor<'de> for Visitor {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a YAML value")
    }

    visit_scalars!(visit_bool(bool as bool), visit_str(&str as &str), visit_f64(f64 as f64));
    visit_scalars!(
        visit_i64(i64 as i64),
        visit_u64(u64 as u64),
        visit_i128(i128 as f64),
        visit_u128(u128 as f64)
    );

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        let mut items = Vec::new();
        while let Some(Json(item)) = access.next_element()? {
            items.push(item);
        }
        Ok(items.into())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        let mut map = Map::new();
        while let Some((key, Json(value))) = access.next_entry()? {
            map.insert(key, value);
        }
        Ok(map.into())
    }

    /// A value with a tag.
    fn visit_enum<A: EnumAccess<'de>>(self, access: A) -> Result<Value, A::Error> {
        access.variant::<de::IgnoredAny>()?.1.newtype_variant().map(|Json(value)| value)
    }
}
