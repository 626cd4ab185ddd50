//! Chooses the overload of a function or operator that PostgreSQL would.

use std::sync::Arc;

use datafusion::error::Result;
use datafusion::logical_expr::ScalarUDF;

use super::scalar::{self, Compute, Kernel};
use super::{Typed, arrays, casts, dates, json, numbers, regexp, set_returning, texts};
use crate::errors::unsupported;
use crate::values::Kind;

/// Names separated by spaces, the types of the parameters, the type of the result, and the implementation.
pub(super) type Overload = (&'static str, &'static [Kind], Kind, Body);

pub(super) enum Body {
    Rows(Compute),
    Arrow(Kernel),
    Native(fn() -> Arc<ScalarUDF>),
    /// Its result has digits that follow from those of its arguments.
    Decimal(Compute),
    /// Computed with floats, so its last digits may differ from PostgreSQL's.
    Approximate(Compute),
}

pub(super) fn call(name: &str, arguments: Vec<Typed>) -> Result<Typed> {
    let all = [
        arrays::OVERLOADS,
        set_returning::OVERLOADS,
        numbers::OVERLOADS,
        texts::OVERLOADS,
        dates::OVERLOADS,
        regexp::OVERLOADS,
        json::OVERLOADS,
    ]
    .into_iter()
    .flatten();
    let named: Vec<&Overload> =
        all.filter(|(names, ..)| names.split(' ').any(|known| known == name)).collect();
    let kinds = scalar::kinds(&arguments);
    let best = |kinds: &[Kind]| {
        let costs = named.iter().filter(|overload| overload.1.len() == kinds.len()).filter_map(|overload| {
            Some((
                kinds.iter().zip(overload.1).map(|(from, to)| cost(*from, *to)).sum::<Option<u8>>()?,
                *overload,
            ))
        });
        costs.min_by_key(|(cost, _)| *cost)
    };
    // An operator first tries to read a literal as the type of the other operand.
    let alike = match *kinds {
        [Kind::Unknown, kind] | [kind, Kind::Unknown] if !name.starts_with(char::is_alphabetic) => {
            best(&[kind, kind])
        }
        _ => None,
    };
    let Some((_, (_, parameters, result, body))) = alike.or_else(|| best(&kinds)) else {
        let list = |kinds: &[Kind]| {
            format!("({})", kinds.iter().map(Kind::to_string).collect::<Vec<_>>().join(", "))
        };
        let known: Vec<String> = named.iter().map(|overload| list(overload.1)).collect();
        let advice = match known.is_empty() {
            true => "use a function or operator that the manual lists under \"SQL queries\"".to_owned(),
            false => format!("cast the arguments to {}", known.join(" or ")),
        };
        return unsupported(format!("{name}{}", list(&kinds)), &advice);
    };
    let arguments = arguments.into_iter().zip(*parameters).map(|(argument, kind)| match kind {
        Kind::Numeric(_) => casts::to_numeric(argument),
        Kind::Array(_) if argument.kind != Kind::Unknown => Ok(argument),
        Kind::Text if argument.kind == Kind::Jsonb => Ok(Typed::new(argument.expr, Kind::Text)),
        _ => casts::convert(argument, *kind),
    });
    let arguments: Vec<Typed> = arguments.collect::<Result<_>>()?;
    Ok(match *body {
        Body::Rows(compute) => scalar::strict(name, arguments, *result, compute),
        Body::Arrow(kernel) => scalar::kernel(name, arguments, *result, kernel),
        Body::Native(function) => Typed::stored_as(function().call(scalar::exprs(arguments)), *result),
        Body::Decimal(compute) => numbers::decimal(name, arguments, compute),
        Body::Approximate(compute) => {
            Typed { printed: None, ..scalar::strict(name, arguments, *result, compute) }
        }
    })
}

/// Ranks an implicit conversion. The overload with the lowest sum wins, and among equals the first.
fn cost(from: Kind, to: Kind) -> Option<u8> {
    Some(match (from, to) {
        _ if from == to => 0,
        (Kind::Numeric(_), Kind::Numeric(_)) | (Kind::Unknown, Kind::Text) => 0,
        (Kind::Int, Kind::Bigint)
        | (Kind::Char, Kind::Text)
        | (Kind::Real | Kind::Unknown, Kind::Double)
        | (Kind::Date | Kind::Unknown, Kind::Timestamptz) => 1,
        (Kind::Int | Kind::Bigint, Kind::Double) | (Kind::Date, Kind::Timestamp) | (Kind::Unknown, _) => 2,
        (Kind::Int | Kind::Bigint, Kind::Numeric(_)) | (Kind::Timestamp, Kind::Timestamptz) => 3,
        (Kind::Numeric(_), Kind::Double) => 10,
        (Kind::Array(_), Kind::Array(_)) => 0,
        (Kind::Jsonb, Kind::Text) => 20,
        _ => return None,
    })
}
