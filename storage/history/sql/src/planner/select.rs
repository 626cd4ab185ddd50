//! One `SELECT`, in the order in which its clauses apply.

use datafusion::common::plan_err;
use datafusion::error::Result;
use datafusion::logical_expr::{Expr, SortExpr};
use sqlparser::ast::{
    self, Distinct, OrderByExpr, Select, SelectFlavor, SelectItem, SelectItemQualifiedWildcardKind,
};

use super::correlation::hide_casts;
use super::query::sort_keys;
use super::relation::{Item, Relation, contains};
use super::scope::{Scope, find, name, object_name};
use crate::errors::unsupported;
use crate::functions::Typed;

impl Scope<'_> {
    pub(super) fn select(&self, select: &Select, order: &[OrderByExpr]) -> Result<Relation> {
        refuse_other_dialects(select)?;
        let mut input = self.from(&select.from)?;
        if let Some(condition) = &select.selection {
            let condition = self.inner(Some(&input)).row_condition(condition)?;
            self.filter(&mut input, condition)?;
        }
        let scope = Scope { windows: &select.named_window, ..self.inner(Some(&input)) };
        let outputs = select
            .projection
            .iter()
            .map(|item| scope.select_item(item, &input))
            .collect::<Result<Vec<_>>>()?
            .concat();
        let scope = Scope { outputs: &outputs, ..scope };
        let mut relation = Relation {
            plan: input.plan.clone(),
            items: outputs.clone(),
            order: sort_keys(&scope, order, |key| scope.output(key))?,
        };
        // The expressions of other clauses follow the select list, so that they are rewritten with it.
        let distinct_on = match &select.distinct {
            Some(Distinct::On(keys)) => keys.as_slice(),
            _ => &[],
        };
        let conditions = select.qualify.iter().chain(&select.having).map(|condition| scope.expr(condition));
        for value in distinct_on.iter().map(|key| scope.output(key)).chain(conditions) {
            relation.items.push(Item::new(String::new(), value?));
        }
        let is_distinct = select.distinct == Some(Distinct::Distinct);
        if is_distinct && !relation.order.iter().all(|key| relation.keys().contains(&key.expr)) {
            return plan_err!("for SELECT DISTINCT, the expressions of ORDER BY must be in the select list");
        }
        let is_grouped = scope.group(&mut relation, &select.group_by, select.having.is_some())?;
        let inherited: &[SortExpr] = if is_grouped { &[] } else { &input.order };
        if order.is_empty() && !is_distinct {
            relation.order = inherited.to_vec();
        }
        filter_by_last_item(&mut relation, select.having.is_some())?;
        self.compute_windows(&mut relation, inherited)?;
        filter_by_last_item(&mut relation, select.qualify.is_some())?;
        self.expand(&mut relation, false)?;
        relation.project(self)?;
        if is_distinct || !distinct_on.is_empty() {
            let keys = relation.keys().split_off(if is_distinct { 0 } else { outputs.len() });
            relation.items.truncate(outputs.len());
            self.deduplicate(&mut relation, &keys)?;
        }
        Ok(relation)
    }

    /// Plans `WHERE` or `ON`.
    pub(super) fn row_condition(&self, condition: &ast::Expr) -> Result<Expr> {
        let condition = self.expr(condition)?.condition()?;
        match contains(&condition, |expr| {
            matches!(expr, Expr::AggregateFunction(_) | Expr::WindowFunction(_))
        }) {
            true => {
                plan_err!("WHERE and ON cannot use aggregates or window functions: use HAVING or a subquery")
            }
            false => hide_casts(condition),
        }
    }

    fn select_item(&self, item: &SelectItem, input: &Relation) -> Result<Vec<Item>> {
        let table = match item {
            SelectItem::ExprWithAlias { expr, alias } => {
                return Ok(vec![Item::new(name(alias), self.expr(expr)?)]);
            }
            SelectItem::UnnamedExpr(expr) => return Ok(vec![unnamed(expr, self.expr(expr)?, input)?]),
            SelectItem::Wildcard(options) if options.to_string().is_empty() => None,
            SelectItem::QualifiedWildcard(SelectItemQualifiedWildcardKind::ObjectName(table), options)
                if options.to_string().is_empty() =>
            {
                Some(object_name(table))
            }
            other => return unsupported(other, "list the columns"),
        };
        let items: Vec<Item> = input
            .items
            .iter()
            .filter(|item| item.is_in(table.as_deref()))
            .map(|item| Item { is_merged: false, ..item.clone() })
            .collect();
        if items.is_empty() { plan_err!("{item} names no table of FROM") } else { Ok(items) }
    }
}

fn filter_by_last_item(relation: &mut Relation, is_condition: bool) -> Result<()> {
    let Some(item) = relation.items.pop_if(|_| is_condition) else { return Ok(()) };
    relation.then(|plan| plan.filter(item.value.condition()?))
}

fn unnamed(expr: &ast::Expr, value: Typed, input: &Relation) -> Result<Item> {
    if ["WEEK", "WEEKS", "QUARTER", "YEARS", "MONTHS", "DAYS", "HOURS", "MINUTES"]
        .iter()
        .any(|unit| expr.to_string().ends_with(&format!("' {unit}")))
    {
        return unsupported(
            format!("{expr}, whose last word PostgreSQL reads as an alias"),
            "write the unit inside the quotes",
        );
    }
    let item = Item::new(implied_name(expr).unwrap_or_else(|| "?column?".to_owned()), value);
    Ok(match expr {
        ast::Expr::Identifier(_) => Item {
            table: find(&input.items, None, &item.name)?.and_then(|column| column.table.clone()),
            ..item
        },
        ast::Expr::CompoundIdentifier(parts) => Item { table: parts.first().map(name), ..item },
        _ => Item { label: Some(expr.to_string()), ..item },
    })
}

/// Returns the name by which `ORDER BY` and outer queries can refer to a column without an alias.
fn implied_name(expr: &ast::Expr) -> Option<String> {
    match expr {
        ast::Expr::Identifier(identifier) => Some(name(identifier)),
        ast::Expr::CompoundIdentifier(parts) => parts.last().map(name),
        ast::Expr::Function(function) => Some(object_name(&function.name)),
        ast::Expr::Extract { .. } => Some("extract".to_owned()),
        ast::Expr::Nested(expr)
        | ast::Expr::Cast { expr, .. }
        | ast::Expr::CompoundFieldAccess { root: expr, .. }
        | ast::Expr::Collate { expr, .. }
        | ast::Expr::Case { else_result: Some(expr), .. } => implied_name(expr),
        ast::Expr::Subquery(query) => match query.body.as_select()?.projection.first()? {
            SelectItem::ExprWithAlias { alias, .. } => Some(name(alias)),
            SelectItem::UnnamedExpr(expr) => implied_name(expr),
            _ => None,
        },
        _ => None,
    }
}

fn refuse_other_dialects(select: &Select) -> Result<()> {
    let clauses = [
        ("TOP", select.top.is_some()),
        ("a modifier of SELECT", select.select_modifiers.is_some() || select.value_table_mode.is_some()),
        ("EXCLUDE", select.exclude.is_some()),
        ("LATERAL VIEW", !select.lateral_views.is_empty()),
        ("PREWHERE", select.prewhere.is_some()),
        ("CONNECT BY", !select.connect_by.is_empty()),
        ("CLUSTER BY", !select.cluster_by.is_empty()),
        ("DISTRIBUTE BY", !select.distribute_by.is_empty()),
        ("SORT BY", !select.sort_by.is_empty()),
        ("FROM before SELECT", select.flavor != SelectFlavor::Standard),
    ];
    clauses.iter().find(|(_, is_present)| *is_present).map_or(Ok(()), |(clause, _)| {
        unsupported(clause, "use the clauses of PostgreSQL, such as WHERE, ORDER BY and LIMIT")
    })
}
