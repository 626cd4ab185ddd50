//! The command `only1mcp pki`, which manages the certificate authority.

use std::net::IpAddr;
use std::path::PathBuf;

use clap::{Args, Subcommand};
use only1mcp_domain::ids::{IdError, PrincipalId, TenantId};
use only1mcp_domain::time::TimestampMs;

use crate::host::HostClock;

use super::authority::{Authority, ClientSubject, NodeSubject, Validity};
use super::describe::{describe, hosts};
use super::error::PkiError;
use super::files::{CA_BUNDLE_FILE, CertificateFiles, Overwrite, PkiDirectory, certificates_in};

/// The cluster's private certificate authority.
#[derive(Args, Debug)]
pub struct PkiArgs {
    #[command(subcommand)]
    command: PkiCommand,
}

#[derive(Subcommand, Debug)]
enum PkiCommand {
    /// Prints a new join secret. Nodes with it in `cluster.secret_file` issue their own certificates.
    Secret,
    /// Creates a new authority: ca.pem, which every node and client needs, and ca-key.pem, which must stay here.
    Ca(CaArgs),
    /// Issues a node's certificate.
    Node(NodeArgs),
    /// Issues an administrator's certificate.
    Client(ClientArgs),
    /// Replaces the authority while the cluster runs, in three steps.
    Rotate(RotateArgs),
    /// Shows the contents of certificates.
    Show {
        /// The certificate files.
        #[arg(required = true)]
        files: Vec<PathBuf>,
    },
}

#[derive(Args, Debug)]
struct DirectoryArgs {
    /// The authority's directory.
    #[arg(long, default_value = "pki")]
    dir: PathBuf,
}

#[derive(Args, Debug)]
struct CaArgs {
    #[command(flatten)]
    directory: DirectoryArgs,
    /// How many days the root is valid.
    #[arg(long, default_value_t = 3_650)]
    days: u32,
    /// Replaces an existing authority. Certificates that it issued are then no longer accepted.
    #[arg(long)]
    force: bool,
}

#[derive(Args, Debug)]
struct IssueArgs {
    #[command(flatten)]
    directory: DirectoryArgs,
    /// The directory for the certificate; by default the authority's directory.
    #[arg(long)]
    out: Option<PathBuf>,
    /// How many days it is valid.
    #[arg(long, default_value_t = 365)]
    days: u32,
    /// Replaces existing files.
    #[arg(long)]
    force: bool,
}

#[derive(Args, Debug)]
struct NodeArgs {
    /// The node's name, as in its configuration.
    name: String,
    /// A host name by which clients reach the node; may be repeated. With --force and neither --dns nor --ip, the new
    /// certificate keeps those of the old one.
    #[arg(long)]
    dns: Vec<String>,
    /// An IP address by which clients reach the node; may be repeated.
    #[arg(long)]
    ip: Vec<IpAddr>,
    #[command(flatten)]
    issue: IssueArgs,
}

#[derive(Args, Debug)]
struct ClientArgs {
    /// The principal that the certificate identifies.
    #[arg(value_parser = |text: &str| PrincipalId::new(text))]
    principal: PrincipalId,
    /// The principal's tenant.
    #[arg(long, default_value = only1mcp_domain::ids::SYSTEM_TENANT, value_parser = tenant)]
    tenant: TenantId,
    #[command(flatten)]
    issue: IssueArgs,
}

fn tenant(text: &str) -> Result<TenantId, IdError> {
    TenantId::new(text)
}

#[derive(Args, Debug)]
struct RotateArgs {
    #[command(subcommand)]
    step: RotateStep,
}

#[derive(Subcommand, Debug)]
enum RotateStep {
    /// Creates the new root and adds it to ca.pem.
    Start {
        #[command(flatten)]
        directory: DirectoryArgs,
        /// How many days the new root is valid.
        #[arg(long, default_value_t = 3_650)]
        days: u32,
    },
    /// Makes the new root issue all further certificates.
    Switch {
        #[command(flatten)]
        directory: DirectoryArgs,
    },
    /// Removes every root but the issuing one from ca.pem.
    Finish {
        #[command(flatten)]
        directory: DirectoryArgs,
        /// Removes them even if a certificate in the directory was issued by one of them.
        #[arg(long)]
        force: bool,
    },
}

/// Runs `only1mcp pki` and prints its result.
pub fn run(args: PkiArgs) -> anyhow::Result<()> {
    println!("{}", run_at(&args, TimestampMs(HostClock.now_ms()))?);
    Ok(())
}

/// Runs the command as of `now`, and returns the text to print.
/// Errors: see [`PkiError`]. No file is left half written.
pub fn run_at(args: &PkiArgs, now: TimestampMs) -> Result<String, PkiError> {
    match &args.command {
        PkiCommand::Secret => Ok(super::JoinSecret::generate()),
        PkiCommand::Ca(ca) => {
            let directory = PkiDirectory::new(&ca.directory.dir);
            let root = Authority::create(Validity::new(now, ca.days)?)?;
            directory.save_authority(&root, Overwrite::forced(ca.force))?;
            Ok(format!(
                "{} is the authority; keep its key where no node runs",
                directory.path(CA_BUNDLE_FILE).display()
            ))
        }
        PkiCommand::Node(node) => {
            let directory = PkiDirectory::new(&node.issue.directory.dir);
            let (dns, ips) = hosts_of(node, &directory)?;
            let subject = NodeSubject { name: node.name.clone(), dns, ips };
            let issued = directory.authority()?.issue_node(&subject, Validity::new(now, node.issue.days)?)?;
            save(&directory, &node.issue, &node.name, &issued)
        }
        PkiCommand::Client(client) => {
            let subject =
                ClientSubject { tenant: client.tenant.clone(), principal: client.principal.clone() };
            let directory = PkiDirectory::new(&client.issue.directory.dir);
            let issued =
                directory.authority()?.issue_client(&subject, Validity::new(now, client.issue.days)?)?;
            save(&directory, &client.issue, &client_file_name(&subject), &issued)
        }
        PkiCommand::Rotate(rotate) => run_rotate(&rotate.step, now),
        PkiCommand::Show { files } => show(files, now),
    }
}

/// Returns the host names and addresses that were given. A replaced certificate passes its own on if none were.
fn hosts_of(node: &NodeArgs, directory: &PkiDirectory) -> Result<(Vec<String>, Vec<IpAddr>), PkiError> {
    let dir = node.issue.out.as_deref().unwrap_or(directory.dir());
    let replaced = dir.join(format!("{}.pem", node.name));
    if !node.dns.is_empty() || !node.ip.is_empty() || !node.issue.force || !replaced.exists() {
        return Ok((node.dns.clone(), node.ip.clone()));
    }
    match certificates_in(&replaced)?.first() {
        Some(certificate) => hosts(certificate),
        None => Ok((Vec::new(), Vec::new())),
    }
}

fn save(
    directory: &PkiDirectory,
    args: &IssueArgs,
    name: &str,
    issued: &super::Issued,
) -> Result<String, PkiError> {
    let dir = args.out.as_deref().unwrap_or(directory.dir());
    let CertificateFiles { certificate, key } =
        PkiDirectory::save_issued(dir, name, issued, Overwrite::forced(args.force))?;
    Ok(format!("{}\n{}", certificate.display(), key.display()))
}

/// Returns the file name for a client's certificate. Characters of the principal that file names cannot contain are
/// replaced.
fn client_file_name(subject: &ClientSubject) -> String {
    let safe = |c: char| if c.is_ascii_alphanumeric() || "-_.@".contains(c) { c } else { '_' };
    let principal: String = subject.principal.as_str().chars().map(safe).collect();
    format!("client-{}-{principal}", subject.tenant)
}

fn run_rotate(step: &RotateStep, now: TimestampMs) -> Result<String, PkiError> {
    match step {
        RotateStep::Start { directory, days } => {
            let directory = PkiDirectory::new(&directory.dir);
            directory.rotate_start(Validity::new(now, *days)?)?;
            Ok(format!(
                "{} also contains the new root: give it to every node and client, then run `pki rotate switch`",
                directory.path(CA_BUNDLE_FILE).display()
            ))
        }
        RotateStep::Switch { directory } => {
            PkiDirectory::new(&directory.dir).rotate_switch()?;
            Ok("the new root now issues certificates: reissue every certificate with --force, give it to its node, \
                then run `pki rotate finish`"
                .to_owned())
        }
        RotateStep::Finish { directory, force } => {
            let directory = PkiDirectory::new(&directory.dir);
            directory.rotate_finish(*force)?;
            Ok(format!(
                "{} contains only the new root: give it to every node and client",
                directory.path(CA_BUNDLE_FILE).display()
            ))
        }
    }
}

fn show(files: &[PathBuf], now: TimestampMs) -> Result<String, PkiError> {
    let mut shown = Vec::new();
    for file in files {
        for certificate in certificates_in(file)? {
            let about = describe(&certificate)?;
            let left = match about.days_left(now) {
                Some(days) => format!("{days} days left"),
                None => "EXPIRED".to_owned(),
            };
            shown.push(format!("{}\n{about}\nexpiry       {left}", file.display()));
        }
    }
    Ok(shown.join("\n\n"))
}
