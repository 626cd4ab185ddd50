//! The charges of one UTC day, as CSV for cost management tools. It contains no personal data.

use std::collections::BTreeMap;

use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::time::{DAY_MS, TimestampMs};
use only1mcp_totals::CostHistory;

use super::dated;
use crate::receiver::Connector;
use crate::totals::{NodeTotals, Unreadable};

/// Project names are caller-controlled. Lines above this limit are summed without their names.
const LINES_MAX: usize = 500_000;

pub(crate) async fn file(link: &Connector, at_ms: u64) -> Result<String, String> {
    let (start, day) = (TimestampMs(at_ms - at_ms % DAY_MS), dated(at_ms, "%F"));
    let tenants: Vec<_> = link
        .shared
        .port
        .state()
        .tenants
        .keys()
        .filter(|id| link.selection.has_tenant(id.as_str()))
        .cloned()
        .collect();
    let mut sums: BTreeMap<String, (u64, PicoUsd)> = BTreeMap::new();
    let (source, state) = (NodeTotals(&*link.shared.node), link.shared.port.state());
    for tenant in tenants {
        let history = CostHistory::new(&source, &state, &tenant);
        let mut next = Some(CostPosition { at: start, index: AuditIndex(0), part: 0 });
        while let Some(from) = next.take() {
            for record in link.shared.node.costs(&tenant, from, start.plus_ms(DAY_MS)).await? {
                next = Some(CostPosition::of(&record).following());
                let original = history.original(&record).await.map_err(|Unreadable(why)| why)?;
                let names = original
                    .as_ref()
                    .unwrap_or(&record)
                    .cost
                    .as_ref()
                    .filter(|_| sums.len() < LINES_MAX)
                    .map(|cost| {
                        [
                            cost.cost_center.as_str(),
                            cost.project.as_ref().map_or("", |id| id.as_str()),
                            cost.upstream.as_str(),
                            &cost.item,
                            &cost.model,
                        ]
                        .map(only1mcp_text::quoted_csv_field)
                    });
                let line =
                    format!("{day},{tenant},{},{}", record.kind.text(), names.unwrap_or_default().join(","));
                let (records, sum) = sums.entry(line).or_insert((0, PicoUsd::ZERO));
                *sum = record
                    .amount()
                    .and_then(|amount| sum.checked_add(amount))
                    .map_err(|_| "a sum is too large")?;
                *records += 1;
            }
            tokio::task::yield_now().await;
        }
    }
    let head = "day,tenant,kind,cost_center,project,upstream,item,model,records,cost_usd\n".to_owned();
    Ok(sums.iter().fold(head, |out, (line, (records, sum))| out + &format!("{line},{records},{sum}\n")))
}
