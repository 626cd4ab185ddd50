//! How a client asks a node to finish a read while it catches up, and to report the progress.

/// Names the request for `SelfService/GetProgress`.
pub const ID_HEADER: &str = "x-progress-id";
/// How long the request may wait for the node to catch up.
pub const WAIT_HEADER: &str = "x-progress-wait-ms";

/// The methods that read history. A node may run their handlers again, so none may change anything before it responds.
const METHODS: [&str; 30] = [
    "AccessReviews/ReportCampaign",
    "Audit/CheckDigest",
    "Audit/ExportAudit",
    "Audit/GetCheckpoint",
    "Audit/PlanRetention",
    "Audit/ProveAudit",
    "Audit/QueryAudit",
    "Audit/VerifyAudit",
    "Costs/ExportCosts",
    "Costs/ListCostRecords",
    "Costs/RepairCosts",
    "Costs/ReportCosts",
    "DataAccessReports/ListDataAccess",
    "EvidencePacks/ExportEvidencePack",
    "Forecasts/ForecastBudgets",
    "Forecasts/ForecastCosts",
    "Incidents/Investigate",
    "Policy/RehearsePolicy",
    "Policy/SumObserved",
    "Privacy/ExportSubject",
    "Privacy/GetImpactInput",
    "Recordings/ReadRecording",
    "SelfService/ExportOwnData",
    "SelfService/ListOwnCalls",
    "Sql/RunQuery",
    "Statements/CloseMonth",
    "Statements/GetStatements",
    "Statements/PreviewMonth",
    "Statements/SumProviderUsage",
    "Traffic/SummarizeCalls",
];

/// Returns whether the method at `path` takes [`ID_HEADER`]. The others ignore it.
pub fn is_reported_at(path: &str) -> bool {
    path.strip_prefix("/only1mcp.admin.v1.").is_some_and(|method| METHODS.contains(&method))
}

#[cfg(test)]
mod tests {
    #[test]
    fn every_method_exists() {
        for method in super::METHODS {
            assert!(crate::admin::RPC_NAMES.contains(&method), "{method}");
        }
    }
}
