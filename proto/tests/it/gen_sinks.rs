//! Generates what feature level 15 adds: sinks, alerts, their instances and their singleton jobs.

use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::model::*;
use only1mcp_domain::model::{Alert, AlertEvaluation, AlertInstance, AlertStep, Sink};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;

use crate::gen_model::HIDDEN;
use crate::random::Gen;

const GROUP: u64 = 340;

fn instance(g: &mut Gen) -> AlertInstance {
    AlertInstance {
        tenant: g.tenant_id(),
        id: g.record_id(),
        alert: g.record_id(),
        subject: g.text(),
        title: g.text(),
        text: g.text(),
        count: g.number(),
        opened_at_ms: g.number(),
        last_at_ms: g.number(),
        notices: g.number32(),
        told_at_ms: g.number(),
        told_count: g.number(),
        is_silent: g.flag(),
    }
}

impl Gen {
    pub fn findings_entry(&self) -> Entry {
        let mut g = self.separate(GROUP);
        let found = AlertEvaluation {
            tenant: g.tenant_id(),
            alert: g.record_id(),
            fence: g.number(),
            cursor: AuditIndex(g.number()),
            open: g.list(instance),
            forgotten: g.list(Gen::record_id),
            notice: g.option(|g| (AlertStep::Repeat, instance(g))),
            baselines: Vec::new(),
            forgotten_baselines: Vec::new(),
            revocation: None,
        };
        g.entry(Command::ReportAlertEvaluation(Box::new(found)))
    }

    pub fn sink_rows(&self) -> Vec<RowValue> {
        let mut g = self.separate(GROUP + 1);
        let sink = Sink {
            tenant: g.tenant_id(),
            id: g.record_id(),
            r#type: g.text(),
            enabled: g.flag(),
            url: g.text(),
            user: g.text(),
            secret: HIDDEN.to_owned(),
            certificate_authority: g.text(),
            tenants: g.list(Gen::text),
            filter: [(g.text(), g.text())].into(),
            severity_min: g.text(),
            form: g.text(),
            ocsf_version: g.text(),
            personal: g.text(),
            from_start: g.flag(),
            index: g.text(),
            header: g.text(),
            acknowledge: g.option(Gen::flag),
            query_url: g.text(),
            query_secret: HIDDEN.to_owned(),
            bytes_max: g.number(),
            files_max: g.number32(),
            table: g.text(),
            retention_days: g.number32(),
            endpoint: g.text(),
            region: g.text(),
            node_identity: g.flag(),
            gather_ms: g.number(),
            lock: g.text(),
            encryption: g.text(),
            kms_key: g.text(),
            infrequent_after_days: g.number32(),
            glacier_after_days: g.number32(),
            replicated: g.flag(),
            account: g.text(),
            to: g.list(Gen::text),
            project: g.text(),
            fields: [(g.text(), g.text())].into(),
            closing_fields: [(g.text(), g.text())].into(),
            framing: String::new(),
            roles: Default::default(),
            external_id: String::new(),
        };
        let alert = Alert {
            tenant: g.tenant_id(),
            id: g.record_id(),
            watch: g.text(),
            enabled: g.flag(),
            sinks: g.list(Gen::text),
            tenants: g.list(Gen::text),
            filter: [(g.text(), g.text())].into(),
            group_by: g.list(Gen::text),
            threshold: g.number32(),
            window_ms: g.number(),
            severity: g.text(),
            title: g.text(),
            text: g.text(),
            repeat_ms: g.number(),
            notices_max: g.number32(),
            created_at_ms: g.number(),
            quiet_hours: vec![TimeWindow {
                zone: g.text(),
                days: Weekdays::ALL,
                start_minute: 1,
                end_minute: 2,
            }],
            increase_min: String::new(),
            revoke_key: false,
            learning_ms: 0,
            bytes_min: 0,
        };
        let jobs = [sink.job(), alert.job()]
            .map(|id| RowValue::SingletonJob { id, job: SingletonJob::unassigned() });
        let records = [only1mcp_domain::model::AnyRecord::from(sink), alert.into(), instance(&mut g).into()];
        records
            .map(|value| RowValue::from(Versioned { revision: g.number(), value }))
            .into_iter()
            .chain(jobs)
            .collect()
    }
}
