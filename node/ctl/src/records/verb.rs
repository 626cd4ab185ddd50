//! The verbs that work for any kind of record: `ctl schedule delete ID` is `ctl delete schedule ID`.

use clap::Subcommand;

use super::create::CreateArgs;
use super::edit::EditArgs;
use super::{Command, single};
use crate::client::write::{ConditionalArgs, WriteArgs};
use crate::record::{RecordArgs, TenantArgs};

// In the help, the name of the kind replaces the word "record".
#[derive(Subcommand, Debug)]
pub(crate) enum Verb {
    /// Creates the records in a file. Fails if one of them exists.
    Create(CreateArgs),
    /// Lists the tenant's records.
    List(TenantArgs),
    /// Shows one record.
    Show(RecordArgs),
    /// Opens one record in an editor, and applies the changes.
    Edit {
        #[command(flatten)]
        record: RecordArgs,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Deletes one record.
    Delete {
        #[command(flatten)]
        record: RecordArgs,
        #[command(flatten)]
        write: ConditionalArgs,
    },
}

impl Verb {
    pub(crate) fn for_kind(self, kind: &str) -> Command {
        let kind = kind.to_owned();
        match self {
            Self::Create(args) => Command::Create(CreateArgs { kind, ..args }),
            Self::List(TenantArgs { tenant }) => Command::Get(single::GetArgs { kind, id: None, tenant }),
            Self::Show(RecordArgs { id, tenant }) => {
                Command::Get(single::GetArgs { kind, id: Some(id), tenant })
            }
            Self::Edit { record: RecordArgs { id, tenant }, write } => {
                Command::Edit(EditArgs { record: single::RecordArgs { kind, id, tenant }, write })
            }
            Self::Delete { record: RecordArgs { id, tenant }, write } => {
                Command::Delete(single::DeleteArgs { record: single::RecordArgs { kind, id, tenant }, write })
            }
        }
    }
}

impl Command {
    /// Returns the `--tenant` of a command whose kind of record belongs to the whole cluster.
    pub(crate) fn tenant_of_cluster_wide_kind(&mut self) -> Option<&mut String> {
        let (kind, tenant) = match self {
            Self::Get(args) => (&args.kind, &mut args.tenant),
            Self::Edit(EditArgs { record, .. }) | Self::Delete(single::DeleteArgs { record, .. }) => {
                (&record.kind, &mut record.tenant)
            }
            Self::Apply(_) | Self::Create(_) | Self::Diff(_) | Self::Export(_) | Self::Schema => return None,
        };
        matches!(kind.as_str(), "tenant" | "exchange_rate" | "network_rule" | "retention_policy")
            .then_some(tenant)
    }
}
