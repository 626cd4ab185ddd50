//! Price histories, imports and corrections on a real node whose clock is moved ahead.

mod history;
mod ledger;
mod postgres;
mod site;
mod year;
