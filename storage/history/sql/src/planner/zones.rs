//! `AT TIME ZONE`. Stored queries write `timestamp AT TIME ZONE 'UTC' AT TIME ZONE zone` for local days, although
//! PostgreSQL shifts a `timestamptz` the other way. That form is the local time where it makes days, and else an error.

use datafusion::error::Result;
use sqlparser::ast::Expr;

use super::scope::Scope;
use crate::errors::unsupported;
use crate::functions::{self, Typed};
use crate::values::Kind;

impl Scope<'_> {
    /// Plans the operand of a cast to `date`, of `date_trunc` or of `to_char`.
    pub(super) fn day_operand(&self, expr: &Expr) -> Result<Typed> {
        match expr {
            Expr::Nested(inner) => self.day_operand(inner),
            Expr::AtTimeZone { timestamp, time_zone } => self.at_time_zone(timestamp, time_zone, true),
            _ => self.expr(expr),
        }
    }

    pub(super) fn at_time_zone(&self, time: &Expr, zone: &Expr, makes_days: bool) -> Result<Typed> {
        let is_utc = |zone: &Expr| {
            self.expr(zone)
                .is_ok_and(|zone| zone.as_str().is_some_and(|name| name.eq_ignore_ascii_case("UTC")))
        };
        let names_zone =
            |time: &Expr| ["TIMESTAMPTZ", "TIME ZONE"].iter().any(|words| time.to_string().contains(words));
        let value = match time {
            Expr::Nested(inner) => return self.at_time_zone(inner, zone, makes_days),
            Expr::AtTimeZone { timestamp, time_zone }
                if is_utc(time_zone) && !is_utc(zone) && !names_zone(timestamp) =>
            {
                let value = self.expr(timestamp)?;
                if value.kind != Kind::Timestamp && !makes_days {
                    return unsupported(
                        "AT TIME ZONE 'UTC' before another zone, which in PostgreSQL is not the local time",
                        "remove AT TIME ZONE 'UTC'",
                    );
                }
                functions::casts::convert(value, Kind::Timestamptz)?
            }
            _ => self.expr(time)?,
        };
        functions::call("timezone", vec![self.expr(zone)?, value])
    }
}
