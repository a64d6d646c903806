//! Carries out the steps of a dialogue on a connection.

use crate::{
    dialogue::{Dialogue, MAX_LINE, Step},
    fairness::reserve_memory,
};
use std::{
    future::poll_fn,
    io,
    pin::Pin,
    task::{Poll, ready},
};
use time::OffsetDateTime;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, ReadBuf};

/// The most bytes of an incomplete message. More end the session.
pub(crate) const MAX_PACKET: usize = 256 << 10;

/// A connection to a client.
pub trait Stream: AsyncRead + AsyncWrite + Unpin + Send + 'static {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send + 'static> Stream for T {}

/// Appends the next bytes to `input`, and holds no buffer while it waits. The end of the stream is an error.
pub(crate) async fn receive(stream: &mut dyn Stream, input: &mut Vec<u8>) -> io::Result<()> {
    poll_fn(|context| {
        let mut space = [0; 4096];
        let mut buffer = ReadBuf::new(&mut space);
        ready!(Pin::new(&mut *stream).poll_read(context, &mut buffer))?;
        input.extend_from_slice(buffer.filled());
        Poll::Ready(if buffer.filled().is_empty() {
            Err(io::ErrorKind::UnexpectedEof.into())
        } else {
            Ok(())
        })
    })
    .await
}

/// Takes the next step, after all other sessions had their turn. Advances `input` only if there is a step.
pub(crate) async fn next_step(dialogue: &mut dyn Dialogue, input: &mut &[u8]) -> Option<Step> {
    let mut rest = Some(*input).filter(|input| !input.is_empty())?;
    tokio::task::yield_now().await;
    dialogue.step(&mut rest, OffsetDateTime::now_utc()).inspect(|_| *input = rest)
}

async fn send(stream: &mut dyn Stream, step: &Step) -> io::Result<()> {
    stream.write_all(&step.output).await?;
    if let Some((delay, text)) = &step.delayed {
        tokio::time::sleep(*delay).await;
        stream.write_all(text.as_bytes()).await?;
    }
    stream.flush().await
}

/// Runs a dialogue until either side ends it. A client that does not read its answers is not read either.
pub(crate) async fn drive(stream: &mut dyn Stream, mut dialogue: Box<dyn Dialogue>) -> io::Result<()> {
    send(stream, &dialogue.start()).await?;
    let (mut input, mut reservation) = (Vec::new(), None);
    while input.len() <= MAX_PACKET {
        receive(stream, &mut input).await?;
        let mut rest = input.as_slice();
        while let Some(step) = next_step(&mut *dialogue, &mut rest).await {
            send(stream, &step).await?;
            if step.exit.is_some() {
                return stream.shutdown().await;
            }
        }
        if rest.len() < input.len() {
            input = rest.to_vec();
        }
        if input.len() + dialogue.held_bytes() > MAX_LINE && reservation.is_none() {
            reservation = Some(reserve_memory()?);
        }
    }
    Ok(())
}
