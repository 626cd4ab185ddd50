//! Computes what a call costs from what it used.
//!
//! **Records.** Everything that a call uses is counted on disjoint meters (`meter.rs`). A price entry (`entry.rs`)
//! states what the units of some meters cost, for one model or for the tools of one pattern, from a certain time on. A
//! metering (`metering.rs`) states, for the tools of one pattern, which model they use, where a response contains their
//! usage, and the most that one call can use. `names.rs` knows the names of one model. A discount (`discount.rs`)
//! reduces the cost by a factor. Records are checked once, when they are written; `validation.rs` lists what can be wrong
//! with them.
//!
//! **Pricing one call.** The price book (`book.rs`) finds what applies to the call at that moment: prices that somebody
//! set before imported ones, the tenant's own records before those of `system`, the most exact pattern, the newest valid
//! record (`history.rs`). From these it makes a quote
//! (`quote.rs`): prices with their versions, the exchange rate, the discounts, the month's usage so far, the bounds.
//! The quote is complete and travels with the hold, so a later change of a price does not affect a call in progress.
//! `Quote::hold` is the cost of the bounds, `usage.rs` reads the usage from the response, and `Quote::cost` is its cost
//! (`cost.rs`).
//!
//! **Model API requests** have no metering. They bring their own bounds (`model_call.rs`), and their size and service
//! select among the variants of the model's price (`variant.rs`, `model_rate.rs`). What that price lacks follows
//! from the imported one or from `published.rs` (`model_prices.rs`).
//!
//! **Tiers are marginal.** A tier counts the units of its own meter that the tenant used this month under
//! that price; the units of a call that crosses a tier are split there. A volume discount counts the month's tokens the
//! same way, and its factor for the call is the mean over the call's tokens.
//!
//! **Rounding.** A cost line covers all units of one meter in one call. Units by tier x price x exchange rate x
//! discounts is an exact fraction, which is rounded up to a pico-USD once. Sums are exact. Rounding half to even and
//! splitting are for presentation (`crate::money`).
//!
//! INVARIANT: P1. For usage within the bounds, `cost(usage) <= hold()`: in each line the units are no more, the prices
//! are the same, and the factors of the hold are the largest that the call can get. An unknown meter costs its bound.
//! Of several declared models the dearest is held, and the one that served the call is charged (`models.rs`).

mod book;
mod by_upstream;
mod cost;
mod currency;
mod discount;
mod entry;
mod history;
mod meter;
mod metering;
mod model_call;
mod model_iterations;
mod model_prices;
mod model_rate;
mod models;
mod names;
mod published;
mod quote;
#[cfg(test)]
mod quote_tests;
mod recorded;
#[cfg(test)]
mod samples;
mod tier;
mod tool_fees;
mod usage;
mod validation;
mod variant;

pub use book::{PriceBook, QuoteRequest};
pub use cost::{CostError, CostLine, Costed};
pub use currency::{Currency, CurrencyError, Exchange, ExchangeRate};
pub use discount::{
    CacheDiscount, CommitmentDiscount, Discount, DiscountKind, Discounts, HeldDiscount, VolumeDiscount,
    VolumeTier, check_discounts,
};
pub use entry::{FREE_CALLS, PriceEntry, PriceLine, PriceSubject, series_name};
pub use history::{Dated, Validity, version_at};
pub use meter::{Amounts, CostClass, Meter};
pub use metering::{Metering, UsageSource};
pub use model_call::{ModelBounds, ModelPricing, ModelSettlement};
pub use models::ModelQuote;
pub use names::model_of;
pub use published::is_premium;
pub use quote::{Quote, QuoteError, QuoteLine, QuoteRate, Step};
pub use tool_fees::ToolFees;
pub use usage::{Counted, Usage, read_usage};
pub use validation::{Problem, ValidationError};
pub use variant::{PriceVariant, ServiceMode, TokenLimits};
