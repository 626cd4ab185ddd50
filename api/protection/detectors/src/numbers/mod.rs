//! Numbers with check digits, which have no keyword to search for.

mod cards;
mod ibans;
mod scan;

pub(crate) use cards::passes_luhn;
pub(crate) use scan::find;
