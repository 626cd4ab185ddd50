//! `ctl provider`.

use clap::Subcommand;
use only1mcp_proto::admin as pb;
use serde_json::json;

use crate::client::session::Session;
use crate::output::line;

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Checks an identity provider's configuration, and reports problems that prevent logins.
    Test {
        /// The id of its record; `ctl provider list` lists them.
        id: String,
        #[arg(long, default_value = "")]
        tenant: String,
    },
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    let Command::Test { id, tenant } = command;
    let request = pb::TryProviderRequest { tenant, provider: id.clone() };
    let pb::TryProviderResponse { problems, warnings } = session.call_once(request).await?;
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
