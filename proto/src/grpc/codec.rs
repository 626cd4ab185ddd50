//! A tonic codec that sends messages which are already encoded, and decodes through a function pointer.

use bytes::{Buf as _, BufMut as _, Bytes};
use tonic::Status;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};

use super::method::Decode;

pub(super) struct BytesCodec<M>(pub(super) Decode<M>);

impl BytesCodec<Bytes> {
    /// Leaves received messages encoded.
    pub(super) const RAW: Self = Self(Ok);
}

impl<M: Send + 'static> Codec for BytesCodec<M> {
    type Encode = Vec<u8>;
    type Decode = M;
    type Encoder = BytesEncoder;
    type Decoder = Self;

    fn encoder(&mut self) -> BytesEncoder {
        BytesEncoder
    }

    fn decoder(&mut self) -> Self {
        Self(self.0)
    }
}

impl<M> Decoder for BytesCodec<M> {
    type Item = M;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<M>, Status> {
        (self.0)(buffer.copy_to_bytes(buffer.remaining())).map(Some)
    }
}

pub(super) struct BytesEncoder;

impl Encoder for BytesEncoder {
    type Item = Vec<u8>;
    type Error = Status;

    fn encode(&mut self, message: Vec<u8>, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.put_slice(&message);
        Ok(())
    }
}
