//! A connection as russh expects it, although the first lines were already exchanged.

use crate::{
    dialogue::MAX_LINE,
    driver::Stream,
    wire::{take_counted, take_until, text},
};
use md5::{Digest as _, Md5};
use netguard_persona::{Observation, Visit};
use std::{
    io::{self, Cursor},
    pin::Pin,
    task::{Context, Poll, ready},
};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, Chain, ReadBuf};

const KEXINIT: u8 = 20;

/// Returns the HASSH of a peer and the algorithms that it covers, from the peer's first line and packet.
#[must_use]
pub fn hassh(mut start: &[u8]) -> Option<(String, String)> {
    take_until(&mut start, b'\n')?;
    let [_, KEXINIT, payload @ ..] = take_counted(&mut start, 4)? else { return None };
    let mut lists = payload.get(16..)?;
    let lists: Vec<_> = (0..8).map(|_| take_counted(&mut lists, 4)).collect::<Option<_>>()?;
    let algorithms = lists.into_iter().step_by(2).map(text).collect::<Vec<_>>().join(";");
    Some((format!("{:032x}", u128::from_be_bytes(Md5::digest(&algorithms).into())), algorithms))
}

/// Repeats the received bytes, omits the sent ones, and reports the client's algorithms, which russh does not expose.
pub(super) struct Resumed {
    stream: Chain<Cursor<Vec<u8>>, Box<dyn Stream>>,
    already_sent: usize,
    /// The client's bytes, until they contain its algorithms.
    start: Option<Vec<u8>>,
    visit: Visit,
}

impl Resumed {
    pub(super) fn new(stream: Box<dyn Stream>, already_sent: usize, received: Vec<u8>, visit: Visit) -> Self {
        Self { stream: Cursor::new(received).chain(stream), already_sent, start: Some(Vec::new()), visit }
    }
}

impl AsyncRead for Resumed {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context,
        buffer: &mut ReadBuf,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(context, buffer))?;
        if let Some(mut start) = self.start.take() {
            start.extend(buffer.filled().iter().skip(before).take(MAX_LINE - start.len()));
            match hassh(&start) {
                Some((hassh, algorithms)) => self.visit.report(Observation::Algorithms { hassh, algorithms }),
                None => self.start = (start.len() < MAX_LINE).then_some(start),
            }
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Resumed {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let omitted = self.already_sent.min(bytes.len());
        if omitted > 0 {
            self.already_sent -= omitted;
            return Poll::Ready(Ok(omitted));
        }
        Pin::new(self.stream.get_mut().1).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context) -> Poll<io::Result<()>> {
        Pin::new(self.stream.get_mut().1).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context) -> Poll<io::Result<()>> {
        Pin::new(self.stream.get_mut().1).poll_shutdown(context)
    }
}
