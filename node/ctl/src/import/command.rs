//! The arguments of `ctl import`, and the steps of an import.

use std::path::PathBuf;

use anyhow::{anyhow, bail, ensure};
use clap::{Args, ValueEnum};
use only1mcp_client::import::{Format, Import};
use only1mcp_domain::ids::TenantId;

use super::secrets_file;
use crate::output::{Output, line};

const EXAMPLES: &str = "Example:
  only1mcp ctl import claude ~/.claude.json --tenant acme --secrets acme.env > acme.yaml
  less acme.yaml
  (. ./acme.env && only1mcp ctl apply -f acme.yaml)

The records go to standard output, with variables in place of secrets. Settings that are not imported are listed at the top and on
standard error. An upstream with a rule that has no equivalent here gets `enabled: false`.";

#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ImportArgs {
    /// The product that the file comes from.
    #[arg(value_enum)]
    product: Product,
    /// The file, in that product's JSON or YAML format.
    file: PathBuf,
    /// The tenant that gets the records; by default, that of the caller who applies them.
    #[arg(long, value_parser = |text: &str| TenantId::new(text))]
    tenant: Option<TenantId>,
    /// Write the secrets into this new file, for a shell to read. On a terminal, you are prompted for those that are
    /// encrypted or missing.
    #[arg(long, value_name = "FILE")]
    secrets: Option<PathBuf>,
}

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
enum Product {
    /// claude_desktop_config.json of Claude Desktop; .mcp.json or ~/.claude.json of Claude Code.
    Claude,
    /// .cursor/mcp.json.
    Cursor,
    /// .vscode/mcp.json, settings.json, or a workspace file.
    Vscode,
    /// The proxy's config.yaml, with its MCP servers and models.
    Litellm,
    /// The config.yaml of a standalone gateway.
    Agentgateway,
    /// The output of `mcpgateway export`.
    Contextforge,
    /// The JSON export of its MCP servers.
    Metamcp,
}

impl Product {
    fn name(self) -> String {
        self.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
    }

    fn format(self) -> Format {
        match self {
            Self::Claude | Self::Metamcp => Format::Claude,
            Self::Cursor | Self::Vscode => Format::Editor,
            Self::Litellm => Format::Litellm,
            Self::Agentgateway => Format::Agentgateway,
            Self::Contextforge => Format::Contextforge,
        }
    }
}

pub(crate) fn run(output: Output, args: &ImportArgs) -> anyhow::Result<()> {
    ensure!(output != Output::Csv, "records cannot be shown as CSV: use --output yaml or json");
    let (file, product) = (args.file.display(), args.product.name());
    let unreadable = |problem: String| anyhow!("{file} cannot be imported: {problem} (IMPORT_UNREADABLE)");
    let text =
        only1mcp_text::read_large_file(&args.file).map_err(|error| anyhow!("{error} (IMPORT_UNREADABLE)"))?;
    let mut import =
        Import::read(args.product.format(), &product, args.tenant.as_ref(), &text).map_err(unreadable)?;
    if import.is_empty() {
        import.report().lines().iter().for_each(|line| eprintln!("{line}"));
        bail!(
            "{file} contains no MCP server that can be imported; is it a file of {product}? (IMPORT_EMPTY)"
        );
    }
    let advice = match &args.secrets {
        Some(path) => secrets_file::write(path, &mut import.variables)?,
        None if import.variables.has_own() => {
            "`--secrets FILE` writes the values that were found into a file, and asks for the others"
                .to_owned()
        }
        None => "next: review the records, then `only1mcp ctl apply -f FILE`".to_owned(),
    };
    let report = import.report();
    let mut file = import.file(&product, args.tenant.as_ref());
    if output == Output::Json {
        // `ctl apply` passes over groups that begin with `x-`.
        file.insert("x-import".to_owned(), report.to_json());
        return line(&serde_json::to_string_pretty(&file)?);
    }
    let lines = report.lines();
    let comments: Vec<String> = lines.iter().map(|line| format!("# {line}")).collect();
    line(&format!("{}\n\n{}", comments.join("\n"), serde_norway::to_string(&file)?))?;
    eprintln!("{}\n\n{advice}", lines.join("\n"));
    Ok(())
}
