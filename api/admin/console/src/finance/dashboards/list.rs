//! The list of dashboards.

use std::collections::BTreeMap;

use maud::html;
use only1mcp_client::decode_dashboard;
use only1mcp_dashboards::{DashboardView, QueryResult, WidgetView, with_built_in};
use only1mcp_design::Table;
use only1mcp_domain::model::Dashboard;
use only1mcp_proto::admin as pb;

use crate::context::Context;
use crate::error::ConsoleError;
use crate::finance::sql;
use crate::page::Page;
use crate::params::segment;
use crate::reply::Outcome;
use crate::widgets::panel;

/// A dashboard may have 64 KiB, so this many fit into a response.
const PAGE_SIZE: u32 = 250;

/// Returns the tenant's dashboards and saved queries. It has at most 1,000.
pub(crate) async fn all(ctx: &Context) -> Result<Vec<Dashboard>, ConsoleError> {
    let (kind, tenant) = ("dashboard".to_owned(), ctx.tenant.clone());
    let request = pb::ListRecordsRequest { kind, tenant, page_size: PAGE_SIZE, ..Default::default() };
    let records = ctx.admin.list_all(request).await?;
    Ok(records.into_iter().map(decode_dashboard).collect::<Result<_, _>>()?)
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let dashboards = with_built_in(&ctx.tenant, all(ctx).await?);
    let mut table = Table::new("Dashboards").column("Dashboard").column("Widgets");
    for dashboard in dashboards.iter().filter(|dashboard| !sql::is_saved_query(dashboard)) {
        let title = DashboardView::new(dashboard, &BTreeMap::new(), ctx.now_ms).title;
        let widgets =
            dashboard.widgets.iter().map(|widget| WidgetView::new(widget, Ok(QueryResult::default())).title);
        table.push([
            ctx.anchor(&format!("dashboards/{}", segment(dashboard.id.as_str())), title),
            html! { span.muted.clamp { (widgets.collect::<Vec<_>>().join(" · ")) } },
        ]);
    }
    Page::new("Dashboards")
        .description("Charts and tables of costs and usage.")
        .action(ctx.advanced("dashboard", ""))
        .add(panel(ctx.list(table).nouns("dashboard", "dashboards")))
        .reply()
}
