//! Writes one cost record as a line of JSON or CSV.
//!
//! An export has millions of lines, so they are written straight from the message. Building a `serde_json::Value` for
//! each would allocate and hash every field name.

use std::collections::BTreeMap;
use std::io::{self, Write};

use only1mcp_files::values::time_text;
use only1mcp_proto::admin as pb;
use only1mcp_text::csv_field;
use serde::Serialize;

#[derive(Serialize)]
struct Record<'a> {
    id: &'a str,
    time: String,
    at_ms: u64,
    audit_index: u64,
    kind: &'a str,
    node: u64,
    call: &'a str,
    observed_at_ms: u64,
    tenant: &'a str,
    caller_tenant: &'a str,
    principal: &'a str,
    project: &'a str,
    cost_center: &'a str,
    tags: &'a BTreeMap<String, String>,
    tags_text: String,
    request_type: &'a str,
    tool: &'a str,
    upstream: &'a str,
    provider: &'a str,
    model: &'a str,
    model_answered: &'a str,
    metering: &'a str,
    units: String,
    lines: Vec<Line<'a>>,
    discounts: Vec<Discount<'a>>,
    token_usd: &'a str,
    compute_usd: &'a str,
    storage_usd: &'a str,
    network_usd: &'a str,
    cost_usd: &'a str,
    held_usd: &'a str,
    at_hold: bool,
    charges: Vec<Charge<'a>>,
    corrects: &'a str,
    team: &'a str,
    basis: &'a str,
    agent: &'a str,
    agent_session: &'a str,
    service_tier: &'a str,
    speed: &'a str,
    geography: &'a str,
    call_time: String,
    correction: &'a str,
    run_chain: &'a str,
    groups: &'a [String],
    #[serde(skip)]
    groups_text: String,
}

#[derive(Serialize)]
struct Line<'a> {
    meter: &'a str,
    units: u64,
    cost_usd: &'a str,
    price: &'a str,
    price_version: u64,
    exchange_version: u64,
}

#[derive(Serialize)]
struct Discount<'a> {
    id: &'a str,
    version: u64,
}

#[derive(Serialize)]
struct Charge<'a> {
    limit: &'a str,
    subject: &'a str,
    period_start_ms: u64,
    measure: &'a str,
    amount: &'a str,
}

impl<'a> Record<'a> {
    fn new(record: &'a pb::CostRecord) -> Self {
        // A correction counts for whoever was charged.
        let call = record.corrected.as_deref().unwrap_or(record);
        let lines = record.lines.iter().map(|line| Line {
            meter: &line.meter,
            units: line.units,
            cost_usd: &line.cost,
            price: &line.price,
            price_version: line.price_version,
            exchange_version: line.exchange_version,
        });
        let charges = record.charges.iter().map(|charge| Charge {
            limit: &charge.limit,
            subject: &charge.subject,
            period_start_ms: charge.period_start_ms,
            measure: &charge.measure,
            amount: &charge.amount,
        });
        let discounts =
            record.discounts.iter().map(|taken| Discount { id: &taken.discount, version: taken.version });
        let units = record.lines.iter().map(|line| format!("{} {}", line.meter, line.units));
        Self {
            id: &record.id,
            time: time_text(record.at_ms),
            at_ms: record.at_ms,
            audit_index: record.audit_index,
            kind: &record.kind,
            node: record.node,
            call: &record.call,
            observed_at_ms: record.observed_at_ms,
            tenant: &record.tenant,
            caller_tenant: &call.caller_tenant,
            principal: &call.principal,
            project: &call.project,
            cost_center: &call.cost_center,
            tags: &call.tags,
            tags_text: tags_text(&call.tags),
            request_type: &call.request_type,
            tool: &call.tool,
            upstream: &call.upstream,
            provider: &call.provider,
            model: &call.model,
            model_answered: &call.model_answered,
            metering: &call.metering,
            units: units.collect::<Vec<_>>().join(" "),
            lines: lines.collect(),
            discounts: discounts.collect(),
            token_usd: &record.token_cost,
            compute_usd: &record.compute_cost,
            storage_usd: &record.storage_cost,
            network_usd: &record.network_cost,
            cost_usd: &record.cost,
            held_usd: &record.held,
            at_hold: record.at_hold,
            charges: charges.collect(),
            corrects: &record.corrects,
            team: &call.team,
            basis: &record.basis,
            agent: &call.agent,
            agent_session: &call.agent_session,
            run_chain: &call.run_chain,
            groups: &call.groups,
            groups_text: call.groups.join(" "),
            service_tier: &call.service_tier,
            speed: &call.speed,
            geography: &call.geography,
            // The id of a record begins with its time.
            call_time: time_text(
                record.corrects.split('-').next().and_then(|ms| ms.parse().ok()).unwrap_or(record.at_ms),
            ),
            correction: &record.correction,
        }
    }

    /// Returns the name and the value of each CSV column.
    fn columns(&self) -> [(&'static str, &str); 35] {
        [
            ("id", self.id),
            ("time", &self.time),
            ("kind", self.kind),
            ("tenant", self.tenant),
            ("caller_tenant", self.caller_tenant),
            ("principal", self.principal),
            ("project", self.project),
            ("cost_center", self.cost_center),
            ("tags_text", &self.tags_text),
            ("request_type", self.request_type),
            ("tool", self.tool),
            ("upstream", self.upstream),
            ("provider", self.provider),
            ("model", self.model),
            ("units", &self.units),
            ("token_usd", self.token_usd),
            ("compute_usd", self.compute_usd),
            ("storage_usd", self.storage_usd),
            ("network_usd", self.network_usd),
            ("cost_usd", self.cost_usd),
            ("at_hold", if self.at_hold { "yes" } else { "no" }),
            ("corrects", self.corrects),
            ("call", self.call),
            ("team", self.team),
            ("basis", self.basis),
            ("agent", self.agent),
            ("agent_session", self.agent_session),
            ("model_answered", self.model_answered),
            ("service_tier", self.service_tier),
            ("speed", self.speed),
            ("geography", self.geography),
            ("call_time", &self.call_time),
            ("correction", self.correction),
            ("run_chain", self.run_chain),
            ("groups", &self.groups_text),
        ]
    }
}

fn tags_text(tags: &BTreeMap<String, String>) -> String {
    tags.iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(" ")
}

pub(crate) fn write_json(out: &mut impl Write, record: &pb::CostRecord) -> io::Result<()> {
    serde_json::to_writer(&mut *out, &Record::new(record))?;
    out.write_all(b"\n")
}

pub(crate) fn write_csv_header(out: &mut impl Write) -> io::Result<()> {
    writeln!(out, "{}", Record::new(&pb::CostRecord::default()).columns().map(|(name, _)| name).join(","))
}

pub(crate) fn write_csv(out: &mut impl Write, record: &pb::CostRecord) -> io::Result<()> {
    writeln!(out, "{}", Record::new(record).columns().map(|(_, value)| csv_field(value)).join(","))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record() -> pb::CostRecord {
        let text = str::to_owned;
        pb::CostRecord {
            corrected: None,
            billing_account: String::new(),
            correction: String::new(),
            unpriced: false,
            basis: text("hold"),
            id: text("1798302561964-51"),
            tenant: text("acme"),
            at_ms: 1_798_302_561_964,
            audit_index: 51,
            kind: text("call"),
            node: 1,
            call: text("5161"),
            observed_at_ms: 7,
            caller_tenant: text("other"),
            principal: text("ann"),
            project: text("apollo"),
            cost_center: text("=1"),
            tool: text("demo__echo"),
            upstream: text("demo"),
            provider: text("maker"),
            model: text("big"),
            model_answered: text("big-2"),
            metering: text("m"),
            lines: vec![pb::CostLine {
                meter: text("call"),
                units: 2,
                cost: text("0.02"),
                price: text("echo"),
                price_version: 42,
                exchange_version: 3,
            }],
            discounts: vec![pb::CostDiscount { discount: text("d"), version: 4 }],
            token_cost: text("1"),
            compute_cost: text("2"),
            storage_cost: text("3"),
            network_cost: text("4"),
            cost: text("10"),
            held: text("11"),
            at_hold: true,
            charges: vec![pb::PostedCharge {
                limit: text("budget/b"),
                subject: text("s"),
                period_start_ms: 5,
                measure: text("cost"),
                amount: text("9"),
            }],
            corrects: text("1-2"),
            tags: [(text("team"), text("a,b"))].into(),
            request_type: text("tool"),
            team: text("+search"),
            agent: text("bot"),
            agent_session: text("ann/s1"),
            service_tier: text("flex"),
            speed: text("fast"),
            geography: text("us"),
            run_chain: text("r1/r2"),
            groups: vec![text("ml"), text("ops")],
        }
    }

    #[test]
    fn correction_has_the_attributes_of_its_call_and_its_own_amounts() {
        let correction = pb::CostRecord {
            kind: "correction".into(),
            cost: "-4".into(),
            corrected: Some(Box::new(record())),
            ..Default::default()
        };
        let mut out = Vec::new();
        write_csv(&mut out, &correction).unwrap();
        let expected = concat!(
            ",correction,,other,ann,apollo,'=1,\"team=a,b\",tool,demo__echo,demo,maker,big,,,,,,-4,no,,,",
            "'+search,,bot,ann/s1,big-2,flex,fast,us,1970-01-01T00:00:00.000Z,,r1/r2,ml ops\n",
        );
        let line = String::from_utf8(out).unwrap();
        assert!(line.ends_with(expected), "{line}");
    }

    #[test]
    fn lines_keep_their_fields_and_order() {
        let mut out = Vec::new();
        write_json(&mut out, &record()).unwrap();
        write_csv_header(&mut out).unwrap();
        write_csv(&mut out, &record()).unwrap();
        let expected = concat!(
            r#"{"id":"1798302561964-51","time":"2026-12-26T16:29:21.964Z","at_ms":1798302561964,"audit_index":51,"#,
            r#""kind":"call","node":1,"call":"5161","observed_at_ms":7,"tenant":"acme","caller_tenant":"other","#,
            r#""principal":"ann","project":"apollo","cost_center":"=1","tags":{"team":"a,b"},"tags_text":"team=a,b","#,
            r#""request_type":"tool","tool":"demo__echo","upstream":"demo","provider":"maker","model":"big","#,
            r#""model_answered":"big-2","metering":"m","units":"call 2","lines":[{"meter":"call","units":2,"#,
            r#""cost_usd":"0.02","price":"echo","price_version":42,"exchange_version":3}],"#,
            r#""discounts":[{"id":"d","version":4}],"token_usd":"1","compute_usd":"2","storage_usd":"3","#,
            r#""network_usd":"4","cost_usd":"10","held_usd":"11","at_hold":true,"charges":[{"limit":"budget/b","#,
            r#""subject":"s","period_start_ms":5,"measure":"cost","amount":"9"}],"corrects":"1-2","team":"+search","basis":"hold","agent":"bot","#,
            r#""agent_session":"ann/s1","service_tier":"flex","speed":"fast","geography":"us","#,
            r#""call_time":"1970-01-01T00:00:00.001Z","correction":"","run_chain":"r1/r2","groups":["ml","ops"]}"#,
            "\nid,time,kind,tenant,caller_tenant,principal,project,cost_center,tags_text,request_type,tool,upstream,",
            "provider,model,units,token_usd,compute_usd,storage_usd,network_usd,cost_usd,at_hold,corrects,call,team,basis,agent,",
            "agent_session,model_answered,service_tier,speed,geography,call_time,correction,run_chain,groups\n",
            "1798302561964-51,2026-12-26T16:29:21.964Z,call,acme,other,ann,apollo,'=1,\"team=a,b\",tool,demo__echo,",
            "demo,maker,big,call 2,1,2,3,4,10,yes,1-2,5161,'+search,hold,bot,ann/s1,big-2,flex,fast,us,1970-01-01T00:00:00.001Z,,r1/r2,ml ops\n",
        );
        assert_eq!(String::from_utf8(out).unwrap(), expected);
    }
}
