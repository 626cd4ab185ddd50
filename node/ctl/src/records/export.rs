//! `ctl export`: the records of a tenant as a file that `ctl apply` takes.

use clap::Args;
use only1mcp_domain::model::{Approval, Grant};
use only1mcp_files::{SecretPlaceholder, groups, kind_named, to_yaml};
use only1mcp_proto::admin::{self as pb, record::Kind};
use tonic::Code;

use super::single::{kind, list};
use crate::client::session::Session;
use crate::output::{Output, line};

#[derive(Args, Debug)]
pub(crate) struct ExportArgs {
    /// Only records of this kind, such as role. May be repeated.
    #[arg(long, value_parser = kind)]
    kind: Vec<String>,
    /// Only records that this source owns.
    #[arg(long)]
    source: Option<String>,
    #[arg(long, default_value = "")]
    tenant: String,
}

pub(super) async fn export(session: &Session, args: ExportArgs) -> anyhow::Result<()> {
    if matches!(session.printer.format(), Output::Json | Output::Csv) {
        eprintln!("note: export always prints YAML; use `ctl get KIND` for JSON or CSV");
    }
    let mut all: Vec<String> =
        groups().into_iter().filter_map(|group| Some(kind_named(group).ok()?.name.clone())).collect();
    // Logins create links, and a file must not restore one that has ended.
    all.retain(|kind| kind != "link");
    let kinds = if args.kind.is_empty() { &all } else { &args.kind };
    let mut records = Vec::new();
    for kind in kinds {
        match list(session, kind, &args.tenant).await {
            Ok(found) => {
                let own = |source: &String| args.source.as_ref().is_none_or(|wanted| wanted == source);
                records.extend(found.into_iter().filter(|one| own(&one.source)).filter_map(|one| one.record));
            }
            Err(status) if status.code() == Code::PermissionDenied && args.kind.is_empty() => {
                eprintln!("records of the kind {kind} are left out: you may not read them");
            }
            // The previous release does not know this kind, so it has no such records.
            Err(status)
                if args.kind.is_empty() && status.message().contains(&format!("{kind:?} is not one of")) => {}
            Err(status) => return Err(status.into()),
        }
    }
    records.retain(|record| !is_derived(record));
    super::export_groups::fold(&mut records);
    let text = to_yaml(&records, SecretPlaceholder::Variables)?;
    let source = args.source.map(|source| format!("source: {source}\n")).unwrap_or_default();
    line(&format!("{source}{}", text.trim_end()))
}

/// Whether an approval or a group made the record. Applied again, it would bring back what has ended.
fn is_derived(record: &pb::Record) -> bool {
    match &record.kind {
        Some(Kind::Grant(grant)) => {
            grant.id.starts_with(Approval::MADE_ID_PREFIX) || Grant::is_group_id(&grant.id)
        }
        Some(Kind::Role(role)) => role.id.starts_with(Approval::MADE_ID_PREFIX),
        _ => false,
    }
}
