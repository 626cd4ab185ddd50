//! A well-formed request for every RPC, about a given tenant. If it is refused, the reason is missing authority.

use only1mcp_proto::{admin as pb, model as m};
use prost::Message as _;

macro_rules! samples {
    ($method:expr, $($name:literal => $message:expr,)*) => {
        match $method {
            $($name => $message.encode_to_vec(),)*
            other => panic!("{other} is new: give it a line here, in api/admin/src/rpc/table.rs, and in the allow lists"),
        }
    };
}

pub fn sample(method: &str, tenant: &str) -> Vec<u8> {
    let tenant = tenant.to_owned();
    let t = || tenant.clone();
    let question = || {
        let action = Some(pb::question::Action::Execute("files__read".into()));
        Some(pb::Question { tenant: t(), action, ..Default::default() })
    };
    let name = || pb::RecordName { kind: "role".into(), tenant: t(), name: "viewer".into() };
    let period = || Some(pb::TrailPeriod { tenant: t(), ..Default::default() });
    samples! { method,
        "Policy/TestPolicy" => pb::TestPolicyRequest { tenant: t(), ..Default::default() },
        "Policy/LintPolicy" => pb::LintPolicyRequest { tenant: t(), change: None },
        "Policy/RehearsePolicy" => pb::RehearsePolicyRequest { period: period(), ..Default::default() },
        "Incidents/Investigate" => pb::InvestigateRequest { scope: Some(pb::IncidentScope { tenant: t(), ..Default::default() }) },
        "Policy/SumObserved" => pb::SumObservedRequest { period: period() },
        "Principals/GetNames" => pb::GetNamesRequest { tenant: t(), principals: Vec::new() },
        "Audit/CheckDigest" => pb::CheckDigestRequest { tenant: t(), admission_index: 1, ..Default::default() },
        "Cluster/Status" => pb::StatusRequest {},
        "Cluster/ReadMetrics" => pb::ReadMetricsRequest { names: vec!["ready".into()] },
        "Cluster/CreateJoinToken" => pb::CreateJoinTokenRequest::default(),
        "Cluster/RemoveNode" => pb::RemoveNodeRequest { node: 9, ..Default::default() },
        "Cluster/TransferLeader" => pb::TransferLeaderRequest { node: 1 },
        "Cluster/GetSettings" => pb::GetSettingsRequest::default(),
        "Cluster/SetSettings" => pb::SetSettingsRequest {
            settings: Some((&only1mcp_domain::model::ClusterSettings::new("test")).into()),
            ..Default::default()
        },
        "Cluster/PromoteNode" => pb::PromoteNodeRequest { node: 9, ..Default::default() },
        "Cluster/ConfirmClock" => pb::ConfirmClockRequest { options: None, time_ms: crate::memory::NOW_MS },
        "Cluster/RepairClock" => pb::RepairClockRequest { options: None, time_ms: crate::memory::NOW_MS },
        "Cluster/FinishUpgrade" => pb::FinishUpgradeRequest::default(),
        "Cluster/WatchConfiguration" => pb::WatchConfigurationRequest { from_revision: 0, tenant: t() },
        "AccessReviews/ListCampaigns" => pb::ListCampaignsRequest { tenant: t(), ..Default::default() },
        "AccessReviews/ListReviewItems" => pb::ListReviewItemsRequest { tenant: t(), campaign: "c1".into(), ..Default::default() },
        "AccessReviews/DecideGrants" => pb::DecideGrantsRequest { tenant: t(), campaign: "c1".into(), ..Default::default() },
        "AccessReviews/StartCampaign" => pb::StartCampaignRequest { tenant: t(), review: "r1".into(), ..Default::default() },
        "AccessReviews/CloseCampaign" => pb::CloseCampaignRequest { tenant: t(), campaign: "c1".into(), ..Default::default() },
        "AccessReviews/ReportCampaign" => pb::ReportCampaignRequest { tenant: t(), campaign: "c1".into(), ..Default::default() },
        "Approvals/ListApprovals" => pb::ListApprovalsRequest { tenant: t(), ..Default::default() },
        "Approvals/GetApproval" => pb::GetApprovalRequest { tenant: t(), id: "a1".into(), ..Default::default() },
        "Approvals/DecideApproval" => pb::DecideApprovalRequest {
            tenant: t(), id: "a1".into(), verdict: pb::decide_approval_request::Verdict::Approve.into(), ..Default::default()
        },
        "Approvals/EndApproval" => pb::EndApprovalRequest { tenant: t(), id: "a1".into(), ..Default::default() },
        "Approvals/ListOffers" => pb::ListOffersRequest { tenant: t(), ..Default::default() },
        "Approvals/AskForAccess" => pb::AskForAccessRequest {
            tenant: t(), wanted: Some(pb::ask_for_access_request::Wanted::Role("admin".into())), reason: "a test".into(),
            ..Default::default()
        },
        "Approvals/BreakGlass" => pb::BreakGlassRequest {
            tenant: t(), role: "admin".into(), reason: "a test".into(), ..Default::default()
        },
        "Subjects/GetSubject" => pb::GetSubjectRequest {
            tenant: t(), principal: "developer".into(), ..Default::default()
        },
        "Subjects/EraseSubject" => pb::EraseSubjectRequest {
            tenant: t(), principal: "nobody".into(), ..Default::default()
        },
        "Subjects/HoldSubject" => pb::HoldSubjectRequest {
            tenant: t(), principal: "nobody".into(), hold: "case 7".into(), ..Default::default()
        },
        "Subjects/GetErasure" => pb::GetErasureRequest::default(),
        "Subjects/RenewErasure" => pb::RenewErasureRequest::default(),
        "Subjects/ReadKeyTable" => pb::ReadKeyTableRequest::default(),
        "Backups/CreateBackup" => pb::CreateBackupRequest::default(),
        "Backups/ReadSegment" => pb::ReadSegmentRequest { first: 1, address: vec![1; 32].into(), ..Default::default() },
        "Tenants/CreateTenant" => pb::CreateTenantRequest {
            tenant: Some(m::Tenant { id: "new".into(), name: "New".into(), ..Default::default() }),
            ..Default::default()
        },
        "Tenants/GetTenant" => pb::GetTenantRequest { tenant: t(), ..Default::default() },
        "Tenants/ListTenants" => pb::ListTenantsRequest::default(),
        "Tenants/UpdateTenant" => pb::UpdateTenantRequest {
            tenant: Some(m::Tenant { id: t(), name: "Renamed".into(), ..Default::default() }),
            ..Default::default()
        },
        "Tenants/SetTenantStatus" => pb::SetTenantStatusRequest {
            tenant: t(), status: m::TenantStatus::Active.into(), ..Default::default()
        },
        "Tenants/PurgeTenant" => pb::PurgeTenantRequest { tenant: t(), ..Default::default() },
        "Tenants/ListTemplates" => pb::ListTemplatesRequest {},
        "Principals/CreatePrincipal" => pb::CreatePrincipalRequest {
            principal: Some(m::Principal {
                tenant: t(), id: "new".into(), kind: m::PrincipalKind::Person.into(), ..Default::default()
            }),
            ..Default::default()
        },
        "Principals/GetPrincipal" => pb::GetPrincipalRequest {
            tenant: t(), principal: "developer".into(), ..Default::default()
        },
        "Principals/ListPrincipals" => pb::ListPrincipalsRequest { tenant: t(), ..Default::default() },
        "Principals/ListGroups" => pb::ListGroupsRequest { tenant: t(), ..Default::default() },
        "Principals/UpdatePrincipal" => pb::UpdatePrincipalRequest {
            principal: Some(m::Principal {
                tenant: t(), id: "developer".into(), kind: m::PrincipalKind::Person.into(), ..Default::default()
            }),
            ..Default::default()
        },
        "Principals/DeletePrincipal" => pb::DeletePrincipalRequest {
            tenant: t(), principal: "nobody".into(), ..Default::default()
        },
        "Principals/CreateKey" => pb::CreateKeyRequest {
            tenant: t(), principal: "developer".into(), ..Default::default()
        },
        "Principals/ListKeys" => pb::ListKeysRequest { tenant: t(), ..Default::default() },
        "Principals/RotateKey" => pb::RotateKeyRequest {
            tenant: t(), key_id: "k0000000000000000".into(), ..Default::default()
        },
        "Principals/RevokeKey" => pb::RevokeKeyRequest {
            tenant: t(), key_id: "k0000000000000000".into(), ..Default::default()
        },
        "Principals/EndSessions" => pb::EndSessionsRequest {
            tenant: t(), principal: "nobody".into(), ..Default::default()
        },
        "Principals/ResetCredential" => pb::ResetCredentialRequest {
            tenant: t(), principal: "nobody".into(), ..Default::default()
        },
        "Principals/RunAs" => pb::RunAsRequest {
            tenant: t(), principal: "nobody".into(), reason: "a test".into(), ttl_ms: 60_000, ..Default::default()
        },
        "Privacy/ExportSubject" => pb::ExportSubjectRequest {
            tenant: t(), principal: "developer".into(), json: true, ..Default::default()
        },
        "Privacy/GetProcessingRecord" => pb::GetProcessingRecordRequest { tenant: t(), consistency: None },
        "Privacy/GetImpactInput" => pb::GetImpactInputRequest { tenant: t(), consistency: None },
        "SelfService/ExportOwnData" => pb::ExportOwnDataRequest { json: true, ..Default::default() },
        "SelfService/ListOwnKeys" => pb::ListOwnKeysRequest::default(),
        "SelfService/CreateOwnKey" => pb::CreateOwnKeyRequest { label: "laptop".into(), ..Default::default() },
        "SelfService/ListOwnConnections" => pb::ListOwnConnectionsRequest::default(),
        "SelfService/DisconnectUpstream" => pb::DisconnectUpstreamRequest { upstream: "files".into(), options: None },
        "SelfService/ListOwnLimits" => pb::ListOwnLimitsRequest::default(),
        "SelfService/ListOwnCalls" => pb::ListOwnCallsRequest::default(),
        "SelfService/GetProgress" => pb::GetProgressRequest::default(),
        "SelfService/ListOwnModels" => pb::ListOwnModelsRequest::default(),
        "SelfService/GetOwnEndpoints" => pb::GetOwnEndpointsRequest::default(),
        "Principals/WhoAmI" => pb::WhoAmIRequest::default(),
        "Roles/PutRole" => pb::PutRoleRequest {
            role: Some(m::Role {
                tenant: t(), id: "looker".into(), permissions: vec!["ServerView".into()], ..Default::default()
            }),
            ..Default::default()
        },
        "Roles/GetRole" => pb::GetRoleRequest { tenant: t(), role: "viewer".into(), ..Default::default() },
        "Roles/ListRoles" => pb::ListRolesRequest { tenant: t(), ..Default::default() },
        "Roles/DeleteRole" => pb::DeleteRoleRequest { tenant: t(), role: "looker".into(), ..Default::default() },
        "Roles/CreateGrant" => pb::CreateGrantRequest {
            grant: Some(m::Grant {
                tenant: t(), principal: "developer".into(), role: "viewer".into(), ..Default::default()
            }),
            ..Default::default()
        },
        "Roles/ListGrants" => pb::ListGrantsRequest { tenant: t(), ..Default::default() },
        "Roles/RevokeGrant" => pb::RevokeGrantRequest { tenant: t(), grant: "g1".into(), ..Default::default() },
        "Roles/PutRestriction" => pb::PutRestrictionRequest {
            restriction: Some(m::ToolRestriction {
                tenant: t(), id: "r1".into(), tools: "files__*".into(), allowed_roles: vec!["admin".into()],
                rate_limit: Some(m::RateLimit { count: 10, per: m::RatePeriod::Hour.into() }),
                require_approval: false,
                ..Default::default()
            }),
            ..Default::default()
        },
        "Roles/ListRestrictions" => pb::ListRestrictionsRequest { tenant: t(), ..Default::default() },
        "Roles/DeleteRestriction" => pb::DeleteRestrictionRequest {
            tenant: t(), rule: "r1".into(), ..Default::default()
        },
        "Roles/PutDeny" => pb::PutDenyRequest {
            deny: Some(m::DenyRule {
                tenant: t(), id: "d1".into(), tools: "files__delete".into(),
                subject: Some(m::DenySubject {
                    subject: Some(m::deny_subject::Subject::Everyone(m::Everyone {})),
                }),
                ..Default::default()
            }),
            ..Default::default()
        },
        "Roles/ListDenies" => pb::ListDeniesRequest { tenant: t(), ..Default::default() },
        "Roles/DeleteDeny" => pb::DeleteDenyRequest { tenant: t(), rule: "d1".into(), ..Default::default() },
        "Records/Apply" => pb::ApplyRequest {
            records: vec![pb::WantedRecord {
                record: Some(pb::Record {
                    kind: Some(pb::record::Kind::Role(m::Role {
                        tenant: t(), id: "seer".into(), permissions: vec!["ServerView".into()], ..Default::default()
                    })),
                }),
                ..Default::default()
            }],
            ..Default::default()
        },
        "Records/GetRecord" => pb::GetRecordRequest { name: Some(name()), ..Default::default() },
        "Records/ListRecords" => pb::ListRecordsRequest { kind: "role".into(), tenant: t(), ..Default::default() },
        "Records/ListKinds" => pb::ListKindsRequest { tenant: t(), ..Default::default() },
        "Records/DeleteRecord" => pb::DeleteRecordRequest { name: Some(name()), ..Default::default() },
        "Records/WatchRecords" => pb::WatchRecordsRequest { tenant: t(), kinds: vec!["role".into()] },
        "Records/GetSecretStatus" => pb::GetSecretStatusRequest { tenant: t() },
        "Records/TryProvider" => pb::TryProviderRequest { tenant: t(), provider: "company".into() },
        "Records/GetSchema" => pb::GetSchemaRequest {},
        "Decisions/Check" => pb::CheckRequest { question: question(), ..Default::default() },
        "Decisions/CheckMany" => pb::CheckManyRequest { questions: question().into_iter().collect(), ..Default::default() },
        "Decisions/ListUnpricedItems" => pb::ListUnpricedItemsRequest { tenant: t(), ..Default::default() },
        "Decisions/WhoCan" => pb::WhoCanRequest { question: question(), ..Default::default() },
        "Decisions/WhatCan" => pb::WhatCanRequest::default(),
        "Decisions/Explain" => pb::ExplainRequest { question: question(), ..Default::default() },
        "Upstreams/PutUpstream" => pb::PutUpstreamRequest {
            upstream: Some(upstream(&tenant, "files")), ..Default::default()
        },
        "Upstreams/GetUpstream" => pb::GetUpstreamRequest {
            tenant: t(), upstream: "files".into(), ..Default::default()
        },
        "Upstreams/ListModelAliases" => pb::ListModelAliasesRequest { tenant: t(), ..Default::default() },
        "Upstreams/ListUpstreams" => pb::ListUpstreamsRequest { tenant: t(), ..Default::default() },
        "Upstreams/DeleteUpstream" => pb::DeleteUpstreamRequest {
            tenant: t(), upstream: "files".into(), ..Default::default()
        },
        "Upstreams/DeleteHomes" => pb::DeleteHomesRequest {
            tenant: t(), upstream: "files".into(), node: "node-1".into(), ..Default::default()
        },
        "Upstreams/ResetUpstream" => pb::ResetUpstreamRequest {
            tenant: t(), upstream: "files".into(), ..Default::default()
        },
        "Upstreams/SetUpstreamEnabled" => pb::SetUpstreamEnabledRequest {
            tenant: t(), upstream: "files".into(), enabled: true, ..Default::default()
        },
        "Tools/ListTools" => pb::ListToolsRequest { tenant: t(), ..Default::default() },
        "Tools/SurveyTools" => pb::SurveyToolsRequest { tenant: t(), ..Default::default() },
        "Tools/PlanToolChange" => pb::PlanToolChangeRequest {
            tenant: t(), tools: vec!["files__read".into()], change: Some(pb::plan_tool_change_request::Change::DropApproval(true)),
        },
        "Tools/CallTool" => pb::CallToolRequest { tenant: t(), name: "files__read".into(), ..Default::default() },
        "Recordings/ReadRecording" => pb::ReadRecordingRequest { tenant: t(), call: "ab".repeat(16), ..Default::default() },
        "DataAccessReports/ListDataAccess" => pb::ListDataAccessRequest {
            tenant: t(), data_class: "phi_data".into(), subject_id: "P-1".into(), ..Default::default()
        },
        "Controls/GetControlStatus" => pb::GetControlStatusRequest { tenant: t(), ..Default::default() },
        "Traffic/SummarizeCalls" => pb::SummarizeCallsRequest { tenant: t(), days: 31, ..Default::default() },
        "Upstreams/TryUpstream" => pb::TryUpstreamRequest { tenant: t(), upstream: "files".into(), definition: None },
        "Upstreams/SetToolEnabled" => pb::SetToolEnabledRequest {
            tenant: t(), upstream: "files".into(), tool: "read".into(), enabled: true, ..Default::default()
        },
        "Budgets/PutBudget" => pb::PutBudgetRequest { budget: Some(budget(&tenant, "b1")), ..Default::default() },
        "Budgets/GetBudget" => pb::GetBudgetRequest { tenant: t(), budget: "b1".into(), ..Default::default() },
        "Budgets/ListBudgets" => pb::ListBudgetsRequest { tenant: t(), ..Default::default() },
        "Budgets/DeleteBudget" => pb::DeleteBudgetRequest { tenant: t(), budget: "b1".into(), ..Default::default() },
        "Budgets/ListAccounts" => pb::ListAccountsRequest { tenant: t(), ..Default::default() },
        "Budgets/ForceClose" => pb::ForceCloseRequest { node: 9, ..Default::default() },
        "Budgets/Recall" => pb::RecallRequest { tenant: t(), ..Default::default() },
        "Webhooks/PutWebhook" => pb::PutWebhookRequest {
            webhook: Some(webhook(&tenant, "w1")), ..Default::default()
        },
        "Webhooks/GetWebhook" => pb::GetWebhookRequest { tenant: t(), webhook: "w1".into(), ..Default::default() },
        "Webhooks/ListWebhooks" => pb::ListWebhooksRequest { tenant: t(), ..Default::default() },
        "Webhooks/DeleteWebhook" => pb::DeleteWebhookRequest {
            tenant: t(), webhook: "w1".into(), ..Default::default()
        },
        "Schedules/ListSchedules" => pb::ListSchedulesRequest { tenant: t(), ..Default::default() },
        "Schedules/RunSchedule" => pb::RunScheduleRequest { tenant: t(), schedule: "s1".into(), ..Default::default() },
        "Sinks/ListSinks" => pb::ListSinksRequest { tenant: t(), ..Default::default() },
        "Sinks/TestSink" => pb::TestSinkRequest { tenant: t(), sink: "s1".into(), definition: None },
        "Sinks/ReconcileSink" => pb::ReconcileSinkRequest { tenant: t(), sink: "s1".into(), ..Default::default() },
        "Sinks/ReplayAlert" => pb::ReplayAlertRequest { tenant: t(), alert: "a1".into(), ..Default::default() },
        "Prices/PutPrice" => pb::PutPriceRequest { price: Some(price(&tenant, "p1")), ..Default::default() },
        "Prices/GetPrice" => pb::GetPriceRequest { tenant: t(), price: "p1".into(), ..Default::default() },
        "Prices/ListPrices" => pb::ListPricesRequest { tenant: t(), ..Default::default() },
        "Prices/DeletePrice" => pb::DeletePriceRequest { tenant: t(), price: "p1".into(), ..Default::default() },
        "Prices/ImportPrices" => pb::ImportPricesRequest {
            tenant: t(),
            source: Some(pb::import_prices_request::Source::Map(r#"{"big": {"litellm_provider": "maker", "output_cost_per_token": 1e-5}}"#.into())),
            ..Default::default()
        },
        "Prices/PutMetering" => pb::PutMeteringRequest { metering: Some(metering(&tenant, "p1")), ..Default::default() },
        "Prices/GetMetering" => pb::GetMeteringRequest { tenant: t(), metering: "p1".into(), ..Default::default() },
        "Prices/ListMeterings" => pb::ListMeteringsRequest { tenant: t(), ..Default::default() },
        "Prices/DeleteMetering" => pb::DeleteMeteringRequest { tenant: t(), metering: "p1".into(), ..Default::default() },
        "Prices/PutDiscount" => pb::PutDiscountRequest { discount: Some(discount(&tenant, "p1")), ..Default::default() },
        "Prices/GetDiscount" => pb::GetDiscountRequest { tenant: t(), discount: "p1".into(), ..Default::default() },
        "Prices/ListDiscounts" => pb::ListDiscountsRequest { tenant: t(), ..Default::default() },
        "Prices/DeleteDiscount" => pb::DeleteDiscountRequest { tenant: t(), discount: "p1".into(), ..Default::default() },
        "Prices/PutExchangeRate" => pb::PutExchangeRateRequest { rate: Some(rate("EUR")), ..Default::default() },
        "Prices/ListExchangeRates" => pb::ListExchangeRatesRequest::default(),
        "Prices/DeleteExchangeRate" => pb::DeleteExchangeRateRequest {
            currency: "EUR".into(), ..Default::default()
        },
        "Costs/ReportCosts" => pb::ReportCostsRequest {
            tenant: t(), to_ms: 1_000, ..Default::default()
        },
        "Forecasts/ForecastCosts" => pb::ForecastCostsRequest { tenant: t(), ..Default::default() },
        "Forecasts/ForecastBudgets" => pb::ForecastBudgetsRequest { tenant: t(), ..Default::default() },
        "Costs/ExportCosts" => pb::ExportCostsRequest { tenant: t(), ..Default::default() },
        "Costs/ListCostRecords" => pb::ListCostRecordsRequest { tenant: t(), to_ms: 1_000, ..Default::default() },
        "Sql/RunQuery" => pb::RunQueryRequest { tenant: t(), query: "SELECT 1".into(), ..Default::default() },
        "Sql/DescribeTables" => pb::DescribeTablesRequest {},
        "Costs/RepairCosts" => pb::RepairCostsRequest {
            tenant: t(), action: pb::CostRepair::Refund.into(), to_ms: 1_000, ..Default::default()
        },
        "Costs/CorrectCost" => pb::CorrectCostRequest {
            tenant: t(),
            record: "5-6".into(),
            refund: Some(pb::correct_cost_request::Refund::Full(true)),
            reason: "refunded".into(),
            ..Default::default()
        },
        "EvidencePacks/ExportEvidencePack" => pb::ExportEvidencePackRequest { tenant: t(), ..Default::default() },
        "Statements/CloseMonth" => pb::CloseMonthRequest { tenant: t(), month: "last-month".into() },
        "Statements/PreviewMonth" => pb::GetStatementsRequest { tenant: t(), ..Default::default() },
        "Statements/GetStatements" => pb::GetStatementsRequest { tenant: t(), ..Default::default() },
        "Statements/SumProviderUsage" => pb::SumProviderUsageRequest { tenant: t(), from_ms: 0, to_ms: 1_000 },
        "Audit/QueryAudit" => pb::QueryAuditRequest {
            filter: Some(pb::AuditFilter { tenant: t(), ..Default::default() }), ..Default::default()
        },
        "Audit/VerifyAudit" => pb::VerifyAuditRequest::default(),
        "Audit/ExportAudit" => pb::ExportAuditRequest { tenant: t(), ..Default::default() },
        "Audit/GetAuditHead" => pb::GetAuditHeadRequest::default(),
        "Audit/GetCheckpoint" => pb::GetCheckpointRequest::default(),
        "Audit/ProveAudit" => pb::ProveAuditRequest { index: 1 },
        "Audit/GetSigners" => pb::GetSignersRequest::default(),
        "Audit/GetRetention" => pb::GetRetentionRequest::default(),
        "Audit/SetRetention" => pb::SetRetentionRequest::default(),
        "Audit/RunRetention" => pb::RunRetentionRequest::default(),
        "Audit/PlanRetention" => pb::PlanRetentionRequest::default(),
        "Audit/WatchAudit" => pb::WatchAuditRequest { tenant: t(), from_index: 1, filter: None },
    }
}

pub fn upstream(tenant: &str, id: &str) -> m::Upstream {
    let url = "http://127.0.0.1:9/mcp".to_owned();
    m::Upstream {
        tenant: tenant.into(),
        id: id.into(),
        transport: Some(m::Transport { kind: Some(m::transport::Kind::Http(m::HttpTransport { url })) }),
        headers: vec![m::HeaderSecret { name: "authorization".into(), value: Some("hidden".into()) }],
        enabled: true,
        ..Default::default()
    }
}

pub fn webhook(tenant: &str, id: &str) -> pb::Webhook {
    pb::Webhook {
        tenant: tenant.into(),
        id: id.into(),
        url: "https://example.com/hook".into(),
        ..Default::default()
    }
}

/// A budget of a thousand calls an hour.
pub fn budget(tenant: &str, id: &str) -> pb::Budget {
    pb::Budget {
        tenant: tenant.into(),
        id: id.into(),
        measure: m::Measure::Calls.into(),
        period: m::PeriodKind::Hour.into(),
        amount: "1000".into(),
        ..Default::default()
    }
}

/// A price of two cents a call.
pub fn price(tenant: &str, id: &str) -> pb::Price {
    pb::Price {
        tenant: tenant.into(),
        id: id.into(),
        subject: Some(pb::price::Subject::Tools("files__*".into())),
        lines: vec![pb::PriceLine { meter: "call".into(), price: "0.02".into(), ..Default::default() }],
        ..Default::default()
    }
}

pub fn metering(tenant: &str, id: &str) -> pb::Metering {
    use pb::meter_source::Source;
    let minus = vec!["/usage/cached".to_owned()];
    let difference = pb::PointerDifference { of: "/usage/input".into(), minus };
    let usage = [
        ("uncached_input", Source::Difference(difference)),
        ("output", Source::Pointer("/usage/output".into())),
        ("call", Source::Counted(true)),
    ];
    let usage = usage.map(|(meter, source)| pb::MeterSource { meter: meter.into(), source: Some(source) });
    pb::Metering {
        tenant: tenant.into(),
        id: id.into(),
        tools: "files__*".into(),
        provider: "maker".into(),
        model: "big/1".into(),
        tags: [("kind".to_owned(), "llm".to_owned())].into(),
        other_models: Vec::new(),
        model_pointer: Some("/model".into()),
        total_pointer: None,
        usage: usage.into(),
        bounds: vec![pb::MeterUnits { meter: "output".into(), units: 4_000 }],
    }
}

pub fn discount(tenant: &str, id: &str) -> pb::Discount {
    let commitment = pb::CommitmentDiscount { factor: "0.9".into() };
    pb::Discount {
        tenant: tenant.into(),
        id: id.into(),
        kind: Some(pb::discount::Kind::Commitment(commitment)),
        ..Default::default()
    }
}

pub fn rate(currency: &str) -> pb::ExchangeRate {
    pb::ExchangeRate { currency: currency.into(), usd_per_unit: "1.0837".into(), ..Default::default() }
}
