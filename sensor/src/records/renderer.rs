//! Formats records as lines of text.

use super::{
    EveFlow, Record, RecordContext, RecordFormat, escaping,
    eve::{evidence_event, transaction_event},
    zeek::ConnRow,
};
use netguard_detect::flow::FlowEndReason;

/// Formats records in one format. Its buffers are reused from one record to the next.
#[derive(Debug)]
pub struct RecordRenderer {
    format: RecordFormat,
    line: Vec<u8>,
    row: String,
}

impl RecordRenderer {
    #[must_use]
    pub fn new(format: RecordFormat) -> Self {
        Self { format, line: Vec::new(), row: String::new() }
    }

    /// Returns the record's line with its line feed; `None` if the format does not have such records.
    pub fn render(&mut self, record: &Record, context: &RecordContext<'_>) -> Option<&[u8]> {
        self.line.clear();
        match (record, self.format) {
            // Readers add up the volumes of flows, so a flow is written only when it has ended, as by Suricata and
            // Zeek.
            (Record::Flow(flow), _) if flow.summary.reason == FlowEndReason::Active => {}
            (Record::Flow(flow), RecordFormat::Eve) => {
                escaping::write_line(&EveFlow::of(flow, context), &mut self.line);
            }
            (Record::Flow(flow), RecordFormat::ZeekJson) => {
                escaping::write_line(&ConnRow::of(flow, context), &mut self.line);
            }
            (Record::Flow(flow), RecordFormat::Zeek) => {
                self.row.clear();
                ConnRow::of(flow, context).write_row(&mut self.row);
                self.line.extend_from_slice(self.row.as_bytes());
            }
            (Record::Evidence(at, record), RecordFormat::Eve) => {
                escaping::write_line(&evidence_event(*at, record), &mut self.line);
            }
            (Record::Transaction(transaction), RecordFormat::Eve) => {
                escaping::write_line(&transaction_event(transaction, context), &mut self.line);
            }
            (Record::Evidence(..) | Record::Transaction(_), _) => {}
        }
        (!self.line.is_empty()).then_some(self.line.as_slice())
    }
}
