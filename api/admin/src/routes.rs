//! Assembles all administrative services of a node for its admin port.

use std::sync::Arc;

use only1mcp_proto::envoy::authorization_server::AuthorizationServer;
use only1mcp_proto::{DESCRIPTORS, admin as pb};
use tonic::service::Routes;
use tonic_health::pb::health_server::HealthServer;

use crate::approvals::ApprovalsService;
use crate::audit::AuditService;
use crate::backup::BackupsService;
use crate::budgets::BudgetsService;
use crate::cluster::ClusterService;
use crate::core::Core;
use crate::costs::CostsService;
use crate::decisions::DecisionsService;
use crate::envoy::EnvoyService;
use crate::guard::Guarded;
use crate::health::HealthService;
use crate::outside::Outside;
use crate::policy::PolicyService;
use crate::ports::Ports;
use crate::prices::PricesService;
use crate::principals::PrincipalsService;
use crate::records::RecordsService;
use crate::roles::RolesService;
use crate::sinks::SinksService;
use crate::subjects::SubjectsService;
use crate::tenants::TenantsService;
use crate::upstreams::UpstreamsService;
use crate::webhooks::WebhooksService;

/// Full names of the services, as the health and reflection services list them.
pub const SERVICES: [&str; 17] = [
    "only1mcp.admin.v1.Cluster",
    "only1mcp.admin.v1.Tenants",
    "only1mcp.admin.v1.Principals",
    "only1mcp.admin.v1.Roles",
    "only1mcp.admin.v1.Records",
    "only1mcp.admin.v1.Decisions",
    "only1mcp.admin.v1.Approvals",
    "only1mcp.admin.v1.Policy",
    "only1mcp.admin.v1.Upstreams",
    "only1mcp.admin.v1.Budgets",
    "only1mcp.admin.v1.Webhooks",
    "only1mcp.admin.v1.Sinks",
    "only1mcp.admin.v1.Prices",
    "only1mcp.admin.v1.Costs",
    "only1mcp.admin.v1.Audit",
    "only1mcp.admin.v1.Backups",
    "only1mcp.admin.v1.Subjects",
];

/// The largest request that applies records. A gRPC server takes 4 MiB by default.
const REQUEST_BYTES_MAX: usize = 16 << 20;

/// Builds the router of every service over `ports`, with the health service (open to anybody) and the reflection
/// service (for valid credentials). Reflection is served in both versions, because many clients know only the older
/// one.
/// Errors: the service descriptors are inconsistent, which this crate's tests rule out.
pub fn routes(ports: Ports) -> Result<Routes, tonic_reflection::server::Error> {
    let core = Arc::new(Core::new(ports));
    let reflection = || {
        let builder = tonic_reflection::server::Builder::configure()
            .register_encoded_file_descriptor_set(DESCRIPTORS)
            .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
            .with_service_name("grpc.health.v1.Health");
        SERVICES.into_iter().fold(builder, |builder, service| builder.with_service_name(service))
    };
    let method = "Reflection/ServerReflectionInfo";
    let reflection_v1 = Guarded { core: core.clone(), method, inner: reflection().build_v1()? };
    let reflection_v1alpha = Guarded { core: core.clone(), method, inner: reflection().build_v1alpha()? };
    let health = HealthService::new(core.ports.host.clone(), &SERVICES);
    let outside = Arc::new(Outside::new(core.clone()));
    let servers = [
        pb::cluster_server::server(ClusterService(core.clone())),
        pb::tenants_server::server(TenantsService(core.clone())),
        pb::principals_server::server(PrincipalsService(core.clone())),
        pb::roles_server::server(RolesService(core.clone())),
        pb::records_server::server(RecordsService(core.clone())).max_decoding_message_size(REQUEST_BYTES_MAX),
        pb::decisions_server::server(DecisionsService(core.clone())),
        pb::approvals_server::server(ApprovalsService(core.clone())),
        pb::policy_server::server(PolicyService(core.clone())).max_decoding_message_size(REQUEST_BYTES_MAX),
        pb::upstreams_server::server(UpstreamsService(core.clone())),
        pb::budgets_server::server(BudgetsService(core.clone())),
        pb::webhooks_server::server(WebhooksService(core.clone())),
        pb::sinks_server::server(SinksService::new(core.clone())),
        pb::prices_server::server(PricesService(core.clone())),
        pb::costs_server::server(CostsService(core.clone())),
        pb::audit_server::server(AuditService(core.clone())),
        pb::subjects_server::server(SubjectsService(core.clone())),
        pb::backups_server::server(BackupsService(core)),
    ];
    let mut router = Routes::default().into_axum_router().merge(crate::authzen::router(outside.clone()));
    for server in servers {
        router = router.route_service(&format!("/{}/{{*rest}}", server.name()), server);
    }
    Ok(Routes::from(router)
        .add_service(AuthorizationServer::new(EnvoyService(outside)))
        .add_service(HealthServer::new(health))
        .add_service(reflection_v1)
        .add_service(reflection_v1alpha)
        .prepare())
}
