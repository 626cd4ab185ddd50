//! Writes costs in the FinOps Open Cost and Usage Specification (FOCUS): one row for each day, tool, meter and
//! attribution. The rows name no principal, and their costs add up to those of the records exactly.
//! Source: FOCUS 1.2, "Columns"; checked with the FinOps Foundation's `focus-validator`.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::str::FromStr;

use jiff::ToSpan as _;
use jiff::tz::TimeZone;
use only1mcp_cluster::Period;
use only1mcp_domain::cost::{AdjustmentKind, CostKind};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::price::Meter;
use only1mcp_proto::admin as pb;
use only1mcp_text::csv_field;
use only1mcp_text::time;

use crate::calendar::{local, start_ms};

/// The gateway issues the charges. The maker of the model or tool is their publisher.
const PROVIDER: &str = "Only1MCP";
/// More rows of one day are written early. The same key then has several rows, which still add up.
const ROWS_HELD_MAX: usize = 50_000;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum FocusVersion {
    V1_0,
    V1_1,
    #[default]
    V1_2,
}

impl FromStr for FocusVersion {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text {
            "1.0" => Ok(Self::V1_0),
            "1.1" => Ok(Self::V1_1),
            "1.2" => Ok(Self::V1_2),
            _ => Err(format!("{text:?} is not one of 1.0, 1.1, 1.2")),
        }
    }
}

/// The values that distinguish the rows of a day.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
struct Key {
    tenant: String,
    billing_account: String,
    kind: String,
    upstream: String,
    tool: String,
    provider: String,
    model: String,
    cost_center: String,
    project: String,
    /// JSON text.
    tags: String,
    meter: Option<Meter>,
    is_unpriced: bool,
    basis: String,
    /// Whether it is a correction other than a refund.
    is_revision: bool,
    corrects_earlier_month: bool,
}

#[derive(Default)]
struct Sums {
    units: u128,
    cost: i128,
}

/// The day of the rows that are held.
#[derive(Default)]
struct Day {
    end_ms: u64,
    month_start_ms: u64,
    /// The start and end of the billing period, then those of the charge period.
    times: [String; 4],
}

pub(crate) struct FocusWriter {
    version: FocusVersion,
    zone: TimeZone,
    period: Period,
    day: Day,
    rows: BTreeMap<Key, Sums>,
}

impl FocusWriter {
    pub(crate) fn new(version: FocusVersion, zone: TimeZone, period: Period) -> Self {
        Self { version, zone, period, day: Day::default(), rows: BTreeMap::new() }
    }

    pub(crate) fn header(&self, out: &mut impl Write) -> io::Result<()> {
        let names: Vec<&str> =
            self.columns(&Key::default(), &Sums::default()).into_iter().map(|(name, _)| name).collect();
        writeln!(out, "{}", names.join(","))
    }

    pub(crate) fn record(&mut self, out: &mut impl Write, record: &pb::CostRecord) -> io::Result<()> {
        if record.correction == AdjustmentKind::OpeningBalance.code() {
            return Ok(());
        }
        if record.at_ms >= self.day.end_ms || self.rows.len() >= ROWS_HELD_MAX {
            self.flush(out)?;
            self.day = self
                .day_of(record.at_ms)
                .ok_or_else(|| io::Error::other("a cost record has an invalid time"))?;
        }
        let key = self.key_of(record);
        if record.kind != CostKind::Call.text() {
            return self.add(key, 0, &record.cost);
        }
        if record.lines.is_empty() {
            return self.add(Key { meter: Some(Meter::Call), is_unpriced: true, ..key }, 1, &record.cost);
        }
        record.lines.iter().filter(|line| line.units > 0 || line.cost != "0").try_for_each(|line| {
            let meter = Meter::parse(&line.meter)
                .ok_or_else(|| io::Error::other("a cost record has an unknown meter"))?;
            self.add(
                Key { meter: Some(meter), is_unpriced: line.price.is_empty(), ..key.clone() },
                line.units,
                &line.cost,
            )
        })
    }

    pub(crate) fn flush(&mut self, out: &mut impl Write) -> io::Result<()> {
        for (key, sums) in std::mem::take(&mut self.rows) {
            let cells: Vec<String> =
                self.columns(&key, &sums).iter().map(|(_, value)| csv_field(value)).collect();
            writeln!(out, "{}", cells.join(","))?;
        }
        Ok(())
    }

    fn add(&mut self, key: Key, units: u64, cost: &str) -> io::Result<()> {
        let cost = PicoUsd::parse(cost).map_err(io::Error::other)?;
        let sums = self.rows.entry(key).or_default();
        sums.cost =
            sums.cost.checked_add(cost.0).ok_or_else(|| io::Error::other("a sum of costs overflows"))?;
        sums.units += u128::from(units);
        Ok(())
    }

    fn key_of(&self, record: &pb::CostRecord) -> Key {
        // A refund goes to whoever was charged.
        let call = record.corrected.as_deref().unwrap_or(record);
        // Cost tools allocate by tags, and most ignore custom columns.
        let own = [
            ("only1mcp/cost_center", &call.cost_center),
            ("only1mcp/project", &call.project),
            ("only1mcp/team", &call.team),
            ("only1mcp/agent", &call.agent),
        ];
        let tags = call.tags.iter().map(|(key, value)| (key.as_str(), value));
        let tags: BTreeMap<&str, &String> =
            tags.chain(own.into_iter().filter(|(_, value)| !value.is_empty())).collect();
        // The id of a record begins with its time.
        let corrected_ms = record.corrects.split('-').next().and_then(|ms| ms.parse::<u64>().ok());
        Key {
            tenant: record.tenant.clone(),
            billing_account: record.billing_account.clone(),
            kind: record.kind.clone(),
            upstream: call.upstream.clone(),
            tool: call.tool.clone(),
            provider: call.provider.clone(),
            model: call.model.clone(),
            cost_center: call.cost_center.clone(),
            project: call.project.clone(),
            tags: if tags.is_empty() { String::new() } else { serde_json::json!(tags).to_string() },
            meter: None,
            is_unpriced: false,
            basis: record.basis.clone(),
            is_revision: !["", AdjustmentKind::Refund.code()].contains(&record.correction.as_str()),
            corrects_earlier_month: corrected_ms.is_some_and(|ms| ms < self.day.month_start_ms),
        }
    }

    fn day_of(&self, at_ms: u64) -> Option<Day> {
        let day = local(at_ms, &self.zone)?.date();
        let month = day.first_of_month();
        let start = |date| start_ms(date, &self.zone);
        let (month_start_ms, end_ms) = (start(month)?, start(day.tomorrow().ok()?)?);
        let bounds = [
            month_start_ms,
            start(month.checked_add(1.month()).ok()?)?,
            start(day)?.max(self.period.from_ms),
            end_ms.min(self.period.to_ms),
        ];
        let [a, b, c, d] = bounds.map(|ms| time::in_zone(ms, &TimeZone::UTC, "%FT%TZ"));
        Some(Day { end_ms, month_start_ms, times: [a?, b?, c?, d?] })
    }

    /// Returns the name and the value of each column. An empty value is null.
    fn columns(&self, key: &Key, sums: &Sums) -> Vec<(&'static str, String)> {
        let cost = with_point(PicoUsd(sums.cost).to_string());
        let is_refund = !key.is_revision && key.kind == CostKind::Correction.text();
        // FOCUS requires a quantity for all usage. A refund changes the cost, but not what was consumed.
        let counted = key.meter.or(is_refund.then_some(Meter::Call));
        let (quantity, unit) = counted.map(|meter| quantity(meter, sums.units)).unwrap_or_default();
        let meter = key.meter.map_or("", Meter::code);
        let (category, description) = match key.meter {
            Some(_) if key.is_unpriced => ("Usage", format!("{} {meter} (unpriced)", key.tool)),
            Some(_) => ("Usage", format!("{} {meter}", key.tool)),
            None if key.is_revision => ("Adjustment", "Revised charge for earlier usage".to_owned()),
            None if is_refund => ("Usage", "Refund of earlier usage".to_owned()),
            None => ("Adjustment", format!("Usage that is not attributed to a call ({})", key.kind)),
        };
        let service = if key.upstream.is_empty() { PROVIDER } else { &key.upstream };
        let [billing_start, billing_end, charge_start, charge_end] = &self.day.times;
        let all: &[(&'static str, &str)] = &[
            ("BilledCost", &cost),
            ("EffectiveCost", &cost),
            ("ListCost", &cost),
            ("ContractedCost", &cost),
            ("BillingCurrency", "USD"),
            ("BillingAccountId", &key.tenant),
            ("BillingAccountName", &key.tenant),
            ("BillingPeriodStart", billing_start),
            ("BillingPeriodEnd", billing_end),
            ("ChargePeriodStart", charge_start),
            ("ChargePeriodEnd", charge_end),
            ("ChargeCategory", category),
            ("ChargeClass", if key.corrects_earlier_month { "Correction" } else { "" }),
            ("ChargeFrequency", if key.meter.is_some() { "Usage-Based" } else { "One-Time" }),
            ("ChargeDescription", description.trim_start()),
            ("PricingQuantity", &quantity),
            ("PricingUnit", unit),
            ("ConsumedQuantity", &quantity),
            ("ConsumedUnit", unit),
            ("ProviderName", PROVIDER),
            ("PublisherName", if key.provider.is_empty() { service } else { &key.provider }),
            ("InvoiceIssuerName", PROVIDER),
            // Null, because charges are exported before any invoice.
            ("InvoiceId", ""),
            ("ServiceCategory", "AI and Machine Learning"),
            ("ServiceSubcategory", "Other (AI and Machine Learning)"),
            ("ServiceName", service),
            ("ResourceId", &key.tool),
            ("ResourceName", &key.tool),
            ("Tags", &key.tags),
            ("x_CostCenter", &key.cost_center),
            ("x_Project", &key.project),
            ("x_Model", &key.model),
            ("x_Meter", meter),
            ("x_Unpriced", if key.is_unpriced { "true" } else { "false" }),
            ("x_CostBasis", &key.basis),
            // `BillingAccountId` must not change within a billing period, and this one can.
            ("x_BillingAccount", &key.billing_account),
        ];
        let is_known = |name: &str| match name {
            "ServiceSubcategory" => self.version >= FocusVersion::V1_1,
            "InvoiceId" => self.version >= FocusVersion::V1_2,
            _ => true,
        };
        all.iter()
            .filter(|(name, _)| is_known(name))
            .map(|(name, value)| (*name, (*value).to_owned()))
            .collect()
    }
}

fn quantity(meter: Meter, units: u128) -> (String, &'static str) {
    let unit = match meter {
        Meter::Second => return (format!("{}.{:03}", units / 1_000, units % 1_000), "Seconds"),
        Meter::UncachedInput | Meter::Output | Meter::Reasoning => "Tokens",
        Meter::CacheRead | Meter::CacheWrite | Meter::CacheWrite1h => "Tokens",
        Meter::AudioInput | Meter::AudioOutput | Meter::ImageInput | Meter::ImageOutput => "Tokens",
        Meter::Call | Meter::Search => "Requests",
        Meter::Container => "GB",
        Meter::Byte | Meter::StoredByte => "B",
    };
    (with_point(units.to_string()), unit)
}

/// Readers infer the type of a column from its values, and FOCUS requires decimals.
fn with_point(number: String) -> String {
    if number.contains('.') { number } else { number + ".0" }
}
