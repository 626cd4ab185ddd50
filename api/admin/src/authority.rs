//! The table of the permission that each RPC needs. It is checked before anything about the request's subject is looked
//! up. A write's command is then also checked against the domain's own table, which `apply` consults again. A test
//! compares this table with the service descriptors, so no RPC can be missing.

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::Permission::{
    self, AuditDelete, AuditExport, AuditView, CostBudgetSet, CostView, GlobalAdmin, GlobalRead, RoleAssign,
    ServerCreate, ServerDelete, ServerModify, ServerView, UserCreate, UserDelete, UserImpersonate,
    UserModify,
};

/// The authority an RPC needs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Need {
    /// Valid credentials, nothing more.
    Authenticated,
    /// The permission in the tenant that the request is about.
    InTenant(Permission),
    /// The permission in the operators' tenant, whatever the request is about.
    InSystem(Permission),
    /// The permission that the domain's table requires for the request's command. If no command can be built, the
    /// caller learns the reason only with the permission named here, in the tenant that the request is about.
    OfCommand(Permission),
}

use Need::{Authenticated, InSystem, InTenant, OfCommand};

/// `Service/Method` and what it needs.
static AUTHORITY: [(&str, Need); 125] = [
    ("Cluster/Status", InSystem(GlobalRead)),
    ("Cluster/CreateJoinToken", InSystem(GlobalAdmin)),
    ("Cluster/RemoveNode", InSystem(GlobalAdmin)),
    ("Cluster/TransferLeader", InSystem(GlobalAdmin)),
    ("Cluster/GetSettings", InSystem(GlobalRead)),
    ("Cluster/SetSettings", InSystem(GlobalAdmin)),
    ("Cluster/PromoteNode", InSystem(GlobalAdmin)),
    ("Cluster/FinishUpgrade", InSystem(GlobalAdmin)),
    ("Cluster/WatchConfiguration", InTenant(GlobalRead)),
    ("Tenants/CreateTenant", InSystem(GlobalAdmin)),
    ("Tenants/GetTenant", InTenant(GlobalRead)),
    ("Tenants/ListTenants", InSystem(GlobalRead)),
    ("Tenants/UpdateTenant", InSystem(GlobalAdmin)),
    ("Tenants/SetTenantStatus", InSystem(GlobalAdmin)),
    ("Tenants/ListTemplates", Authenticated),
    ("Principals/CreatePrincipal", InTenant(UserCreate)),
    ("Principals/GetPrincipal", InTenant(GlobalRead)),
    ("Principals/ListPrincipals", InTenant(GlobalRead)),
    ("Principals/UpdatePrincipal", InTenant(UserModify)),
    ("Principals/DeletePrincipal", InTenant(UserDelete)),
    ("Principals/CreateKey", InTenant(UserModify)),
    ("Principals/ListKeys", InTenant(GlobalRead)),
    // A caller's own key needs no permission.
    ("Principals/RotateKey", OfCommand(UserModify)),
    ("Principals/RevokeKey", OfCommand(UserModify)),
    ("Principals/ResetCredential", InTenant(UserModify)),
    ("Principals/RunAs", InTenant(UserImpersonate)),
    ("Principals/WhoAmI", Authenticated),
    // Only a caller with GlobalRead or AuditView gets any (`people/names.rs`).
    ("Principals/GetNames", Authenticated),
    ("Roles/PutRole", InTenant(RoleAssign)),
    ("Roles/GetRole", InTenant(GlobalRead)),
    ("Roles/ListRoles", InTenant(GlobalRead)),
    ("Roles/DeleteRole", InTenant(RoleAssign)),
    ("Roles/CreateGrant", InTenant(RoleAssign)),
    ("Roles/ListGrants", InTenant(GlobalRead)),
    ("Roles/RevokeGrant", InTenant(RoleAssign)),
    ("Roles/PutRestriction", InTenant(RoleAssign)),
    ("Roles/ListRestrictions", InTenant(GlobalRead)),
    ("Roles/DeleteRestriction", InTenant(RoleAssign)),
    ("Roles/PutDeny", InTenant(RoleAssign)),
    ("Roles/ListDenies", InTenant(GlobalRead)),
    ("Roles/DeleteDeny", InTenant(RoleAssign)),
    // For the caller's own rights. Questions about another principal also need GlobalRead (`decisions.rs`).
    ("Decisions/Check", Authenticated),
    ("Decisions/Explain", Authenticated),
    ("Decisions/CheckMany", Authenticated),
    ("Decisions/WhatCan", Authenticated),
    ("Decisions/WhoCan", InTenant(GlobalRead)),
    ("Policy/TestPolicy", InTenant(GlobalRead)),
    ("Policy/LintPolicy", InTenant(GlobalRead)),
    // It tells of everybody's rights, so it also needs GlobalRead (`policy/rehearse.rs`).
    ("Policy/RehearsePolicy", InTenant(AuditView)),
    ("Policy/SumObserved", InTenant(AuditView)),
    // Creating an upstream needs another permission than changing one. Only operators may register one that starts a
    // process.
    ("Upstreams/PutUpstream", OfCommand(ServerCreate)),
    ("Upstreams/GetUpstream", InTenant(ServerView)),
    ("Upstreams/ListUpstreams", InTenant(ServerView)),
    ("Upstreams/DeleteUpstream", InTenant(ServerDelete)),
    ("Upstreams/SetUpstreamEnabled", InTenant(ServerModify)),
    ("Upstreams/SetToolEnabled", InTenant(ServerModify)),
    ("Records/TryProvider", InTenant(GlobalAdmin)),
    // Only operators may try an upstream that starts a process, as with any change of it.
    ("Upstreams/TryUpstream", InTenant(ServerModify)),
    ("Budgets/PutBudget", InTenant(CostBudgetSet)),
    ("Budgets/GetBudget", InTenant(CostView)),
    ("Budgets/ListBudgets", InTenant(CostView)),
    ("Budgets/DeleteBudget", InTenant(CostBudgetSet)),
    ("Budgets/ListAccounts", InTenant(CostView)),
    ("Budgets/ForceClose", InSystem(GlobalAdmin)),
    ("Budgets/Recall", InTenant(CostBudgetSet)),
    ("Webhooks/PutWebhook", InTenant(CostBudgetSet)),
    ("Webhooks/GetWebhook", InTenant(CostView)),
    ("Webhooks/ListWebhooks", InTenant(CostView)),
    ("Webhooks/DeleteWebhook", InTenant(CostBudgetSet)),
    ("Sinks/ListSinks", InTenant(GlobalRead)),
    ("Sinks/TestSink", InTenant(GlobalAdmin)),
    ("Sinks/ReconcileSink", InTenant(GlobalAdmin)),
    ("Prices/PutPrice", InTenant(CostBudgetSet)),
    ("Prices/GetPrice", InTenant(CostView)),
    ("Prices/ListPrices", InTenant(CostView)),
    ("Prices/DeletePrice", InTenant(CostBudgetSet)),
    ("Prices/PutMetering", InTenant(CostBudgetSet)),
    ("Prices/GetMetering", InTenant(CostView)),
    ("Prices/ListMeterings", InTenant(CostView)),
    ("Prices/DeleteMetering", InTenant(CostBudgetSet)),
    ("Prices/PutDiscount", InTenant(CostBudgetSet)),
    ("Prices/GetDiscount", InTenant(CostView)),
    ("Prices/ListDiscounts", InTenant(CostView)),
    ("Prices/DeleteDiscount", InTenant(CostBudgetSet)),
    // Rates hold for all tenants.
    ("Prices/PutExchangeRate", InSystem(CostBudgetSet)),
    ("Prices/ListExchangeRates", InTenant(CostView)),
    ("Prices/DeleteExchangeRate", InSystem(CostBudgetSet)),
    ("Costs/ReportCosts", InTenant(CostView)),
    ("Costs/ExportCosts", InTenant(CostView)),
    ("Costs/CorrectCost", InTenant(CostBudgetSet)),
    ("Audit/QueryAudit", InTenant(AuditView)),
    ("Audit/VerifyAudit", InTenant(AuditView)),
    ("Audit/ExportAudit", InTenant(AuditExport)),
    ("Audit/GetAuditHead", InTenant(AuditView)),
    ("Audit/GetCheckpoint", InTenant(AuditView)),
    ("Audit/ProveAudit", InTenant(AuditView)),
    // It lets the caller test guesses of what was in a call.
    ("Audit/CheckDigest", InTenant(AuditExport)),
    ("Audit/GetSigners", InTenant(AuditView)),
    ("Audit/WatchAudit", InTenant(AuditView)),
    ("Audit/GetRetention", InTenant(AuditView)),
    // Retention holds for all tenants.
    ("Audit/SetRetention", InSystem(GlobalAdmin)),
    ("Audit/RunRetention", InSystem(AuditDelete)),
    ("Audit/PlanRetention", InSystem(AuditDelete)),
    // Backups hold every secret of the cluster.
    ("Backups/CreateBackup", InSystem(GlobalAdmin)),
    ("Backups/ReadSegment", InSystem(GlobalAdmin)),
    ("Subjects/GetSubject", InTenant(GlobalRead)),
    ("Subjects/EraseSubject", InTenant(UserDelete)),
    // A principal who may erase a person's data may not thereby lift a hold that forbids it.
    ("Subjects/HoldSubject", InTenant(GlobalAdmin)),
    ("Subjects/GetErasure", InSystem(GlobalRead)),
    ("Subjects/RenewErasure", InSystem(GlobalAdmin)),
    ("Subjects/ReadKeyTable", InSystem(GlobalAdmin)),
    // Each record is checked by itself: changes by the domain's table, reading by `records/access.rs`.
    ("Records/Apply", Authenticated),
    ("Records/GetRecord", Authenticated),
    ("Records/ListRecords", Authenticated),
    ("Records/DeleteRecord", OfCommand(GlobalAdmin)),
    ("Records/WatchRecords", Authenticated),
    ("Records/GetSchema", Authenticated),
    // Rules and offers name who may (`approvals/sight.rs`).
    ("Approvals/ListApprovals", Authenticated),
    ("Approvals/GetApproval", Authenticated),
    ("Approvals/DecideApproval", Authenticated),
    ("Approvals/EndApproval", Authenticated),
    ("Approvals/ListOffers", Authenticated),
    ("Approvals/AskForAccess", Authenticated),
    ("Approvals/BreakGlass", Authenticated),
    // Reflection describes the API to its users only.
    ("Reflection/ServerReflectionInfo", Authenticated),
];

/// The authority needed to ask about another principal's rights.
pub static OTHERS_RIGHTS: Need = InTenant(GlobalRead);

/// Returns the authority that `method` needs. `None` if the table lacks the method, which is then refused (P5).
pub fn need(method: &str) -> Option<&'static Need> {
    AUTHORITY.iter().find(|(name, _)| *name == method).map(|(_, need)| need)
}

/// Lists every method of the table with the authority it needs.
pub fn methods() -> impl Iterator<Item = (&'static str, &'static Need)> {
    AUTHORITY.iter().map(|(name, need)| (*name, need))
}

impl Need {
    /// Returns the permission that a request about `target` needs, and the tenant in which it must be held. `None` if
    /// valid credentials suffice.
    pub fn resolve(&self, target: &TenantId) -> Option<(&Permission, TenantId)> {
        match self {
            Self::Authenticated => None,
            Self::InTenant(permission) | Self::OfCommand(permission) => Some((permission, target.clone())),
            Self::InSystem(permission) => Some((permission, TenantId::system())),
        }
    }
}
