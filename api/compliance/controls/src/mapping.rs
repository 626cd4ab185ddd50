//! Maps the checks to the controls of standards. Titles are our summaries, not the standards' text.

use crate::check::Check::{
    self, AccessReviews, Backups, BreachNotification, DormantAccounts, Drift, Encryption, HipaaRetention,
    IdleTimeout, Incidents, KeyRotation, Lockout, ProcessingRecord, Retention, SecondFactors, SecurityAlerts,
    Sinks, Transport, VerifiedChain,
};

/// What every status and report says about the mapping.
pub const NOTICE: &str = "The mapping of checks to controls is ours, and your auditor must confirm it. A status covers \
                          only the gateway's part of a control. Controls that are not listed are outside the gateway.";

#[derive(Debug)]
pub struct Standard {
    /// As framework records name it.
    pub id: &'static str,
    pub name: &'static str,
    pub controls: &'static [Control],
}

#[derive(Debug)]
pub struct Control {
    /// As the standard numbers it.
    pub id: &'static str,
    pub title: &'static str,
    /// The checks of the control's own subject, which must all be met. Empty if the control is outside the gateway.
    pub deciding: &'static [Check],
    /// The checks that can fail the control, but cannot make it met.
    pub supporting: &'static [Check],
    /// Where to look for evidence.
    pub evidence: &'static str,
}

impl Control {
    pub fn checks(&self) -> impl Iterator<Item = Check> {
        self.deciding.iter().chain(self.supporting).copied()
    }
}

pub const STANDARDS: &[Standard] = &[
    Standard { id: "soc2", name: "SOC 2", controls: SOC2 },
    Standard { id: "iso27001", name: "ISO 27001:2022", controls: ISO_27001 },
    Standard { id: "hipaa", name: "HIPAA", controls: HIPAA },
    Standard { id: "gdpr", name: "GDPR", controls: GDPR },
    Standard { id: "iso42001", name: "ISO 42001", controls: ISO_42001 },
    Standard { id: "eu-ai-act", name: "EU AI Act", controls: AI_ACT },
];

pub fn standard(id: &str) -> Option<&'static Standard> {
    STANDARDS.iter().find(|standard| standard.id == id)
}

/// Names a control across standards, as results and evidence documents do.
pub(crate) fn qualified(standard: &str, control: &str) -> String {
    format!("{standard}:{control}")
}

/// Returns the controls of all standards that depend on the check.
pub(crate) fn controls_with(check: Check) -> Vec<String> {
    let all = STANDARDS.iter().flat_map(|one| one.controls.iter().map(move |control| (one.id, control)));
    all.filter(|(_, control)| control.checks().any(|one| one == check))
        .map(|(id, control)| qualified(id, control.id))
        .collect()
}

const fn row(
    id: &'static str,
    title: &'static str,
    deciding: &'static [Check],
    supporting: &'static [Check],
    evidence: &'static str,
) -> Control {
    Control { id, title, deciding, supporting, evidence }
}

const LOGINS: &str = "Logins, failed logins, second factors and refusals";
const ACCOUNTS: &str = "Principals and keys that were added, disabled or removed";
const ROLES: &str = "Changes of roles and grants, and access reviews";
const CHANGES: &str = "Configuration changes with the state before and after, and tool approvals";
const TRAIL: &str = "The audit trail, its signed checkpoints, and who read it";
const ALERTS: &str = "Alerts and their notifications";
const INCIDENTS: &str = "Incident reports of the gateway, and your response procedure";
const BACKUPS: &str = "Backups and restores";
const KEYS: &str = "Rotations of API keys and data keys";
const MASKS: &str = "Masks, inspection findings, flow rules and exports, and your network's controls";
const SUPPLIERS: &str = "Agreements for upstreams and sinks";
const PHYSICAL: &str = "Your hosting provider's certificate";
const RISKS: &str = "Your risk assessment";
const TESTS: &str = "Your penetration tests and vulnerability scans";

#[rustfmt::skip]
const SOC2: &[Control] = &[
    row("CC3.2", "Risk assessment", &[], &[], RISKS),
    row("CC4.1", "Evaluation of controls", &[], &[], TESTS),
    row("CC6.1", "Logical access", &[SecondFactors, IdleTimeout, Encryption, KeyRotation], &[Lockout], LOGINS),
    row("CC6.2", "Issuing and removing credentials", &[DormantAccounts], &[], ACCOUNTS),
    row("CC6.3", "Role-based access", &[AccessReviews], &[SecondFactors, DormantAccounts], ROLES),
    row("CC6.4", "Physical access", &[], &[], PHYSICAL),
    row("CC6.6", "Access from outside the system", &[SecondFactors], &[Lockout], LOGINS),
    row("CC6.7", "Transmission and removal of data", &[], &[Transport], MASKS),
    row("CC6.8", "Unauthorized software", &[Drift], &[], CHANGES),
    row("CC7.1", "Detection of configuration changes", &[Drift], &[], CHANGES),
    row("CC7.2", "Monitoring for anomalies", &[SecurityAlerts], &[VerifiedChain, Sinks, Retention], ALERTS),
    row("CC7.3", "Evaluation of security events", &[SecurityAlerts, Incidents], &[VerifiedChain, Retention], INCIDENTS),
    row("CC7.4", "Incident response", &[], &[Incidents], INCIDENTS),
    row("CC7.5", "Recovery from incidents", &[Backups], &[], BACKUPS),
    row("CC8.1", "Change management", &[Drift, VerifiedChain], &[], CHANGES),
    row("CC9.2", "Vendor risk", &[], &[], SUPPLIERS),
    row("A1.2", "Backups and recovery infrastructure", &[Backups], &[], BACKUPS),
];

/// The controls of Annex A.
#[rustfmt::skip]
const ISO_27001: &[Control] = &[
    row("5.15", "Access control", &[SecondFactors, AccessReviews], &[DormantAccounts], ROLES),
    row("5.16", "Identity management", &[DormantAccounts], &[], ACCOUNTS),
    row("5.17", "Authentication secrets", &[KeyRotation], &[], KEYS),
    row("5.18", "Access rights", &[AccessReviews], &[DormantAccounts], ROLES),
    row("5.19", "Security of suppliers", &[], &[], SUPPLIERS),
    row("5.20", "Supplier agreements", &[], &[], SUPPLIERS),
    row("5.25", "Assessment of security events", &[SecurityAlerts, Incidents], &[Sinks], ALERTS),
    row("5.26", "Incident response", &[], &[Incidents], INCIDENTS),
    row("5.27", "Learning from incidents", &[], &[], INCIDENTS),
    row("5.28", "Collection of evidence", &[VerifiedChain, Retention], &[], TRAIL),
    row("5.33", "Protection of records", &[VerifiedChain, Retention, Backups], &[], TRAIL),
    row("7.1", "Physical perimeters", &[], &[], PHYSICAL),
    row("8.2", "Privileged access", &[SecondFactors, AccessReviews], &[], ROLES),
    row("8.3", "Restriction of access to information", &[AccessReviews], &[SecondFactors, IdleTimeout], LOGINS),
    row("8.5", "Secure authentication", &[SecondFactors, IdleTimeout], &[Lockout], LOGINS),
    row("8.8", "Technical vulnerabilities", &[], &[], TESTS),
    row("8.9", "Configuration management", &[Drift], &[], CHANGES),
    row("8.12", "Data leakage prevention", &[], &[], MASKS),
    row("8.13", "Backups", &[Backups], &[], BACKUPS),
    row("8.15", "Logging", &[VerifiedChain, Sinks, Retention], &[], TRAIL),
    row("8.16", "Monitoring", &[SecurityAlerts], &[Sinks], ALERTS),
    row("8.17", "Clock synchronization", &[], &[], "Your time servers, and the clock alarms of nodes"),
    row("8.19", "Software on operational systems", &[Drift], &[], CHANGES),
    row("8.20", "Network security", &[], &[Transport], MASKS),
    row("8.24", "Cryptography", &[Encryption, KeyRotation], &[Transport], KEYS),
    row("8.32", "Change management", &[Drift, VerifiedChain], &[], CHANGES),
];

/// Sections of the Security Rule, 45 CFR part 164.
#[rustfmt::skip]
const HIPAA: &[Control] = &[
    row("164.308(a)(1)(ii)(A)", "Risk analysis", &[], &[], RISKS),
    row("164.308(a)(1)(ii)(D)", "Review of system activity", &[SecurityAlerts], &[VerifiedChain, Sinks], TRAIL),
    row("164.308(a)(3)", "Workforce security", &[DormantAccounts, AccessReviews], &[], ACCOUNTS),
    row("164.308(a)(4)", "Information access management", &[AccessReviews], &[SecondFactors, DormantAccounts], ROLES),
    row("164.308(a)(5)", "Login monitoring and password management", &[Lockout, SecurityAlerts], &[KeyRotation], LOGINS),
    row("164.308(a)(6)", "Security incident procedures", &[], &[Incidents], INCIDENTS),
    row("164.308(a)(7)", "Contingency plan", &[Backups], &[], BACKUPS),
    row("164.308(b)", "Business associate agreements", &[], &[], SUPPLIERS),
    row("164.310", "Physical safeguards", &[], &[], PHYSICAL),
    row("164.312(a)", "Access control", &[IdleTimeout, Encryption], &[], LOGINS),
    row("164.312(b)", "Audit controls", &[VerifiedChain, Sinks, Retention], &[], TRAIL),
    row("164.312(c)", "Integrity", &[VerifiedChain, Encryption], &[Transport], "Digests of arguments and results in the audit trail, and its signed checkpoints"),
    row("164.312(d)", "Authentication", &[SecondFactors], &[Lockout], LOGINS),
    row("164.312(e)", "Transmission security", &[], &[Transport], "Refusals of health data without TLS, and your network's controls"),
    row("164.316(b)(2)", "Retention of documentation", &[HipaaRetention], &[], TRAIL),
];

#[rustfmt::skip]
const GDPR: &[Control] = &[
    row("Article 15", "Right of access", &[], &[], "Exports and access reports, and your replies to data subjects"),
    row("Article 17", "Right to erasure", &[], &[], "Erasures and legal holds, and your replies to data subjects"),
    row("Article 28", "Processors", &[], &[], SUPPLIERS),
    row("Article 30", "Record of processing", &[ProcessingRecord], &[], "The record of processing"),
    row("Article 32", "Security of processing", &[SecondFactors, Encryption, KeyRotation, Backups], &[Transport], KEYS),
    row("Article 33", "Breach notification", &[BreachNotification], &[VerifiedChain, Sinks], INCIDENTS),
    row("Article 35", "Impact assessment", &[], &[], "Your assessment, and the gateway's input for it"),
];

/// The controls of Annex A that concern logs and tools.
#[rustfmt::skip]
const ISO_42001: &[Control] = &[
    row("A.4.4", "Inventory of tools", &[Drift], &[], CHANGES),
    row("A.6.2.6", "Operation and monitoring", &[SecurityAlerts], &[Sinks], ALERTS),
    row("A.6.2.8", "Event logs", &[VerifiedChain, Retention], &[], TRAIL),
    row("A.9.4", "Intended use", &[], &[], "Roles, approvals and refusals, and your statement of the intended use"),
    row("A.10.3", "Suppliers", &[], &[], SUPPLIERS),
];

/// The logging duties for high-risk systems. The trail has tool calls and approvals, not prompts or reasoning.
#[rustfmt::skip]
const AI_ACT: &[Control] = &[
    row("Article 12", "Automatic logs", &[VerifiedChain], &[], TRAIL),
    row("Article 19", "Providers keep logs for six months", &[Retention], &[], TRAIL),
    row("Article 26(2)", "Human oversight", &[], &[], "Approvals of tool calls, and your assignment of overseers"),
    row("Article 26(5)", "Deployers monitor operation", &[SecurityAlerts], &[Sinks], ALERTS),
    row("Article 26(6)", "Deployers keep logs for six months", &[Retention], &[], TRAIL),
];

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use only1mcp_domain::limits;

    use super::*;

    #[test]
    fn every_check_has_controls_that_a_result_can_hold() {
        for check in Check::ALL {
            let controls = controls_with(check);
            assert!((1..=limits::CONTROLS_PER_CHECK_MAX).contains(&controls.len()), "{check:?}");
            assert_eq!(controls.iter().collect::<BTreeSet<_>>().len(), controls.len(), "{check:?}");
            let only_for = check.only_for().unwrap_or_default();
            assert!(
                controls.iter().all(|name| name.starts_with(only_for) && !name.contains(',')),
                "{check:?}"
            );
        }
    }
}
