//! Parses and prints resource quotas.

use only1mcp_proto::model::ResourceQuotas;
use serde_json::{Map, Value, json};

macro_rules! quotas {
    ($($name:ident)*) => {
        const NAMES: &[&str] = &[$(stringify!($name)),*];

        fn field<'q>(quotas: &'q mut ResourceQuotas, name: &str) -> Option<&'q mut Option<u64>> {
            match name {
                $(stringify!($name) => Some(&mut quotas.$name),)*
                _ => None,
            }
        }

        /// Replaces the quotas that are those of the `old` tier. The others were set by hand, and stay.
        pub fn change_tier(quotas: &mut ResourceQuotas, old: ResourceQuotas, new: ResourceQuotas) {
            $(if quotas.$name == old.$name {
                quotas.$name = new.$name;
            })*
        }

        /// Returns every quota by name; `unlimited` if it has no bound.
        pub fn to_json(quotas: Option<&ResourceQuotas>) -> Value {
            let quotas = quotas.copied().unwrap_or_default();
            let mut out = Map::new();
            $(out.insert(
                stringify!($name).to_owned(),
                quotas.$name.map_or_else(|| json!("unlimited"), |bound| json!(bound)),
            );)*
            Value::Object(out)
        }
    };
}

quotas! {
    max_concurrent_requests max_requests_per_minute cpu_millicores memory_mib storage_mib max_backends max_users
    max_tokens_per_day max_context_size bandwidth_mbps max_connections
}

/// Sets `NAME=NUMBER` or `NAME=unlimited`.
pub fn set(quotas: &mut ResourceQuotas, name: &str, value: &str) -> anyhow::Result<()> {
    let bound = match value {
        "unlimited" => None,
        number => {
            Some(number.parse().map_err(|_| anyhow::anyhow!("{value:?} is neither a number nor unlimited"))?)
        }
    };
    let slot = field(quotas, name);
    *slot.ok_or_else(|| anyhow::anyhow!("{name:?} is not a quota; use one of {}", NAMES.join(", ")))? = bound;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_tier_keeps_only_quotas_that_were_set_by_hand() {
        let of = |max_users, max_backends| ResourceQuotas { max_users, max_backends, ..Default::default() };
        let mut quotas = of(Some(10), Some(7));
        change_tier(&mut quotas, of(Some(10), Some(5)), of(None, Some(50)));
        assert_eq!(quotas, of(None, Some(7)));
    }

    #[test]
    fn quota_is_a_whole_number_or_unlimited() {
        let mut quotas = ResourceQuotas::default();
        for (text, bound) in [("0", Some(0)), ("18446744073709551615", Some(u64::MAX)), ("unlimited", None)] {
            set(&mut quotas, "max_tokens_per_day", text).unwrap();
            assert_eq!(quotas.max_tokens_per_day, bound);
            assert_eq!(
                to_json(Some(&quotas))["max_tokens_per_day"],
                bound.map_or(json!("unlimited"), |n| json!(n))
            );
        }
        for bad in
            ["NaN", "nan", "inf", "-1", "1.5", "1e3", "", " 1", "18446744073709551616", "Unlimited", "0x10"]
        {
            let refused = set(&mut quotas, "max_tokens_per_day", bad).unwrap_err().to_string();
            assert!(refused.contains("neither a number nor unlimited"), "{bad}: {refused}");
        }
        assert_eq!(quotas.max_tokens_per_day, None, "nothing was set");
        let unknown = set(&mut quotas, "max_tokens", "1").unwrap_err().to_string();
        assert!(unknown.contains("max_tokens_per_day"), "the error lists all quotas: {unknown}");
    }
}
