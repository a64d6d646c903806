//! A decoy in memory, whose delays take no time. It accepts the password `honey` at once.
#![allow(dead_code, reason = "each target uses some of this")]

use netguard_imitation::{Protocol, Servers};
use netguard_persona::{Machine, Persona, SourceMemory, Visit, Visitor};
use std::{
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher},
    sync::{Arc, LazyLock},
};
use tokio::{
    io::{AsyncWriteExt as _, DuplexStream, copy, duplex, sink, split},
    runtime::{Builder, Runtime},
};

fn persona() -> Persona {
    Persona::new([1; 32], 1_750_000_000, None)
}

/// Begins a visit. Making a machine takes far longer than most inputs, so they share one, each as a source of its own.
pub(crate) fn visit(input: &[u8]) -> Visit {
    static MACHINE: LazyLock<Arc<Machine>> = LazyLock::new(|| Machine::new(persona()));
    MACHINE.set_honeytokens(Box::new(|text| text.contains("honey")));
    let source = BuildHasherDefault::<DefaultHasher>::new().hash_one(input);
    let (peer, local) = (([192, 0, 2, 7], 40_000).into(), ([192, 0, 2, 1], 22).into());
    let visitor = Visitor { source, peer, local, adaptive: true, memory: SourceMemory::default() };
    MACHINE.visit(visitor, Box::new(drop))
}

/// Runs a client and its session until both have ended.
pub(crate) fn with_client<T>(protocol: Protocol, input: &[u8], client: impl AsyncFnOnce(DuplexStream) -> T) {
    static SERVERS: LazyLock<Servers> = LazyLock::new(|| Servers::new(&persona(), None).expect("keys"));
    static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| {
        Builder::new_current_thread().enable_time().start_paused(true).build().expect("a runtime")
    });
    let (near, far) = duplex(1 << 20);
    RUNTIME.block_on(async { tokio::join!(client(near), SERVERS.serve(protocol, far, visit(input))) });
}

/// Sends the input at once, and in another session in small fragments.
pub(crate) fn send(protocol: Protocol, input: &[u8]) {
    for size in [usize::MAX, 1 + input.len() / 64] {
        with_client(protocol, input, async |stream| {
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
