//! Prints providers, their models, and what is left to do.

use only1::connect::ModelClient;
use only1mcp_client::models::{Comparison, ModelRow, Provider, Synced};
use only1mcp_domain::model::BetaFlags;
use serde_json::json;

use crate::client::session::Session;
use crate::output::{line, printable};
use crate::parse::duration_text;

/// The number of models that a sentence names. JSON has them all.
const NAMED_MAX: usize = 8;

pub(super) fn providers(session: &Session, providers: &[Provider]) -> anyhow::Result<()> {
    let row = |provider: &Provider| {
        let (upstream, none) = (&provider.upstream, Default::default());
        let settings = upstream.models.as_ref().unwrap_or(&none);
        json!({
            "id": upstream.id,
            "tenant": upstream.tenant,
            "preset": provider.preset().name(),
            "url": provider.url(),
            "apis": provider.apis(),
            "enabled": upstream.enabled,
            "models": provider.declared().len(),
            "without_price": provider.rows().iter().filter(|row| row.price.is_none()).count(),
            "call_timeout": duration_text(upstream.call_timeout_ms),
            "concurrency_max": upstream.concurrency_max,
            "node_identity": settings.node_identity,
            "beta_flags": BetaFlags::new(provider.preset(), &settings.beta_flags).0,
            "description": upstream.description,
            "revision": provider.revision,
        })
    };
    let columns = [
        ("ID", "id"),
        ("OWNER", "tenant"),
        ("PRESET", "preset"),
        ("URL", "url"),
        ("ENABLED", "enabled"),
        ("MODELS", "models"),
        ("WITHOUT PRICE", "without_price"),
        ("DESCRIPTION", "description"),
    ];
    session.printer.list(&columns, providers.iter().map(row).collect())
}

pub(super) fn models(session: &Session, rows: &[ModelRow]) -> anyhow::Result<()> {
    let mut columns = vec![
        ("MODEL", "model"),
        ("PRICE", "price"),
        ("CONTEXT", "context_tokens_max"),
        ("OUTPUT", "output_tokens_max"),
        ("ENABLED", "enabled"),
        ("APIS", "apis"),
        ("IN/1M", "input_rate"),
        ("OUT/1M", "output_rate"),
        ("CURRENCY", "currency"),
    ];
    columns.extend(rows.iter().any(|row| row.health.is_some()).then_some(("HEALTH", "health")));
    session.printer.list(&columns, rows.iter().map(|row| json!(row)).collect())
}

/// Prints the result of `add`, `test` or `sync`.
pub(super) fn outcome(session: &Session, done: &str, synced: &Synced, next: &[String]) -> anyhow::Result<()> {
    let (provider, test) = (&synced.provider, synced.test.as_ref());
    let (rows, comparison) = (provider.rows(), provider.compare(test));
    let failed = test.filter(|test| !test.works);
    let record = json!({
        "provider": provider.upstream.id,
        "tenant": provider.upstream.tenant,
        "works": test.map(|test| test.works),
        "error": failed.map(|test| &test.error),
        "advice": failed.map(|test| &test.advice),
        "models": rows,
        "without_price": without_price(&rows),
        "not_declared": comparison.not_declared,
        "not_listed": comparison.not_listed,
        "next": next,
    });
    let sentence = format!("model provider {} {done}", provider.upstream.id);
    let written = match &synced.written {
        None => session.printer.done(&sentence, &record),
        result => session.report_write(&sentence, result.clone(), record),
    };
    if !session.printer.is_table() {
        return written;
    }
    match test {
        Some(test) if test.works && provider.preset().is_cloud() => {
            line("it accepts the gateway's credentials")?
        }
        Some(test) if test.works => {
            line(&format!("it works; models listed: {}, declared: {}", test.models.len(), rows.len()))?
        }
        Some(test) => line(&printable(&format!("it does not work: it {}\n  {}", test.error, test.advice)))?,
        None => {}
    }
    if !rows.is_empty() {
        line("")?;
        models(session, &rows)?;
    }
    let next = (!next.is_empty()).then(|| format!("Next:\n  {}", next.join("\n  ")));
    for note in notes(provider, &rows, &comparison).into_iter().chain(next) {
        line(&printable(&format!("\n{note}")))?;
    }
    written
}

fn without_price(rows: &[ModelRow]) -> Vec<String> {
    rows.iter().filter(|row| row.price.is_none()).map(|row| row.model.clone()).collect()
}

fn sync_command(provider: &Provider) -> String {
    format!("only1mcp ctl model provider sync {} --tenant {}", provider.upstream.id, provider.upstream.tenant)
}

fn notes(provider: &Provider, rows: &[ModelRow], comparison: &Comparison) -> Vec<String> {
    let (tenant, sync) = (&provider.upstream.tenant, sync_command(provider));
    let set_price =
        rows.iter().find(|row| row.price.is_none()).map(|ModelRow { model, priced_as, .. }| {
            // The provider chose this text, and it is pasted into a shell.
            let priced_as = priced_as.replace('\'', "'\\''");
            format!(
                "A hard budget refuses them. Import a price map, or set each price:\n  \
             only1mcp ctl price import --tenant {tenant}\n  \
             only1mcp ctl price set {model} --tenant {tenant} --model '{priced_as}' \
             --line uncached_input=USD/1M --line output=USD/1M"
            )
        });
    let unbounded: Vec<String> =
        rows.iter().filter(|row| row.context_tokens_max.is_none()).map(|row| row.model.clone()).collect();
    let note = |what: &str, names: &[String], remedy: String| {
        let named = names.chunks(NAMED_MAX).next()?;
        let more =
            if named.len() < names.len() { format!(", … ({} in all)", names.len()) } else { String::new() };
        Some(format!("{what}: {}{more}\n  {remedy}", named.join(", ")))
    };
    let notes = [
        note("Models without a price", &without_price(rows), set_price.unwrap_or_default()),
        note(
            "Unknown context window",
            &unbounded,
            format!("{sync} --model NAME --context-tokens N --output-tokens N"),
        ),
        note("Listed but not declared", &comparison.not_declared, format!("{sync} --model ID   # or --all")),
        note("Declared but not listed", &comparison.not_listed, format!("{sync} --prune   # removes them")),
    ];
    notes.into_iter().flatten().collect()
}

/// Says so if a new provider has a model that requests already reach elsewhere by its plain name.
pub(super) fn standby_note(new: &Provider, all: &[Provider], aliases: &[String]) -> Option<String> {
    let id = &new.upstream.id;
    new.declared().iter().filter(|model| !aliases.contains(&model.name)).find_map(|model| {
        let name = &model.name;
        let mut others: Vec<_> = all
            .iter()
            .filter(|other| other.upstream.id != *id)
            .filter_map(|other| {
                Some((
                    other.declared().iter().find(|one| one.name == *name)?.declared_at_ms,
                    &other.upstream.id,
                ))
            })
            .collect();
        others.sort();
        let targets: Vec<String> = others.iter().map(|(_, other)| format!("{other}__{name}")).collect();
        // Models without this time are ordered by the ids of their providers.
        let role = if model.declared_at_ms == 0 { "may take the requests" } else { "is only a fallback" };
        Some(format!(
            "{} has {name} too, so {id} {role} for that name. To prefer it: \
             only1mcp ctl model alias set {name} {id}__{name} {} --tenant {}",
            others.first()?.1,
            targets.join(" "),
            new.upstream.tenant
        ))
    })
}

/// Returns the commands that make a new provider usable.
pub(super) fn next_steps(Synced { provider, test, .. }: &Synced) -> Vec<String> {
    if test.as_ref().is_some_and(|test| !test.works) {
        return vec![format!("{}   # or correct this command, and add --replace", sync_command(provider))];
    }
    if provider.declared().is_empty() {
        return vec![format!("{} --model ID", sync_command(provider))];
    }
    let id = &provider.upstream.id;
    // Each tenant grants a shared provider's models itself.
    let tenant = Some(provider.upstream.tenant.as_str()).filter(|id| *id != "system").unwrap_or("TENANT");
    let client =
        if ModelClient::OpenAiSdk.can_use(&provider.apis()) { "openai-sdk" } else { "claude-code --models" };
    vec![
        format!("only1mcp ctl group update GROUP --tenant {tenant} --allow '{id}__*'"),
        format!("only1mcp ctl connect {client} --tenant {tenant}"),
    ]
}
