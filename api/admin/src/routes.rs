//! Assembles all administrative services of a node for its admin port.

use std::sync::Arc;

use only1mcp_connect::add_json_transport;
use only1mcp_proto::DESCRIPTORS;
use only1mcp_proto::envoy::authorization_server::AuthorizationServer;
use tonic::service::Routes;
use tonic_health::pb::health_server::HealthServer;

use crate::authority;
use crate::core::Core;
use crate::envoy::EnvoyService;
use crate::external::ExternalAuthorizer;
use crate::gate::{Gated, grpc_size_gate};
use crate::health::HealthService;
use crate::json_transport::JsonHost;
use crate::ports::Ports;
use crate::rpc::{self, SERVICES};

/// Builds the router of every service over `ports`, with the health service (open to anybody) and the reflection
/// service (for valid credentials). Reflection is served in both versions, because many clients know only the older
/// one. The admin services are also served as HTTP/JSON.
/// Errors: the service descriptors are inconsistent, which this crate's tests rule out.
pub fn routes(ports: Ports) -> Result<Routes, tonic_reflection::server::Error> {
    let core = Core::for_services(ports);
    let reflection = || {
        let builder = tonic_reflection::server::Builder::configure()
            .register_encoded_file_descriptor_set(DESCRIPTORS)
            .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
            .with_service_name("grpc.health.v1.Health");
        SERVICES.iter().fold(builder, |builder, service| builder.with_service_name(*service))
    };
    let method_at = |_: &str| Some(authority::REFLECTION);
    let reflection_v1 = Gated { core: core.clone(), method_at, inner: reflection().build_v1()? };
    let reflection_v1alpha = Gated { core: core.clone(), method_at, inner: reflection().build_v1alpha()? };
    let health = HealthService::new(core.ports.host.clone(), SERVICES);
    let external = Arc::new(ExternalAuthorizer::new(core.clone()));
    let mut router = Routes::default().into_axum_router().merge(crate::authzen::router(external.clone()));
    let (servers, size_gate) = (rpc::servers(&core), grpc_size_gate(core.clone()));
    for server in &servers {
        let gated = Gated {
            core: core.clone(),
            method_at: authority::method_at,
            inner: server.with_gate(&size_gate),
        };
        router = router.route_service(&format!("/{}/{{*rest}}", server.name()), gated);
    }
    let envoy = AuthorizationServer::new(EnvoyService(external));
    let grpc = Routes::from(router)
        .add_service(Gated { core: core.clone(), method_at: |_| Some(authority::ENVOY_CHECK), inner: envoy })
        .add_service(HealthServer::new(health))
        .add_service(reflection_v1)
        .add_service(reflection_v1alpha);
    let router = add_json_transport(grpc.into_axum_router(), servers, Arc::new(JsonHost(core.clone())));
    Ok(Routes::from(router).prepare())
}
