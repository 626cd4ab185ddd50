//! `SurveyTools`: filters and orders all tools and models, and returns one page with their settings.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use only1mcp_analysis::tool_settings::{
    CallerFinder, Rule, RuleFinder, STATUSES, Simulation, StatusFinder, Tool, ToolPrice, ToolRules,
    price_in_force,
};
use only1mcp_domain::hex;
use only1mcp_domain::ids::{RoleId, UpstreamId};
use only1mcp_domain::model::{Permission, Upstream};
use only1mcp_domain::price::PriceBook;
use only1mcp_proto::admin as pb;
use prost::Message as _;

use super::catalog::Catalog;
use crate::background::in_background;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::page::{Cursor, filter_digest, page_size};
use crate::search::Search;
use crate::tools::Inventory;
use crate::{prices, wire};

const CALLERS_SHOWN: usize = 20;
const UPSTREAM_DESCRIPTION_CHARS: usize = 60;
const TEXT_CHARS: usize = 300;
/// A response is cut after the row that exceeds this size. Clients accept 4 MiB.
const PAGE_BYTES: usize = 2 << 20;

/// Evaluates a tool only as far as the filters, the order and the page need.
struct Survey<'s> {
    catalog: &'s Catalog,
    request: &'s pb::SurveyToolsRequest,
    rules: RuleFinder<'s>,
    statuses: StatusFinder<'s>,
    /// `None` if the caller may not read roles and rules.
    callers: Option<CallerFinder<'s>>,
    /// `None` if the caller may not read prices.
    prices: Option<PriceBook>,
    is_wanted: &'s dyn Fn() -> bool,
}

pub(crate) async fn survey(
    core: &Arc<Core>,
    call: &AdminCall,
    request: pb::SurveyToolsRequest,
) -> Result<pb::SurveyToolsResponse, AdminError> {
    let catalog = Catalog::open(core, call, &request.tenant).await?;
    let (order, _) = order(&request);
    if !["", "name", "status", "callers", "approval", "price"].contains(&order) {
        return Err(AdminError::invalid("order_by", "must be name, status, callers, approval or price"));
    }
    if !request.status.is_empty() && !STATUSES.contains(&request.status.as_str()) {
        return Err(AdminError::invalid("status", format!("must be one of {}", STATUSES.join(", "))));
    }
    if !["", "tool", "model", "all"].contains(&request.kind.as_str()) {
        return Err(AdminError::invalid("kind", "must be tool, model or all"));
    }
    if request.needs_approval.is_some() || !request.role.is_empty() || matches!(order, "callers" | "approval")
    {
        catalog.require(Permission::GlobalRead)?;
    }
    if request.has_price.is_some() || order == "price" {
        catalog.require(Permission::CostView)?;
    }
    let only: Option<UpstreamId> = wire::optional_id("upstream", &request.upstream)?;
    let inventory = if request.kind == "model" { None } else { Some(catalog.inventory(only.clone()).await?) };
    let work = move |is_wanted: &dyn Fn() -> bool| {
        let scope = &catalog.scope;
        let callers = catalog.may(Permission::GlobalRead).then(|| CallerFinder::new(scope)).transpose()?;
        let prices = catalog.may(Permission::CostView).then(|| PriceBook::of(&scope.view.state));
        let (rules, statuses) = (RuleFinder::new(scope)?, StatusFinder::new(scope, &scope.view));
        let survey =
            Survey { catalog: &catalog, request: &request, rules, statuses, callers, prices, is_wanted };
        let unavailable = inventory.as_ref().map(Inventory::unavailable).unwrap_or_default();
        let mut all = inventory.map(|inventory| catalog.tools(inventory, only.as_ref())).unwrap_or_default();
        if survey.has_models() {
            all.extend(catalog.models(only.as_ref()));
        }
        let mut rows = survey.matching(all.into_values().collect())?;
        survey.sort(&mut rows);
        Ok(pb::SurveyToolsResponse { unavailable, ..survey.page(rows)? })
    };
    in_background(call, work).await
}

/// Returns the key of the order, and whether it descends.
fn order(request: &pb::SurveyToolsRequest) -> (&str, bool) {
    request.order_by.strip_suffix(" desc").map_or((request.order_by.as_str(), false), |key| (key, true))
}

fn approval_rules(rules: &[Rule<'_>]) -> Vec<String> {
    rules.iter().filter_map(|rule| rule.approval()).map(|rule| rule.id.to_string()).collect()
}

impl<'s> Survey<'s> {
    fn check_wanted(&self) -> Result<(), AdminError> {
        if (self.is_wanted)() { Ok(()) } else { Err(AdminError::Overloaded) }
    }

    fn has_models(&self) -> bool {
        matches!(self.request.kind.as_str(), "model" | "all")
    }

    fn upstreams(&self) -> Vec<&'s Arc<Upstream>> {
        let mut all = self.catalog.scope.view.policy.upstreams(&self.catalog.scope.tenant);
        all.retain(
            |one| if one.is_model_provider() { self.has_models() } else { self.request.kind != "model" },
        );
        all
    }

    /// By id. A description holds the name of a server whose id cannot express it.
    fn upstream_descriptions(&self) -> BTreeMap<&str, &str> {
        let may_view = self.catalog.may(Permission::ServerView);
        self.upstreams()
            .into_iter()
            .filter(|upstream| may_view && !upstream.description.is_empty())
            .map(|upstream| (upstream.id.as_str(), upstream.description.as_str()))
            .collect()
    }

    fn matching(&self, mut tools: Vec<Tool>) -> Result<Vec<Tool>, AdminError> {
        let (scope, request) = (&self.catalog.scope, self.request);
        let (search, names) = (Search::parse(&request.query)?, BTreeSet::from_iter(&request.names));
        let descriptions = self.upstream_descriptions();
        tools.retain(|Tool { listed, .. }| {
            let upstream = descriptions.get(listed.upstream.as_str()).copied().unwrap_or_default();
            (names.is_empty() || names.contains(&listed.name))
                && search.matches(&[&listed.name, &listed.title, &listed.description, upstream])
        });
        if let Some(role) = wire::optional_id::<RoleId>("role", &request.role)? {
            let mut simulation = Simulation::of(scope, &scope.view.state);
            let holder = simulation.add_holder(&[role])?;
            let evaluator = simulation.compile();
            tools.retain(|tool| evaluator.ability(&holder, tool).is_some());
        }
        let needs_approval = |tool: &Tool| self.rules.of(tool).all().any(|rule| rule.approval().is_some());
        tools.retain(|tool| {
            (self.is_wanted)()
                && (request.status.is_empty() || request.status == self.status(tool).0)
                && request.needs_approval.is_none_or(|wanted| wanted == needs_approval(tool))
                && request.has_price.is_none_or(|wanted| wanted == self.price(tool).is_some())
        });
        self.check_wanted()?;
        Ok(tools)
    }

    fn status(&self, tool: &Tool) -> (&'static str, String) {
        self.statuses.of(tool, self.rules.of(tool).blocker().is_some())
    }

    fn price(&self, tool: &Tool) -> Option<ToolPrice<'s>> {
        price_in_force(&self.catalog.scope, self.prices.as_ref()?, tool.name())
    }

    /// The rows come by name, which breaks ties. Those without a price come last in both directions.
    fn sort(&self, rows: &mut [Tool]) {
        let (key, descends) = order(self.request);
        let rank = |row: &Tool| match key {
            _ if !(self.is_wanted)() => None,
            "status" => STATUSES.binary_search(&self.status(row).0).ok().map(|at| at as i128),
            "callers" => Some(self.callers_of(row, 0).len() as i128),
            "approval" => {
                let ToolRules { on_every_call, on_some_calls } = self.rules.of(row);
                let [always, sometimes] =
                    [on_every_call, on_some_calls].map(|rules| !approval_rules(&rules).is_empty());
                Some(if always { 2 } else { i128::from(sometimes) })
            }
            "price" => self.price(row).and_then(|price| Some(price.per_call?.0)),
            _ => None,
        };
        rows.sort_by_cached_key(|row| {
            rank(row).map_or(i128::MAX, |rank| if descends { -rank } else { rank })
        });
        if descends && key == "name" {
            rows.reverse();
        }
    }

    fn callers_of(&self, row: &Tool, previewed: usize) -> Vec<pb::ToolCaller> {
        self.callers.as_ref().map(|finder| finder.of(row, &self.rules.of(row), previewed)).unwrap_or_default()
    }

    fn page(&self, rows: Vec<Tool>) -> Result<pb::SurveyToolsResponse, AdminError> {
        let (Catalog { call, scope, .. }, request) = (self.catalog, self.request);
        let (view, tenant) = (&scope.view, &scope.tenant);
        let unpaged = pb::SurveyToolsRequest { page_size: 0, page_token: String::new(), ..request.clone() };
        let filter = filter_digest(call, &[tenant.as_str(), &hex::encode(&unpaged.encode_to_vec())]);
        let start: usize = match request.page_token.as_str() {
            "" => 0,
            token => {
                Cursor::open(token, view, filter)?.after.parse().map_err(|_| AdminError::PageTokenStale)?
            }
        };
        let upstreams = self.upstreams();
        let may_modify = self.catalog.may(Permission::ServerModify);
        let own = upstreams.iter().filter(|upstream| may_modify && upstream.tenant == *tenant);
        let switchable: BTreeSet<&str> = own.map(|upstream| upstream.id.as_str()).collect();
        let mut response = pb::SurveyToolsResponse {
            total: u32::try_from(rows.len()).unwrap_or(u32::MAX),
            upstreams: upstreams.iter().map(|upstream| upstream.id.to_string()).collect(),
            model_providers: upstreams
                .iter()
                .filter(|one| one.is_model_provider())
                .map(|one| one.id.to_string())
                .collect(),
            upstream_descriptions: self
                .upstream_descriptions()
                .into_iter()
                .map(|(id, text)| {
                    (id.to_owned(), text.chars().take(UPSTREAM_DESCRIPTION_CHARS).collect::<String>())
                })
                .collect(),
            shows_access: self.callers.is_some(),
            shows_prices: self.prices.is_some(),
            ..Default::default()
        };
        let (size, mut bytes) = (page_size(request.page_size)?, 0);
        for (position, row) in rows.into_iter().enumerate().skip(start) {
            self.check_wanted()?;
            if response.tools.len() == size || bytes > PAGE_BYTES {
                let cursor = Cursor { log_index: 0, after: position.to_string() };
                response.next_page_token = cursor.seal(view, filter).unwrap_or_default();
                break;
            }
            if request.names_only {
                bytes += row.name().len();
                response.names.push(row.listed.name);
            } else {
                let may_switch = switchable.contains(row.listed.upstream.as_str());
                let settings = pb::ToolSettings { may_switch, ..self.settings(row) };
                bytes += settings.encoded_len();
                response.tools.push(settings);
            }
        }
        Ok(response)
    }

    fn settings(&self, row: Tool) -> pb::ToolSettings {
        // A limit that refuses reveals something about the price.
        let callers = self.callers_of(&row, if self.prices.is_some() { CALLERS_SHOWN } else { 0 });
        let (rules, price, (status, status_detail)) =
            (self.rules.of(&row), self.price(&row), self.status(&row));
        let model = self.catalog.scope.priced_as(row.name());
        let model = model.map(|(provider, model)| pb::ModelName {
            provider: provider.to_owned(),
            model: model.to_owned(),
        });
        let mut listed = row.listed;
        for text in [&mut listed.title, &mut listed.description] {
            *text = text.chars().take(TEXT_CHARS).collect();
        }
        let price = price.and_then(|price| prices::entries::to_wire(price.record).price);
        let mut settings = pb::ToolSettings {
            tool: Some(listed),
            status: status.to_owned(),
            status_detail,
            price,
            model,
            ..Default::default()
        };
        if self.callers.is_some() {
            settings.blocked_by = rules.blocker().map(Rule::name);
            settings.limited_by = rules.all().filter(|rule| rule.refuses_someone()).map(Rule::name).collect();
            settings.approval_rules = approval_rules(&rules.on_every_call);
            settings.conditional_approval_rules = approval_rules(&rules.on_some_calls);
            settings.caller_count = u32::try_from(callers.len()).unwrap_or(u32::MAX);
            settings.callers = callers.into_iter().take(CALLERS_SHOWN).collect();
        }
        settings
    }
}
