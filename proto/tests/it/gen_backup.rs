//! Generates the command and the singleton job of scheduled backups.

use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::model::{BackupReport, BackupStatus, JobId, SingletonJob};
use only1mcp_domain::row::RowValue;

use crate::random::Gen;

const GROUP: u64 = 1_590;

impl Gen {
    fn backup_status(&mut self) -> BackupStatus {
        BackupStatus {
            node: self.node_id(),
            interval_ms: self.number(),
            is_running: self.flag(),
            recovery_backup: self.text(),
            recovery_point_ms: self.number(),
            backup_at_ms: self.number(),
            key_table_at_ms: self.number(),
        }
    }

    pub fn backup_report_entry(&self) -> Entry {
        let mut g = self.separate(GROUP);
        let report =
            BackupReport { fence: g.number(), status: g.option(Gen::backup_status), error: g.text() };
        g.entry(Command::RecordBackup(Box::new(report)))
    }

    pub fn backup_job_row(&self) -> RowValue {
        let backups = Some(Box::new(self.separate(GROUP + 1).backup_status()));
        RowValue::SingletonJob {
            id: JobId::Backup,
            job: SingletonJob { backups, ..SingletonJob::unassigned() },
        }
    }
}
