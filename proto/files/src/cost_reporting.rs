//! Reads the section `cost_reporting` of a file as dashboards, alerts and schedules. Any field of those records may be
//! added to an item.
//! Source: specification, `cost-reporting.yaml`.

use crate::error::Position;
use crate::read::Reader;
use crate::section::{Draft, disabled_sink, entries, items, named_items, take};
use crate::tree::{Key, Node, Value};
use crate::values::plain_decimal;

/// The channels that stand for a sink of their own name, with its type and what it needs before it can be enabled.
const CHANNELS: [(&str, &str, &str); 5] = [
    ("email", "mail", "`to`"),
    ("slack", "slack", "`secret`"),
    ("teams", "teams", "`secret`"),
    ("pagerduty", "pagerduty", "`secret`"),
    ("mail", "mail", "`to`"),
];

pub(crate) fn read(reader: &mut Reader<'_>, node: &Node, tenant: &str) {
    let Some([dashboards, alerts, chargeback]) = take(reader, node, ["dashboards", "alerts", "chargeback"])
    else {
        return;
    };
    for (name, fields) in dashboards.map(|node| entries(reader, node)).unwrap_or_default() {
        dashboard(reader, &name, &fields, tenant);
    }
    for (name, fields) in named_items(reader, alerts) {
        alert(reader, &name, &fields, tenant);
    }
    if let Some(chargeback) = chargeback {
        statements(reader, &chargeback, tenant);
    }
}

fn dashboard(reader: &mut Reader<'_>, name: &Key, fields: &Node, tenant: &str) {
    let mut draft = Draft::of(reader, fields);
    let widgets = named_items(reader, draft.take("widgets")).into_iter().map(|(name, fields)| {
        let mut widget = Draft::of(reader, &fields);
        widget.set("id", &name.text);
        widget.into_node()
    });
    draft.put("widgets", Node::new(fields.at, Value::List(widgets.collect())));
    draft.keep(reader, "dashboard", &name.text, tenant);
}

fn alert(reader: &mut Reader<'_>, name: &Key, fields: &Node, tenant: &str) {
    let mut draft = Draft::of(reader, fields);
    let at = fields.get("condition").map_or(fields.at, |node| node.at);
    let condition = draft.take_text(reader, "condition").unwrap_or_default();
    let Some((watch, percent)) = parse_condition(&condition) else {
        let problem = "the condition must be `spent > budget_amount` or `daily_spend > avg_daily_spend`, optionally \
                       followed by a factor such as `* 1.5`; other rules belong under the top-level `alerts`";
        return reader.report(at, problem);
    };
    draft.set("watch", watch);
    draft.set("threshold", &percent.to_string());
    channels(reader, &mut draft, tenant);
    draft.keep(reader, "alert", &name.text, tenant);
}

/// Returns what the alert watches, and its threshold in percent.
fn parse_condition(condition: &str) -> Option<(&'static str, u32)> {
    let condition: String = condition.split_whitespace().collect();
    let (comparison, factor) = condition.split_once('*').unwrap_or((&condition, "1"));
    let watch = match comparison {
        "spent>budget_amount" | "spent>=budget_amount" => "budget",
        "daily_spend>avg_daily_spend" => "average_spike",
        _ => return None,
    };
    let factor = plain_decimal(factor.to_owned());
    let (whole, hundredths) = factor.split_once('.').unwrap_or((&factor, ""));
    let percent: u32 = format!("{whole}{hundredths:0<2}").parse().ok().filter(|_| hundredths.len() <= 2)?;
    (percent > 0).then_some((watch, percent))
}

/// Turns `channels` into `sinks`. The file has no addresses, so a channel without a sink gets a disabled one.
fn channels(reader: &mut Reader<'_>, draft: &mut Draft, tenant: &str) {
    let Some(list) = draft.take("channels") else { return };
    if draft.has("sinks") {
        return reader.report(list.at, "has both channels and sinks, which mean the same");
    }
    for item in items(reader, Some(list.clone())) {
        let name = reader.plain_text(&item).unwrap_or_default();
        if let Some(channel) = CHANNELS.iter().find(|(channel, ..)| *channel == name) {
            placeholder(reader, item.at, *channel, tenant);
        }
    }
    draft.put("sinks", list);
}

fn placeholder(
    reader: &mut Reader<'_>,
    at: Position,
    (id, of_type, needs): (&str, &str, &str),
    tenant: &str,
) {
    disabled_sink(reader, at, id, of_type, tenant);
    let remark = format!(
        "the channel {id} is the sink {id}; if there is none, it is created disabled and needs {needs}"
    );
    reader.remark_once(at, &remark);
}

fn statements(reader: &mut Reader<'_>, node: &Node, tenant: &str) {
    let Some([frequency, reports]) = take(reader, node, ["schedule", "reports"]) else { return };
    let frequency = frequency.and_then(|node| reader.plain_text(&node));
    for (name, fields) in named_items(reader, reports) {
        let mut draft = Draft::of(reader, &fields);
        if let Some(template) = draft.take("template") {
            let remark =
                "statements use the tenant's template: replace it with `ctl statement configure --template`";
            reader.remark(template.at, remark);
        }
        if let Some(query) = draft.take("data_query") {
            let remark = "statements are computed from the cost records by cost center, so that they add up to the \
                          ledger; to deliver the rows of this query, add a schedule with `report: sql`";
            reader.remark(query.at, remark);
        }
        if !reader.may_copy(name.at, frequency.as_ref().map_or(0, String::len)) {
            return;
        }
        draft.set("report", "statements");
        draft.set("frequency", frequency.as_deref().unwrap_or("monthly"));
        channels(reader, &mut draft, tenant);
        draft.keep(reader, "schedule", &name.text, tenant);
    }
}
