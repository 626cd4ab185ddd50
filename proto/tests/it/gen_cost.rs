//! Generates prices, meterings, discounts, rates, quotes, costs and cost records.

use std::sync::Arc;

use only1mcp_domain::activity::{Admission, Completion, Record};
use only1mcp_domain::command::{Command, CorrectCost, RecordCommand};
use only1mcp_domain::cost::{Cost, CostCharge, CostKind, CostPosition, CostRecord, PricedLine};
use only1mcp_domain::ids::{AuditIndex, CallId, DiscountId, MeteringId, PriceId};
use only1mcp_domain::model::{Measure, Tags};
use only1mcp_domain::money::{Exact, PicoUsd};
use only1mcp_domain::price::{
    Amounts, CacheDiscount, CommitmentDiscount, Currency, Discount, DiscountKind, Discounts, Exchange,
    ExchangeRate, HeldDiscount, Meter, Metering, PriceEntry, PriceLine, PriceSubject, Quote, QuoteLine,
    QuoteRate, Step, UsageSource, Validity, VolumeDiscount, VolumeTier,
};
use only1mcp_domain::row::RowValue;

use crate::random::Gen;

/// The meters that existed when the first golden files were written. `gen_tags.rs` covers the others.
const METERS: usize = 8;

impl Gen {
    fn exact(&mut self) -> Exact {
        Exact::from_parts(u128::from(self.bits() % 1_000_000_007), (self.bits() % 20) as u8).unwrap()
    }

    fn meter(&mut self) -> Meter {
        // Not all meters, because new meters would then change golden files.
        self.pick(&Meter::ALL[..METERS])
    }

    fn amounts(&mut self) -> Amounts {
        let mut amounts = Amounts::default();
        for meter in Meter::ALL.into_iter().take(METERS) {
            if self.flag() {
                amounts.set(meter, self.number());
            }
        }
        amounts
    }

    fn price_id(&mut self) -> PriceId {
        PriceId::new(self.slug()).unwrap()
    }

    fn discount_id(&mut self) -> DiscountId {
        DiscountId::new(self.slug()).unwrap()
    }

    fn metering_id(&mut self) -> MeteringId {
        MeteringId::new(self.slug()).unwrap()
    }

    fn currency(&mut self) -> Currency {
        let letters: String = (0..3).map(|_| char::from(b'A' + (self.bits() % 26) as u8)).collect();
        Currency::parse(&letters).unwrap()
    }

    pub fn price(&mut self) -> PriceEntry {
        let model = PriceSubject::Model { provider: self.text(), model: self.text() };
        let tool = PriceSubject::Tool(self.glob());
        PriceEntry {
            id: self.price_id(),
            tenant: self.tenant_id(),
            subject: self.pick(&[model, tool]),
            currency: self.currency(),
            valid_from: self.time(),
            version: self.number(),
            lines: self.list(|g| PriceLine {
                meter: g.meter(),
                tier_from: g.number(),
                unit: g.number(),
                price: g.exact(),
            }),
            free: self.list(Gen::meter),
            variants: Vec::new(),
            token_limits: Default::default(),
            imported: self.later(Gen::flag),
            validity: self.later(Gen::validity),
        }
    }

    fn validity(&mut self) -> Validity {
        Validity { until: self.option(Gen::time), is_dated: self.option(Gen::flag) }
    }

    pub fn metering(&mut self) -> Metering {
        Metering {
            id: self.metering_id(),
            tenant: self.tenant_id(),
            tools: self.glob(),
            provider: self.text(),
            model: self.text(),
            other_models: Vec::new(),
            model_pointer: self.option(Gen::text),
            total_pointer: self.option(Gen::text),
            usage: self.list(|g| {
                let pointer = UsageSource::Pointer(g.text());
                let difference = UsageSource::Difference { of: g.text(), minus: g.list(Gen::text) };
                (g.meter(), g.pick(&[UsageSource::Counted, pointer, difference]))
            }),
            bounds: self.amounts(),
            tags: Tags::new(),
        }
    }

    fn cache(&mut self) -> CacheDiscount {
        CacheDiscount { share_above: self.exact(), factor: self.exact() }
    }

    fn volume(&mut self) -> VolumeDiscount {
        VolumeDiscount { tiers: self.list(|g| VolumeTier { from: g.number(), factor: g.exact() }) }
    }

    fn commitment(&mut self) -> CommitmentDiscount {
        CommitmentDiscount { factor: self.exact() }
    }

    pub fn discount(&mut self) -> Discount {
        let kinds = [
            DiscountKind::Cache(self.cache()),
            DiscountKind::Commitment(self.commitment()),
            DiscountKind::Volume(self.volume()),
        ];
        Discount {
            id: self.discount_id(),
            tenant: self.tenant_id(),
            kind: self.pick(&kinds),
            valid_from: self.time(),
            version: self.number(),
            provider: self.later(Gen::text),
            validity: self.later(Gen::validity),
        }
    }

    pub fn rate(&mut self) -> ExchangeRate {
        ExchangeRate {
            currency: self.currency(),
            usd_per_unit: self.exact(),
            valid_from: self.time(),
            version: self.number(),
        }
    }

    fn taken<T>(&mut self, make: impl Fn(&mut Self) -> T) -> Option<HeldDiscount<T>> {
        self.option(|g| HeldDiscount { id: g.discount_id(), version: g.number(), terms: make(g) })
    }

    pub fn quote(&mut self) -> Quote {
        Quote {
            lines: self.list(|g| QuoteLine {
                meter: g.meter(),
                bound: g.option(Gen::number),
                rate: g.option(|g| QuoteRate {
                    price: g.price_id(),
                    price_version: g.number(),
                    unit: g.number(),
                    steps: g.list(|g| Step { from: g.number(), price: g.exact() }),
                    usd_per_unit: g.exact(),
                    exchange_version: g.number(),
                    currency: g.later(|g| Some(g.rate().currency)),
                    is_bound: false,
                }),
            }),
            discounts: Discounts {
                cache: self.taken(Gen::cache),
                volume: self.taken(Gen::volume),
                commitment: self.taken(Gen::commitment),
            },
            used_before: self.amounts(),
        }
    }

    pub fn cost(&mut self) -> Cost {
        Cost {
            caller_tenant: self.tenant_id(),
            principal: self.principal_id(),
            project: self.option(Gen::project_id),
            cost_center: self.text(),
            team: String::new(),
            kind: self.item_kind(),
            item: self.text(),
            upstream: self.upstream_id(),
            provider: self.text(),
            model: self.text(),
            model_answered: self.text(),
            metering: self.option(Gen::metering_id),
            lines: self.list(|g| PricedLine {
                meter: g.meter(),
                units: g.number(),
                price: g.option(Gen::price_id),
                price_version: g.number(),
                exchange_version: g.number(),
                pico_usd: PicoUsd(g.money()),
                exchange: g
                    .later(|g| Some(Exchange { currency: g.rate().currency, usd_per_unit: g.exact() })),
            }),
            discounts: self.list(|g| (g.discount_id(), g.number())),
            held: PicoUsd(self.money()),
            at_hold: self.flag(),
            estimated: false,
            delivered: false,
            composite: false,
            parts: Default::default(),
            budget_models: Vec::new(),
            runs: Vec::new(),
            groups: None,
            service: Default::default(),
            month: self.time(),
            tags: Tags::new(),
            agent: None,
            agent_session: String::new(),
            key: None,
        }
    }

    pub fn cost_record(&mut self) -> CostRecord {
        CostRecord {
            tenant: self.tenant_id(),
            log_time: self.time(),
            audit_index: AuditIndex(self.number()),
            part: self.number32(),
            kind: self.pick(&CostKind::ALL),
            node: self.node_id(),
            call: self.option(|g| CallId(g.raw())),
            observed_at: self.time(),
            cost: self.option(|g| Box::new(g.cost())),
            charges: self.list(|g| CostCharge {
                account: g.account_key(),
                measure: g.option(|g| g.pick(&[Measure::Cost, Measure::Tokens, Measure::Calls])),
                amount: g.money(),
            }),
            corrects: self.option(|g| CostPosition { at: g.time(), index: AuditIndex(g.number()), part: 0 }),
            adjustment: None,
        }
    }

    pub fn cost_commands(&mut self) -> Vec<Command> {
        vec![
            Command::Record(RecordCommand::PutPrice {
                price: Box::new(self.price()),
                if_revision: self.option(Gen::number),
            }),
            Command::Record(RecordCommand::DeletePrice { tenant: self.tenant_id(), price: self.price_id() }),
            Command::Record(RecordCommand::PutMetering {
                metering: Box::new(self.metering()),
                if_revision: self.option(Gen::number),
            }),
            Command::Record(RecordCommand::DeleteMetering {
                tenant: self.tenant_id(),
                metering: self.metering_id(),
            }),
            Command::Record(RecordCommand::PutDiscount {
                discount: Box::new(self.discount()),
                if_revision: self.option(Gen::number),
            }),
            Command::Record(RecordCommand::DeleteDiscount {
                tenant: self.tenant_id(),
                discount: self.discount_id(),
            }),
            Command::Record(RecordCommand::PutExchangeRate(self.rate())),
            Command::Record(RecordCommand::DeleteExchangeRate {
                currency: self.currency(),
                valid_from: self.time(),
            }),
            Command::CorrectCost(Box::new(CorrectCost {
                tenant: self.tenant_id(),
                record: CostPosition { at: self.time(), index: AuditIndex(self.number()), part: 0 },
                charges: self.list(|g| (g.account_key(), g.money())),
                reason: self.text(),
            })),
        ]
    }

    pub fn cost_rows(&mut self) -> Vec<RowValue> {
        vec![
            RowValue::from(self.versioned(|g| Arc::new(g.price()))),
            RowValue::from(self.versioned(|g| Arc::new(g.metering()))),
            RowValue::from(self.versioned(|g| Arc::new(g.discount()))),
            RowValue::from(self.versioned(Gen::rate)),
            RowValue::MonthUsage {
                tenant: self.tenant_id(),
                month: self.time(),
                used: self.amounts(),
                scope: self.later(Gen::text),
            },
            RowValue::Corrected {
                tenant: self.tenant_id(),
                record: AuditIndex(self.number()),
                part: 0,
                posted_at: Default::default(),
            },
            RowValue::Cost(Box::new(self.cost_record())),
            RowValue::Raised {
                tenant: self.tenant_id(),
                metering: self.metering_id(),
                bounds: self.amounts(),
            },
        ]
    }

    /// Returns the admission and the completion of a call with a price.
    pub fn priced_records(&mut self) -> Vec<Record> {
        let admission = Admission { quote: Some(Box::new(self.quote())), ..self.admission() };
        let completion = Completion { cost: Some(Box::new(self.cost())), ..self.completion() };
        vec![Record::Admission(Box::new(admission)), Record::Completion(completion)]
    }
}
