//! The layouts in which providers export their bills. Headings are written as [`key`] returns them.

use csv::StringRecord;

use crate::table::key;

/// Each list of headings begins with the most telling one.
pub(crate) struct Format {
    pub(crate) name: &'static str,
    /// The header has a heading of each of these lists.
    marks: &'static [&'static [&'static str]],
    /// Every one that the bill has may name the model.
    pub(crate) names: &'static [&'static str],
    pub(crate) cost: &'static [&'static str],
    /// The amount as the provider has converted it.
    pub(crate) cost_in_usd: &'static [&'static str],
    /// Tells models from the other services of a cloud.
    pub(crate) service: &'static [&'static str],
    /// Says `Tax` in a row with taxes.
    pub(crate) charge_type: &'static [&'static str],
    pub(crate) is_month_first: bool,
}

/// Any other table, and what a provider's export may have besides its own headings.
pub(crate) static TABLE: Format = Format {
    name: "table",
    marks: &[],
    names: &[
        "model",
        "modelname",
        "modelid",
        "lineitem",
        "metername",
        "skuid",
        "sku",
        "item",
        "product",
        "description",
        "chargedescription",
        "service",
        "servicename",
    ],
    cost: &[
        "billedcost",
        "totalcost",
        "cost",
        "costs",
        "amountvalue",
        "amount",
        "totalamount",
        "costinbillingcurrency",
        "spend",
        "total",
    ],
    cost_in_usd: &[],
    service: &[],
    charge_type: &[],
    is_month_first: false,
};

static PROVIDERS: [Format; 5] = [
    Format {
        name: "FOCUS",
        marks: &[&["billedcost"], &["chargeperiodstart", "billingperiodstart", "chargecategory"]],
        names: &[
            "model",
            "xmodel",
            "xskumetername",
            "xusagetype",
            "chargedescription",
            "skumeter",
            "skuid",
            "servicename",
        ],
        cost: &["billedcost"],
        cost_in_usd: &["xbilledcostinusd"],
        service: &["servicecategory"],
        charge_type: &["chargecategory"],
        ..TABLE
    },
    // The legacy report writes `lineItem/UnblendedCost`, and version 2.0 `line_item_unblended_cost`.
    Format {
        name: "AWS CUR",
        marks: &[&["lineitemunblendedcost"]],
        names: &[
            "productmodel",
            "lineitemusagetype",
            "productproductname",
            "product",
            "lineitemlineitemdescription",
            "lineitemproductcode",
        ],
        cost: &["lineitemunblendedcost"],
        service: &["lineitemproductcode", "productproductname"],
        charge_type: &["lineitemlineitemtype"],
        ..TABLE
    },
    Format {
        name: "Azure",
        marks: &[
            &["metername", "meter", "meterid", "metercategory"],
            &[
                "costinbillingcurrency",
                "pretaxcost",
                "costusd",
                "metercategory",
                "billingcurrency",
                "subscriptionid",
            ],
        ],
        names: &["model", "metername", "meter", "productname", "product", "metersubcategory"],
        cost: &["costinbillingcurrency", "pretaxcost", "cost", "extendedcost"],
        cost_in_usd: &["costinusd", "costusd"],
        service: &["metercategory", "servicename"],
        charge_type: &["chargetype"],
        is_month_first: true,
    },
    Format {
        name: "OpenAI",
        marks: &[&["amountvalue"], &["amountcurrency"]],
        names: &["model", "lineitem"],
        cost: &["amountvalue"],
        ..TABLE
    },
    Format {
        name: "Anthropic",
        marks: &[&["usagedateutc"], &["costusd"]],
        names: &["model", "modelversion", "costtype"],
        cost: &["costusd"],
        ..TABLE
    },
];

pub(crate) const DATE: &[&str] = &[
    "chargeperiodstart",
    "usagedate",
    "usagedateutc",
    "usagedatetime",
    "date",
    "dateutc",
    "day",
    "starttimeiso",
    "starttime",
    "startdate",
    "usagestartdate",
    "lineitemusagestartdate",
    "timestamp",
    "month",
];
/// These name the currency of the billed amount, whatever other currencies the bill has.
pub(crate) const BILLING_CURRENCY: &[&str] =
    &["billingcurrency", "billingcurrencycode", "lineitemcurrencycode", "amountcurrency"];
pub(crate) const RESOURCE: &[&str] = &["lineitemresourceid", "resourceid"];

impl Format {
    pub(crate) fn of(header: &StringRecord) -> &'static Self {
        let keys: Vec<String> = header.iter().map(key).collect();
        let has_one = |mark: &&[&str]| keys.iter().any(|key| mark.contains(&key.as_str()));
        PROVIDERS.iter().find(|format| format.marks.iter().all(has_one)).unwrap_or(&TABLE)
    }

    pub(crate) fn is_of_provider(&self) -> bool {
        !self.marks.is_empty()
    }
}
