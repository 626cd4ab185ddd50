//! What is in the editor: a query, and the values of its parameters.

use std::collections::BTreeMap;

use maud::{Markup, html};
use only1mcp_dashboards::parameter_names;
use only1mcp_design::Field;
use only1mcp_domain::limits::SQL_QUERY_BYTES_MAX;
use only1mcp_proto::admin as pb;

use super::saved::is_saved_query;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::params::{Params, with_query};
use crate::widgets::ctl_command;

/// In forms and URLs, the value of `$name` is `param.name`.
pub(crate) const PARAMETER_PREFIX: &str = "param.";
/// Proxies refuse longer URLs.
const LINK_BYTES_MAX: usize = 8_000;

pub(crate) fn parameters_in(params: &Params) -> BTreeMap<String, String> {
    let given = params.iter().filter_map(|(name, value)| Some((name.strip_prefix(PARAMETER_PREFIX)?, value)));
    given.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

pub(super) struct Draft {
    pub(super) query: String,
    /// Only those that the query uses.
    pub(super) params: BTreeMap<String, String>,
    /// The id of the saved query that it was opened from; empty if there is none.
    pub(super) saved: String,
}

impl Draft {
    fn new(query: &str, mut params: BTreeMap<String, String>, saved: &str) -> Self {
        let used = parameter_names(query);
        params.retain(|name, _| used.contains(name));
        Self { query: query.replace("\r\n", "\n"), params, saved: saved.to_owned() }
    }

    /// Errors: the query is far beyond the server's limit, so it is neither parsed nor shown again.
    pub(super) fn of_form(ctx: &Context) -> Result<Self, ConsoleError> {
        let query = ctx.form.get("query");
        // Browsers send two bytes for a line break.
        if query.len() > 2 * SQL_QUERY_BYTES_MAX {
            return Err(ConsoleError::Invalid(format!(
                "The query has more than {SQL_QUERY_BYTES_MAX} bytes. Shorten it."
            )));
        }
        Ok(Self::new(query, parameters_in(&ctx.form), ctx.form.get("saved")))
    }

    /// Reads `query`, or else the query of `dashboard` and `widget`.
    pub(super) async fn of_link(ctx: &Context) -> Result<Self, ConsoleError> {
        let (link, given) = (&ctx.query, parameters_in(&ctx.query));
        if link.get("dashboard").is_empty() {
            return Ok(Self::new(link.get("query"), given, ""));
        }
        let dashboard = ctx.admin.dashboard(&ctx.tenant, link.get("dashboard")).await?;
        let wanted = link.raw("widget");
        let widget = dashboard.widgets.iter().find(|widget| wanted.is_empty() || widget.id == wanted);
        let params = dashboard.params.clone().into_iter().chain(given).collect();
        let saved = if is_saved_query(&dashboard) { dashboard.id.as_str() } else { "" };
        Ok(Self::new(&widget.ok_or(ConsoleError::NotFound)?.query, params, saved))
    }

    /// Whether the query has a parameter for which the form had no field yet.
    pub(super) fn lacks_parameter(&self) -> bool {
        parameter_names(&self.query).len() > self.params.len()
    }

    pub(super) fn request(&self, ctx: &Context, time_limit_ms: u64) -> tonic::Request<pb::RunQueryRequest> {
        let (tenant, query, parameters) = (ctx.tenant.clone(), self.query.clone(), self.params.clone());
        tonic::Request::new(pb::RunQueryRequest { tenant, query, parameters, time_limit_ms })
    }

    /// Returns the URL that opens it in the editor, unless it is too long for one.
    pub(super) fn link(&self, ctx: &Context) -> Option<String> {
        let names: Vec<String> = self.params.keys().map(|name| format!("{PARAMETER_PREFIX}{name}")).collect();
        let params =
            names.iter().zip(self.params.values()).map(|(name, value)| (name.as_str(), value.as_str()));
        let url = with_query(&ctx.url("sql"), [("query", self.query.as_str())].into_iter().chain(params));
        Some(url).filter(|url| url.len() <= LINK_BYTES_MAX)
    }

    pub(super) fn command(&self, ctx: &Context) -> Markup {
        let params: Vec<String> =
            self.params.iter().map(|(name, value)| format!("--param={name}={value}")).collect();
        let options =
            ["sql", "--tenant", ctx.tenant.as_str()].into_iter().chain(params.iter().map(String::as_str));
        ctl_command(&options.chain(["--", self.query.as_str()]).collect::<Vec<_>>())
    }

    /// The fields of a form. `error` is what is wrong with the query.
    pub(super) fn fields(&self, error: &str) -> Markup {
        let rows = (self.query.lines().count() + 1).clamp(8, 24);
        let placeholder = "SELECT tool_name, sum(total_cost) AS cost FROM cost_records GROUP BY 1";
        let names = parameter_names(&self.query);
        html! {
            input type="hidden" name="saved" value=(self.saved);
            (Field::text_area("query", "Query", rows).code().required().value(&self.query).placeholder(placeholder).error(error))
            @if !names.is_empty() {
                div.fields {
                    @for name in &names {
                        (Field::text(&format!("{PARAMETER_PREFIX}{name}"), &format!("${name}"))
                            .value(self.params.get(name).map_or("", String::as_str)))
                    }
                }
            }
        }
    }
}
