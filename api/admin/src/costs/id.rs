//! The id of a cost record, `TIME-INDEX`: its place among the records of its tenant. `-PART` follows if one event made
//! several records.

use only1mcp_domain::cost::{CostPosition, CostRecord};
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::time::TimestampMs;
pub(super) use only1mcp_tables::costs::record_id as format;

/// Formats the id of a record.
pub(super) fn of_record(record: &CostRecord) -> String {
    format(CostPosition::of(record))
}

/// Parses an id. Accepts only the exact form that [`format()`] writes.
pub(super) fn parse(text: &str) -> Option<CostPosition> {
    let mut numbers = text.split('-').map(|digits| {
        let plain = digits.bytes().all(|byte| byte.is_ascii_digit());
        digits.parse::<u64>().ok().filter(|number| plain && number.to_string() == digits)
    });
    let at = TimestampMs(numbers.next()??);
    let index = AuditIndex(numbers.next()??);
    let part = match numbers.next() {
        None => 0,
        Some(part) => u32::try_from(part?).ok().filter(|part| *part > 0)?,
    };
    numbers.next().is_none().then_some(CostPosition { at, index, part })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_record_has_exactly_one_id() {
        let at = |at, index, part| Some(CostPosition { at: TimestampMs(at), index: AuditIndex(index), part });
        assert_eq!(parse("1800000000000-41"), at(1_800_000_000_000, 41, 0));
        assert_eq!(parse("5-6-7"), at(5, 6, 7));
        for bad in [
            "",
            "-",
            "5",
            "5-",
            "-6",
            "5-6-0",
            "5-6-7-8",
            "05-6",
            "+5-6",
            "5-x",
            " 5-6",
            "5-6-",
            "99999999999999999999-1",
        ] {
            assert_eq!(parse(bad), None, "{bad}");
        }
        for name in ["5-6", "5-6-7"] {
            assert_eq!(parse(name).map(format).as_deref(), Some(name));
        }
    }
}
