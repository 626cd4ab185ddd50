//! Sample statements in their stored form. All names and amounts are made up.

use only1mcp_chargeback::Statement;
use only1mcp_statements::{Document, StatementFormat, Template};

/// It has a line of every kind.
const TYPICAL: &str = r#"{"format":"only1mcp-statement-1","number":"2026-11-0003","cost_center":"4711 Forschung & Entwicklung",
"terms":{"tenant":"acme","month":"2026-11","zone":"Europe/Berlin","starts_at_ms":1793487600000,"ends_at_ms":1796079600000,
"issued_at_ms":1796112000000,"issued_on":"2026-12-01","currency":"EUR","usd_per_unit":"1.25","rate_date":"2026-11-30",
"markup_percent":"5","title":"Chargeback statement","issuer":"Sample Company\nIT Services","note":"Questions: finance@example.com"},
"lines":[
{"service":"search","calls":41200,"cost_usd":"206","amount":"164.80"},
{"project":"apollo","service":"llm","model":"maker/large-2","calls":182340,"tokens":1204410877,"estimated_calls":12,
"cost_usd":"15420.5531","amount":"12336.44"},
{"project":"apollo","service":"llm","model":"maker/small-1","calls":9120,"tokens":30400112,"unpriced_calls":310,
"unpriced":{"cache_write":880000},"cost_usd":"91.2","amount":"72.96"},
{"project":"gemini","service":"llm","model":"maker/preview","calls":77,"tokens":154000,"unpriced_calls":77,
"wholly_unpriced_calls":77,"unpriced":{"output":34000,"uncached_input":120000},"cost_usd":"0","amount":"0.00"},
{"is_rest":true,"calls":950,"tokens":20000,"cost_usd":"4.75","amount":"3.80"},
{"kind":"unattributed","service":"node_removed","cost_usd":"2.5","amount":"2.00"},
{"kind":"correction","corrects":"2026-10","project":"apollo","service":"llm","model":"maker/large-2","calls":3,
"cost_usd":"-125","amount":"-100.00"}],
"has_earlier_terms":true,"cost_usd":"15600.0031","subtotal":"12480.00","markup":"624.00","total":"13104.00"}"#;

pub fn typical() -> Statement {
    Statement::parse(TYPICAL).unwrap()
}

/// Several pages, long names, large numbers and many scripts.
pub fn crowded() -> Statement {
    let mut statement = typical();
    statement.cost_center =
        "Отдел Ω Việt Łódź 研究開発部 (قسم البحث 12) מחקר अनुसंधान ".to_owned() + &"x".repeat(90);
    statement.terms.issuer = "شركة المثال\n株式会社サンプル".to_owned();
    let mut long = statement.lines[1].clone();
    long.item.project = "a-project-with-a-very-long-name/".repeat(2);
    long.item.model = "provider/".to_owned() + &"W".repeat(60);
    (long.usage.tokens, long.amount) = (u64::MAX, "123456789012345.67".to_owned());
    statement.lines.splice(0..0, std::iter::repeat_n(statement.lines[1].clone(), 30).chain([long]));
    statement
}

pub fn unpriced() -> Statement {
    let statement = typical();
    let [cost_usd, subtotal, markup, total] = ["0", "0.00", "0.00", "0.00"].map(str::to_owned);
    let lines = vec![statement.lines[3].clone()];
    Statement { lines, has_earlier_terms: false, cost_usd, subtotal, markup, total, ..statement }
}

/// The typical statement, with shares by basis.
pub fn with_basis() -> Statement {
    let shares = r#""shares":[{"basis":"reported","calls":192088,"cost_usd":"15364.5031"},
{"basis":"estimated","calls":41200,"cost_usd":"206"},{"basis":"hold","calls":12,"cost_usd":"26.5"},
{"basis":"unpriced","calls":387,"cost_usd":"3"}]"#;
    let additions = [
        (r#""total":"#, shares),
        (r#""title":"#, r#""shows_basis":true"#),
        (r#""amount":"164.80""#, r#""basis_usd":{"estimated":"206"}"#),
        (r#""amount":"12336.44""#, r#""basis_usd":{"hold":"24","reported":"15396.5531"}"#),
        (r#""amount":"72.96""#, r#""basis_usd":{"reported":"88.2","unpriced":"3"}"#),
        (r#""amount":"2.00""#, r#""basis_usd":{"hold":"2.5"}"#),
    ];
    let insert = |text: String, (next, field): (&str, &str)| text.replace(next, &format!("{field},{next}"));
    Statement::parse(&additions.into_iter().fold(TYPICAL.to_owned(), insert)).unwrap()
}

pub fn render(
    statement: &Statement,
    audit_index: Option<u64>,
    template: &str,
    format: StatementFormat,
) -> Vec<u8> {
    Document { statement, audit_index, template: &Template::parse(template).unwrap() }.render(format).unwrap()
}

pub fn text(statement: &Statement, template: &str, format: StatementFormat) -> String {
    String::from_utf8(render(statement, Some(4_711), template, format)).unwrap()
}
