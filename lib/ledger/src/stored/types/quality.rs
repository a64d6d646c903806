//! The figures of quality.

use crate::{Quality, QualityCommand, QualityFigure, QualityMeasure, stored::standard::Map};
use netguard_core::alert::{AlertId, Verdict};

stored! {
    enum QualityMeasure {
        LatencyMedian, LatencyP99, FalseAlarms, Engagement, Believability, TechniqueConfirmed,
    }
}

stored! { struct QualityFigure { measure: QualityMeasure, kind: String, amount: u64, cases: u64 } }
stored! { struct Quality { fleet: Map<u64, Vec<QualityFigure>>, lab: Map<u64, Vec<QualityFigure>> } }

stored! {
    enum QualityCommand {
        Record { day: u64, figures: Vec<QualityFigure> },
        Import { figures: Vec<QualityFigure> },
        Resolve { id: AlertId, verdict: Verdict, technique: Option<(String, bool)> },
    }
}
