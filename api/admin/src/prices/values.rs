//! Parses the values that price records share. Each error names the field.

use only1mcp_domain::money::Exact;
use only1mcp_domain::price::{Currency, Meter};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;

use crate::call::AdminCall;
use crate::error::AdminError;
use crate::write::Draft;

pub(super) fn exact(field: &str, text: &str) -> Result<Exact, AdminError> {
    Exact::parse(text).map_err(|error| AdminError::invalid(field, error))
}

/// Parses a meter's code. The error lists the known codes, which are public.
pub(super) fn meter(field: &str, code: &str) -> Result<Meter, AdminError> {
    Meter::parse(code).ok_or_else(|| {
        let known = Meter::ALL.map(Meter::code).join(", ");
        AdminError::invalid(field, format!("{code:?} is not one of {known}"))
    })
}

/// Parses a currency. Empty text is USD.
pub(super) fn currency(field: &str, text: &str) -> Result<Currency, AdminError> {
    if text.is_empty() {
        return Ok(Currency::USD);
    }
    Currency::parse(text).map_err(|error| AdminError::invalid(field, error))
}

/// Returns the tenant that a request names, or the caller's own if it names none.
pub(super) fn tenant(call: &AdminCall, named: String) -> String {
    if named.is_empty() { call.identity.tenant.to_string() } else { named }
}

/// Returns the requested start of validity, or the time of the write if the request names none.
pub(super) fn valid_from(requested: Option<u64>, draft: &Draft) -> TimestampMs {
    requested.map_or(draft.now, TimestampMs)
}

/// Checks that a list is not longer than the domain accepts, before its items are parsed.
pub(super) fn check_length<T>(field: &str, items: &[T], max: usize) -> Result<(), AdminError> {
    let count = items.len();
    if count <= max {
        return Ok(());
    }
    Err(AdminError::invalid(field, format!("has {count} entries; at most {max} are allowed")))
}

pub(super) fn warn(
    result: Option<pb::WriteResult>,
    warnings: impl IntoIterator<Item = String>,
) -> Option<pb::WriteResult> {
    let mut result = result?;
    result.warnings.extend(warnings);
    Some(result)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_value_names_its_field() {
        for bad in
            ["", "-1", "NaN", "inf", "1,5", "0x10", "1e999", " 1", "٣", "1.0000000000000000000000000000001"]
        {
            let error = exact("price.lines[0].price", bad).unwrap_err();
            assert_eq!(error.code(), "INVALID", "{bad}");
            assert!(error.to_string().starts_with("price.lines[0].price: "), "{error}");
        }
        assert_eq!(exact("p", "2.5e-6").unwrap().to_string(), "0.0000025");
        let error = meter("price.free[0]", "tokens").unwrap_err().to_string();
        assert!(error.contains("uncached_input") && error.contains("byte"), "{error}");
        assert_eq!(currency("c", ""), Ok(Currency::USD));
        for bad in ["usd", "EURO", "E1R", "€"] {
            assert!(currency("c", bad).is_err(), "{bad}");
        }
        assert!(check_length("l", &[0; 3], 3).is_ok());
        assert!(check_length("l", &[0; 4], 3).is_err());
    }
}
