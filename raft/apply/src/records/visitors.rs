//! Visitors over the rules of all kinds. A kind without rules fails to compile here.

use std::sync::Arc;

use only1mcp_domain::model::*;
use only1mcp_domain::price::{Discount, ExchangeRate, Metering, PriceEntry};
use only1mcp_domain::records::Record as _;

use crate::records::Kind;

only1mcp_domain::for_all_kinds!(only1mcp_domain::kind_visitors, Kind);
