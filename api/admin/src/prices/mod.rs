//! The Prices service: prices, meterings, discounts and exchange rates, with one file for each kind of record. Numbers
//! are exact decimal text in the API.

pub(crate) mod discounts;
pub(crate) mod entries;
pub(crate) mod history;
pub(crate) mod import;
mod import_plan;
pub(crate) mod list;
pub(crate) mod meterings;
mod providers;
pub(crate) mod rates;
pub(crate) mod refresh;
pub(crate) mod unusual;
mod values;
