//! `ctl statement configure`: shows and changes the tenant's statement policy.

use std::path::PathBuf;

use anyhow::{Context as _, ensure};
use clap::Args;
use only1mcp_proto::{admin as pb, model as m};
use only1mcp_statements::Template;
use serde_json::json;

use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::price::text::decimal;
use crate::records;

pub(super) const EXAMPLE: &str = "Examples:
  Bill in euros with a markup of 5 %, by months in Berlin:
    only1mcp ctl statement configure --currency EUR --markup 5 --zone Europe/Berlin
  Replace the HTML template:
    only1mcp ctl statement template > statement.html
    only1mcp ctl statement configure --template statement.html

Settings that you leave out stay as they are, and '' restores a default. Closed months keep their settings.";

#[derive(Args, Debug)]
pub(crate) struct ConfigureArgs {
    /// The time zone in which months begin, such as Europe/Berlin; the tenant's reporting zone by default.
    #[arg(long)]
    zone: Option<String>,
    /// The currency, such as EUR; USD by default. It needs an exchange rate: see `ctl price rate set`.
    #[arg(long, value_name = "CODE")]
    currency: Option<String>,
    /// The percentage that is added to the cost, such as 7.5.
    #[arg(long, value_name = "PERCENT", value_parser = percent)]
    markup: Option<String>,
    /// The heading; "Chargeback statement" by default.
    #[arg(long)]
    title: Option<String>,
    /// Who issues the statements; the tenant's name by default. Repeat it for more lines.
    #[arg(long, value_name = "LINE")]
    issuer: Vec<String>,
    /// A note below the total, such as whom to ask. Repeat it for more lines.
    #[arg(long, value_name = "LINE")]
    note: Vec<String>,
    /// The template of HTML statements.
    #[arg(long, value_name = "FILE")]
    template: Option<PathBuf>,
    /// Return to the built-in template.
    #[arg(long, conflicts_with = "template")]
    built_in_template: bool,
    #[arg(long, default_value = "")]
    tenant: String,
    #[command(flatten)]
    write: WriteArgs,
}

fn percent(text: &str) -> Result<String, String> {
    if text.is_empty() { Ok(String::new()) } else { decimal(text.trim_end_matches('%').trim()) }
}

pub(super) async fn run(session: &Session, args: ConfigureArgs) -> anyhow::Result<()> {
    let mut template = args.built_in_template.then(String::new);
    if let Some(path) = &args.template {
        let text = only1mcp_text::read(path)?.to_string();
        ensure!(!text.trim().is_empty(), "{} is empty", path.display());
        Template::parse(&text).with_context(|| path.display().to_string())?;
        template = Some(text);
    }
    let stored = stored(session, &args.tenant).await?;
    let mut policy = stored.clone();
    let lines = |lines: &[String]| (!lines.is_empty()).then(|| lines.join("\n"));
    for (field, value) in [
        (&mut policy.zone, args.zone),
        (&mut policy.currency, args.currency.map(|code| code.to_uppercase())),
        (&mut policy.markup_percent, args.markup),
        (&mut policy.title, args.title),
        (&mut policy.issuer, lines(&args.issuer)),
        (&mut policy.note, lines(&args.note)),
        (&mut policy.template, template),
    ] {
        if let Some(value) = value {
            *field = value;
        }
    }
    let or = |text: &str, default: &str| if text.is_empty() { default } else { text }.to_owned();
    let shown = json!({
        "zone": or(&policy.zone, "UTC"),
        "currency": or(&policy.currency, "USD"),
        "markup_percent": or(&policy.markup_percent, "0"),
        "title": policy.title,
        "issuer": policy.issuer,
        "note": policy.note,
        "template": if policy.template.is_empty() { "built-in" } else { "custom" },
    });
    if policy == stored {
        return session.printer.record(&shown);
    }
    match records::put(session, m::plain_record::Kind::StatementPolicy(policy), args.write.options()).await? {
        None => session.printer.record(&shown),
        result => {
            session.report_write("the settings apply to months that are closed from now on", result, shown)
        }
    }
}

async fn stored(session: &Session, tenant: &str) -> anyhow::Result<m::StatementPolicy> {
    let known = records::list(session, "statement_policy", tenant).await?.pop();
    if let Some(pb::record::Kind::Plain(plain)) = known.and_then(|known| known.record?.kind)
        && let Some(m::plain_record::Kind::StatementPolicy(policy)) = plain.kind
    {
        return Ok(policy);
    }
    Ok(m::StatementPolicy { tenant: tenant.to_owned(), id: "default".to_owned(), ..Default::default() })
}
