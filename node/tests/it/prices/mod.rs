//! Price histories, imports and corrections on a real node whose clock is moved ahead.

mod bill;
mod history;
mod ledger;
mod month;
mod postgres;
mod site;
mod year;
