//! The codec of all calls: that of prost, with buffers that begin small.

use prost::Message;
use std::marker::PhantomData;
use tonic::codec::{BufferSettings, Codec};
use tonic_prost::{ProstDecoder, ProstEncoder};

/// tonic would allocate 8 KiB for each stream and direction. A buffer grows to the largest message, and keeps that size.
const INITIAL_BYTES: usize = 128;
/// Waiting messages are joined up to this size.
const JOINED_BYTES: usize = 4 << 10;

/// Encodes `Sent` and decodes `Received`.
#[derive(Debug, Default)]
pub(crate) struct SmallBuffers<Sent, Received>(PhantomData<(Sent, Received)>);

impl<Sent, Received> Codec for SmallBuffers<Sent, Received>
where
    Sent: Message + 'static,
    Received: Message + Default + 'static,
{
    type Encode = Sent;
    type Decode = Received;
    type Encoder = ProstEncoder<Sent>;
    type Decoder = ProstDecoder<Received>;

    fn encoder(&mut self) -> Self::Encoder {
        ProstEncoder::new(BufferSettings::new(INITIAL_BYTES, JOINED_BYTES))
    }

    fn decoder(&mut self) -> Self::Decoder {
        ProstDecoder::new(BufferSettings::new(INITIAL_BYTES, JOINED_BYTES))
    }
}
