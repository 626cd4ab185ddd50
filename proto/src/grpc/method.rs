//! The description of one RPC that client and server share.

use bytes::Bytes;
use futures_util::future::BoxFuture;
use prost::Message;
use tonic::{Response, Status};

/// A response that has not arrived yet.
pub type Pending<'a, T> = BoxFuture<'a, Result<Response<T>, Status>>;

pub type Decode<M> = fn(Bytes) -> Result<M, Status>;

/// An RPC with requests of type `Q` and responses of type `R`.
pub struct Method<Q, R> {
    /// `/package.Service/Method`.
    pub(super) path: &'static str,
    /// `Service/Method`.
    pub name: &'static str,
    pub encode_request: fn(&Q) -> Vec<u8>,
    pub decode_request: Decode<Q>,
    pub(super) encode_response: fn(&R) -> Vec<u8>,
    pub(super) decode_response: Decode<R>,
}

impl<Q: Message + Default, R: Message + Default> Method<Q, R> {
    pub(crate) const fn new(path: &'static str, name: &'static str) -> Self {
        Self {
            path,
            name,
            encode_request: Q::encode_to_vec,
            decode_request: decode,
            encode_response: R::encode_to_vec,
            decode_response: decode,
        }
    }
}

/// Source: gRPC status codes, which assign `INTERNAL` to a message that cannot be parsed.
fn decode<M: Message + Default>(bytes: Bytes) -> Result<M, Status> {
    M::decode(bytes).map_err(|error| Status::internal(error.to_string()))
}
