//! The command: reads the file, plans, writes and prints.

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use only1mcp_text::TextError;

use crate::deployment::{File, is_label};
use crate::plan::Plan;
use crate::report::Report;
use crate::{answers, files};

/// Plan a cluster across zones and regions: voters, failure impact, and deployment files.
///
/// Reads an ha-deployment.yaml and picks at most five voters. For the loss of each zone and region, reports what
/// stops, what data is lost, and how long recovery takes. With --dir, writes each node's configuration, Helm values,
/// HAProxy configuration and Terraform variables. Starts nothing and needs no network.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  only1mcp plan -f ha-deployment.yaml
  only1mcp plan -f ha-deployment.yaml --domain nodes.example.com --trusted-proxy 10.0.9.0/28 --dir plan

Minimal file:
  high_availability:
    topology:
      regions:
        - name: west
          availability_zones: [a: {nodes: 1}, b: {nodes: 1}, c: {nodes: 1}]")]
pub struct PlanArgs {
    /// The deployment description.
    #[arg(short, long, value_name = "FILE")]
    file: PathBuf,
    /// A new or empty output directory. If omitted, nothing is written.
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// The cluster's name.
    #[arg(long, default_value = "only1mcp", value_parser = cluster_name)]
    pub(crate) name: String,
    /// Nodes and load balancers reach each node as NODE.DOMAIN.
    #[arg(long, default_value = "only1mcp.internal", value_parser = domain)]
    pub(crate) domain: String,
    /// Nodes encrypt their disks under the AWS KMS key alias/NAME of their region, instead of a key file.
    #[arg(long)]
    pub(crate) aws_kms: bool,
    /// Nodes encrypt their disks under the transit key NAME in this Vault. Terraform's nodes always use AWS KMS.
    #[arg(long, value_name = "URL", conflicts_with = "aws_kms", value_parser = vault_address)]
    pub(crate) vault: Option<String>,
    /// Nodes encrypt their disks under the key NAME on the token NAME of this PKCS#11 library.
    #[arg(long, value_name = "LIBRARY", conflicts_with_all = ["aws_kms", "vault"])]
    pub(crate) pkcs11: Option<String>,
    /// The port that serves the web console. On `http`, everyone who reaches the gateway can log in to administer it.
    #[arg(long, default_value = "http", value_parser = ["http", "admin", "none"], value_name = "PORT")]
    pub(crate) console: String,
    /// The network of HAProxy or another HTTP proxy, whose X-Forwarded-For names the client. Every host in it can claim
    /// any address. Repeatable. Terraform adds `public_subnets` or `balancer_subnets`.
    #[arg(long = "trusted-proxy", value_name = "CIDR", value_parser = proxy_network)]
    pub(crate) trusted_proxies: Vec<String>,
    /// Output format.
    #[arg(short, long, value_enum, default_value = "table")]
    output: Output,
}

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum Output {
    Table,
    Json,
}

/// Why there is no plan.
#[derive(Debug, thiserror::Error)]
pub enum PlanError {
    #[error(transparent)]
    Read(#[from] TextError),
    #[error("{}: {problem} (PLAN_INVALID)", file.display())]
    Invalid { file: PathBuf, problem: String },
    #[error("{}: {problem} (PLAN_NOT_WRITTEN)", place.display())]
    NotWritten { place: PathBuf, problem: io::Error },
}

/// Runs `only1mcp plan`.
pub fn run(args: &PlanArgs) -> Result<(), PlanError> {
    let text = only1mcp_text::read(&args.file)?;
    let invalid = |problem| PlanError::Invalid { file: args.file.clone(), problem };
    let file: File = only1mcp_yaml::from_str(&text).map_err(invalid)?;
    let fields = answers::of(&only1mcp_yaml::to_value(&text).map_err(invalid)?);
    let plan = Plan::new(args, &file.high_availability).map_err(invalid)?;
    let mut files = files::of(&plan).map_err(|error| invalid(error.to_string()))?;
    let report = Report::new(&plan, fields, files.keys().cloned().collect());
    files.insert("plan.txt".to_owned(), report.to_string());
    let last = match &args.dir {
        Some(dir) => {
            write(dir, &files).map_err(|problem| PlanError::NotWritten { place: dir.clone(), problem })?;
            format!("{} files are in {}; plan.txt holds this plan", files.len(), dir.display())
        }
        None => format!("nothing was written: --dir DIR writes {} files", files.len()),
    };
    let printed = match args.output {
        Output::Table => writeln!(io::stdout(), "{report}"),
        Output::Json => writeln!(io::stdout(), "{:#}", serde_json::json!(report)),
    };
    eprintln!("{last}");
    printed.or_else(|problem| match problem.kind() {
        io::ErrorKind::BrokenPipe => Ok(()),
        _ => Err(PlanError::NotWritten { place: "standard output".into(), problem }),
    })
}

/// The directory must be empty: files of an older plan would look like part of this one, and may have been edited.
fn write(dir: &Path, files: &files::Files) -> io::Result<()> {
    std::fs::create_dir_all(dir)?;
    if dir.read_dir()?.next().is_some() {
        return Err(io::Error::other("is not empty: give --dir a new directory, and compare the two"));
    }
    files.iter().try_for_each(|(name, text)| {
        let path = dir.join(name);
        std::fs::create_dir_all(path.parent().unwrap_or(dir))?;
        std::fs::write(path, text)
    })
}

fn vault_address(text: &str) -> Result<String, &'static str> {
    let host =
        text.strip_prefix("https://").filter(|host| !host.is_empty() && !host.contains(['@', '?', '#', ' ']));
    host.map(|_| text.to_owned()).ok_or("expected https://HOST:PORT")
}

fn cluster_name(text: &str) -> Result<String, &'static str> {
    let fits = is_label(text) && text.len() <= 24;
    fits.then(|| text.to_owned()).ok_or("use up to 24 lowercase letters, digits and hyphens")
}

fn domain(text: &str) -> Result<String, &'static str> {
    let fits = text.len() <= 72 && text.split('.').all(is_label);
    fits.then(|| text.to_owned())
        .ok_or("use up to 72 characters in lowercase letters, such as nodes.example.com")
}

fn proxy_network(text: &str) -> Result<String, &'static str> {
    let network = text.parse::<ipnet::IpNet>().ok().filter(|network| network.prefix_len() > 0);
    network
        .map(|network| network.to_string())
        .ok_or("give the proxies' own network, such as 10.0.9.0/28 or 10.0.9.4/32")
}
