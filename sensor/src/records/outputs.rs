//! The outputs, and which records each of them gets.

use super::{
    ConnLog, Destination, FileSink, Framing, LineSink, Record, RecordContext, RecordFormat, RecordRenderer,
    RecordType, RecordsConfig, Rotation, SocketKind, SocketSink, StdoutSink, Unframed, WriteOutcome,
    settings::KEEP_BY_DEFAULT,
};
use std::collections::BTreeSet;

/// A destination for records, with its format.
#[derive(Debug)]
pub struct RecordOutput {
    rendering: RecordRenderer,
    types: BTreeSet<RecordType>,
    sink: Box<dyn LineSink>,
    /// Whether the last attempt to write failed.
    pub(super) is_failing: bool,
    pub(super) name: String,
}

impl RecordOutput {
    #[must_use]
    pub fn new(
        format: RecordFormat,
        types: BTreeSet<RecordType>,
        sink: Box<dyn LineSink>,
        name: String,
    ) -> Self {
        Self { rendering: RecordRenderer::new(format), types, sink, is_failing: false, name }
    }

    /// Opens an output. One that cannot be opened is failing until it can.
    #[must_use]
    pub fn open(config: &RecordsConfig) -> Self {
        let framing: Box<dyn Framing> = match config.format {
            RecordFormat::Zeek => Box::new(ConnLog { now: netguard_evidence::now }),
            RecordFormat::Eve | RecordFormat::ZeekJson => Box::new(Unframed),
        };
        let path = config.path.clone().unwrap_or_default();
        let sink: Box<dyn LineSink> = match config.to {
            Destination::Stdout => Box::new(StdoutSink::new(framing)),
            Destination::UnixStream => Box::new(SocketSink::new(&path, SocketKind::Stream)),
            Destination::UnixDgram => Box::new(SocketSink::new(&path, SocketKind::Datagram)),
            Destination::File => {
                let rotation = Rotation {
                    size: config.rotate_size.map(|size| size.0),
                    every: config.rotate_every.as_ref().map(|every| every.0),
                    keep: config.keep.unwrap_or(KEEP_BY_DEFAULT),
                };
                Box::new(FileSink::open_or_retry(&path, rotation, framing))
            }
        };
        let name = match config.to {
            Destination::Stdout => "stdout".to_owned(),
            _ => path.display().to_string(),
        };
        Self::new(config.format, config.selected_types(), sink, name)
    }

    /// Whether records of a type are wanted.
    #[must_use]
    pub fn wants(&self, record: RecordType) -> bool {
        self.types.contains(&record)
    }

    /// Formats a record and passes it to the sink, if this output wants it.
    pub fn write(&mut self, record: &Record, context: &RecordContext<'_>) {
        if !self.wants(record.record_type()) {
            return;
        }
        if let Some(line) = self.rendering.render(record, context) {
            self.sink.write_line(line);
        }
    }

    pub fn flush(&mut self) -> WriteOutcome {
        self.sink.flush()
    }

    pub fn tick(&mut self) {
        self.sink.tick();
    }

    pub fn reopen(&mut self) {
        self.sink.reopen();
    }

    pub fn close(&mut self) -> WriteOutcome {
        self.sink.close()
    }
}

/// All outputs of a sensor.
#[derive(Debug, Default)]
pub struct RecordOutputs(pub Vec<RecordOutput>);

impl RecordOutputs {
    /// Opens all configured outputs.
    #[must_use]
    pub fn open(configured: &[RecordsConfig]) -> Self {
        Self(configured.iter().map(RecordOutput::open).collect())
    }

    /// Returns the types of records that at least one output wants.
    #[must_use]
    pub fn types(&self) -> BTreeSet<RecordType> {
        self.0.iter().flat_map(|output| &output.types).copied().collect()
    }
}
