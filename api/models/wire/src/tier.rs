//! The service options that change a price.

use crate::json::Value;

const NAME_BYTES_MAX: usize = 32;

/// Service options, as a request or an answer names them. `None` leaves the choice to the provider.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Tier {
    pub service_tier: Option<String>,
    pub speed: Option<String>,
    pub inference_geo: Option<String>,
}

impl Tier {
    pub(crate) const FIELDS: [&str; 3] = ["service_tier", "speed", "inference_geo"];

    /// Sets one of [`Self::FIELDS`]. Returns false, and changes nothing, unless the value is a short lowercase name.
    pub(crate) fn set(&mut self, field: &str, value: Value<'_>) -> bool {
        let Some(name) = value.as_str().filter(|name| is_name(name)) else { return false };
        match field {
            "service_tier" if name == "fast" => self.service_tier = Some("priority".to_owned()),
            "service_tier" => self.service_tier = Some(name.into_owned()),
            "speed" => self.speed = Some(name.into_owned()),
            "inference_geo" => self.inference_geo = Some(name.into_owned()),
            _ => return false,
        }
        true
    }
}

fn is_name(name: &str) -> bool {
    (1..=NAME_BYTES_MAX).contains(&name.len())
        && name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_' | b'-'))
}
