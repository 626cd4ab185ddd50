//! What the gRPC server answers before a request reaches its service.

use only1mcp_proto::admin as pb;
use prost::Message as _;
use tonic::Code;

use crate::raw::call;
use crate::world::World;

const MIB: usize = 1 << 20;

async fn code_of(world: &World, method: &str, message: Vec<u8>) -> Code {
    let answer = call(world, Some(&world.root_key), &format!("/only1mcp.admin.v1.{method}"), message).await;
    answer.map_or_else(|status| status.code(), |_| Code::Ok)
}

/// Returns a valid message of `size` bytes, 3 to 256 MiB. Its only field is unknown to every request.
fn message_of(size: usize) -> Vec<u8> {
    // The field's tag and length take seven bytes.
    let mut message = Vec::new();
    prost::encoding::bytes::encode(10_000, &vec![0; size - 7], &mut message);
    assert_eq!(message.len(), size);
    message
}

#[tokio::test]
async fn unknown_methods_and_services_are_unimplemented() {
    let world = World::new().await;
    for method in ["Tenants/GetRole", "Tenants/GetTenant/more", "Nothing/GetTenant"] {
        assert_eq!(code_of(&world, method, Vec::new()).await, Code::Unimplemented, "{method}");
    }
}

#[tokio::test]
async fn malformed_request_is_an_internal_error() {
    let world = World::new().await;
    for method in ["Tenants/GetTenant", "Audit/WatchAudit"] {
        assert_eq!(code_of(&world, method, vec![0xff]).await, Code::Internal, "{method}");
    }
}

#[tokio::test]
async fn request_size_is_limited_per_service() {
    let world = World::new().await;
    for (method, limit) in
        [("Tenants/GetTenant", 4 * MIB), ("Records/Apply", 16 * MIB), ("Policy/TestPolicy", 16 * MIB)]
    {
        assert_eq!(code_of(&world, method, message_of(limit)).await, Code::Ok, "{method}");
        assert_eq!(code_of(&world, method, message_of(limit + 1)).await, Code::OutOfRange, "{method}");
    }
}

#[tokio::test]
async fn request_with_too_many_entries_is_refused_before_it_is_decoded() {
    let world = World::new().await;
    let one = pb::ApplyRequest { records: vec![Default::default()], ..Default::default() }.encode_to_vec();
    let (key, message) = (Some(world.root_key.as_str()), one.repeat(8 * MIB / one.len()));
    let anonymous = call(&world, None, "/only1mcp.admin.v1.Records/Apply", message.clone()).await;
    assert_eq!(anonymous.unwrap_err().code(), Code::Unauthenticated);
    let refused = call(&world, key, "/only1mcp.admin.v1.Records/Apply", message).await.unwrap_err();
    assert!(refused.code() == Code::InvalidArgument && refused.message().contains("entries"), "{refused}");
}
