//! A decoy in memory, whose delays take no time. It accepts the password `honey` at once.
#![allow(dead_code, reason = "each target uses some of this")]

use netguard_imitation::{Protocol, Servers};
use netguard_persona::{Machine, Persona, SourceMemory, Visit, Visitor};
use std::sync::LazyLock;
use tokio::{
    io::{AsyncWriteExt as _, DuplexStream, copy, duplex, sink, split},
    runtime::{Builder, Runtime},
};

fn persona() -> Persona {
    Persona::new([1; 32], 1_750_000_000, None)
}

pub(crate) fn visit() -> Visit {
    let machine = Machine::new(persona());
    machine.set_honeytokens(Box::new(|text| text.contains("honey")));
    let (peer, local) = (([192, 0, 2, 7], 40_000).into(), ([192, 0, 2, 1], 22).into());
    let visitor = Visitor { source: 7, peer, local, adaptive: true, memory: SourceMemory::default() };
    machine.visit(visitor, Box::new(drop))
}

/// Runs a client and its session until both have ended.
pub(crate) fn with_client<T>(protocol: Protocol, client: impl AsyncFnOnce(DuplexStream) -> T) {
    static SERVERS: LazyLock<Servers> = LazyLock::new(|| Servers::new(&persona(), None).expect("keys"));
    static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| {
        Builder::new_current_thread().enable_time().start_paused(true).build().expect("a runtime")
    });
    let (near, far) = duplex(1 << 20);
    RUNTIME.block_on(async { tokio::join!(client(near), SERVERS.serve(protocol, far, visit())) });
}

/// Sends the input at once, and in another session in small fragments.
pub(crate) fn send(protocol: Protocol, input: &[u8]) {
    for size in [usize::MAX, 1 + input.len() / 64] {
        with_client(protocol, async |stream| {
            let ((mut reader, mut writer), mut answers) = (split(stream), sink());
            let send = async {
                for fragment in input.chunks(size) {
                    writer.write_all(fragment).await?;
                    tokio::task::yield_now().await;
                }
                writer.shutdown().await
            };
            tokio::join!(send, copy(&mut reader, &mut answers))
        });
    }
}
