//! Reads the files that a command names, with the values that they take from the environment and from other files.

use std::collections::BTreeSet;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail};
use clap::Args;
use only1mcp_files::{DesiredRecord, Document, FileError, Sources, read, read_cases, tenant_of};
use only1mcp_proto::admin as pb;

/// The largest text from standard input.
const INPUT_BYTES_MAX: u64 = 64 << 20;

#[derive(Args, Debug, Clone)]
pub(crate) struct FilesArgs {
    /// A file, a directory, or - for standard input. May be repeated.
    #[arg(short, long, value_name = "PATH", required = true)]
    file: Vec<PathBuf>,
    /// The source that applies the files, such as the name of a repository. It owns the records that it creates.
    #[arg(long)]
    source: Option<String>,
    /// Also delete the source's records that the files no longer contain. An empty file is then an error.
    #[arg(long)]
    prune: bool,
    /// Also change records of other sources, and take ownership of them.
    #[arg(long)]
    take_over: bool,
    /// The tenant of the records and cases that do not specify one; your own by default.
    #[arg(long, default_value = "")]
    tenant: String,
}

/// Reads `${NAME}` from the environment of this command.
pub(super) struct Environment;

impl Sources for Environment {
    fn variable(&self, name: &str) -> Result<String, String> {
        std::env::var(name).map_err(|_| {
            format!("there is no environment variable {name}; `${{{name}:-VALUE}}` gives it a default, `$${{` is text")
        })
    }

    fn file(&self, path: &Path) -> Result<String, String> {
        only1mcp_text::read(path).map(|text| text.to_string()).map_err(|error| error.to_string())
    }

    fn image(&self, path: &Path) -> Result<Vec<u8>, String> {
        only1mcp_files::read_image(path)
    }
}

impl FilesArgs {
    /// Returns the records with the request that applies them.
    pub(crate) fn load(&self) -> anyhow::Result<(Document, pb::ApplyRequest)> {
        let mut all = Document::default();
        for path in &self.file {
            all.add(&path.display().to_string(), load(path, &self.tenant)?)?;
        }
        let mut request = all.request();
        request.source = self.source.clone().unwrap_or(request.source);
        (request.prune, request.take_over) = (self.prune, self.take_over);
        if self.prune && request.source.is_empty() {
            bail!(
                "--prune deletes only the records that one source owns, so it needs --source NAME, or `source: NAME` in a file"
            );
        }
        if self.prune {
            all.check_for_prune()?;
        }
        Ok((all, request))
    }

    /// Does the same for commands that also work without files.
    pub(crate) fn load_if_any(&self) -> anyhow::Result<(Document, Option<pb::ApplyRequest>)> {
        if self.file.is_empty() {
            if self.prune || self.take_over || self.source.is_some() {
                bail!("--prune, --source and --take-over require -f PATH");
            }
            return Ok((Document::default(), None));
        }
        self.load().map(|(document, request)| (document, Some(request)))
    }

    /// Adds the cases of further files. Those that the document holds already are not added again.
    pub(crate) fn add_cases(&self, document: &mut Document, paths: &[PathBuf]) -> anyhow::Result<()> {
        for path in paths {
            let one = if path.as_os_str() == "-" {
                read_cases("standard input", &input()?, &self.tenant, &Environment)
            } else {
                Document::load_cases(path, &self.tenant, &Environment)
            };
            let cases = one.map_err(|faults| anyhow::anyhow!("{}", list(&faults)))?.cases;
            let known: BTreeSet<_> = document.cases.iter().map(|case| case.file.clone()).collect();
            document.cases.extend(cases.into_iter().filter(|case| !known.contains(&case.file)));
        }
        Ok(())
    }

    pub(crate) fn tenant(&self) -> &str {
        &self.tenant
    }

    /// Returns the one tenant that a command looks at: that of `--tenant`, or else that of the records.
    pub(crate) fn tenant_of(&self, document: &Document) -> anyhow::Result<String> {
        if !self.tenant.is_empty() {
            return Ok(self.tenant.clone());
        }
        let mut named: BTreeSet<String> = document.records.iter().filter_map(tenant_named).collect();
        let first = named.pop_first().unwrap_or_default();
        if !named.is_empty() {
            bail!("the records belong to several tenants: choose one with --tenant");
        }
        Ok(first)
    }
}

/// Reads a file, a directory, or `-` for standard input. Records that name no tenant are put into `tenant`.
pub(crate) fn load(path: &Path, tenant: &str) -> anyhow::Result<Document> {
    let document = if path.as_os_str() == "-" {
        read("standard input", &input()?, tenant, &Environment)
    } else {
        Document::load(path, tenant, &Environment)
    };
    document.map_err(|faults| anyhow::anyhow!("{}", list(&faults)))
}

/// Returns the tenants other than `tenant` that the records name, as a list. `None` if `tenant` is empty.
pub(super) fn other_tenants(document: &Document, tenant: &str) -> Option<String> {
    if tenant.is_empty() {
        return None;
    }
    let others: BTreeSet<String> =
        document.records.iter().filter_map(tenant_named).filter(|named| named != tenant).collect();
    (!others.is_empty()).then(|| others.into_iter().collect::<Vec<_>>().join(", "))
}

/// Returns the tenant of a record, unless it names none.
pub(super) fn tenant_named(wanted: &DesiredRecord) -> Option<String> {
    tenant_of(&wanted.record).map(|(_, tenant)| tenant).filter(|tenant| !tenant.is_empty())
}

fn input() -> anyhow::Result<String> {
    let mut bytes = Vec::new();
    let read = std::io::stdin().lock().take(INPUT_BYTES_MAX + 1).read_to_end(&mut bytes);
    read.context("cannot read standard input")?;
    if u64::try_from(bytes.len()).is_ok_and(|len| len > INPUT_BYTES_MAX) {
        bail!("standard input holds more than {} MiB", INPUT_BYTES_MAX >> 20);
    }
    Ok(only1mcp_text::decode(&bytes).map_err(|fault| anyhow::anyhow!("standard input {fault}"))?.to_string())
}

/// Returns the errors of files, one per line.
pub(super) fn list(faults: &[FileError]) -> String {
    let lines: Vec<String> = faults.iter().map(ToString::to_string).collect();
    let many = if lines.len() == 1 { String::new() } else { format!("{} errors:\n", lines.len()) };
    format!("{many}{}", lines.join("\n"))
}
