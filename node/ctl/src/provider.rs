//! `ctl provider`.

use clap::Subcommand;
use only1mcp_proto::admin as pb;
use serde_json::json;

use super::output::line;
use super::session::Session;

#[derive(Subcommand, Debug)]
pub(super) enum Command {
    /// Asks an identity provider whether people could log in there, and says what is wrong.
    Test {
        /// The id of its record; `ctl get providers` lists them.
        id: String,
        /// The tenant; your own by default.
        #[arg(long, default_value = "")]
        tenant: String,
    },
}

pub(super) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    let Command::Test { id, tenant } = command;
    let request = pb::TryProviderRequest { tenant, provider: id.clone() };
    let pb::TryProviderResponse { problems, warnings } =
        session.records().try_provider(request).await?.into_inner();
    let works = problems.is_empty();
    if !session.printer.is_table() {
        session
            .printer
            .record(&json!({"provider": id, "works": works, "problems": problems, "warnings": warnings}))?;
    } else {
        let verdict = works.then(|| format!("people can log in at {id}"));
        let warnings = warnings.iter().map(|warning| format!("warning: {warning}"));
        verdict.into_iter().chain(warnings).try_for_each(|text| line(&text))?;
    }
    anyhow::ensure!(works, "people cannot log in at {id}:\n  - {}", problems.join("\n  - "));
    Ok(())
}
