//! Detections and their subjects.

use crate::{
    detections::Detections,
    stored::{
        format::{Format, Writer, next},
        standard::Map,
    },
};
use netguard_core::{
    decision::{Detection, Score},
    kind::Kind,
    net::Prefix,
    subject::{Service, Subject, SubjectName},
    time::Timestamp,
};
use serde::de::SeqAccess;
use std::net::IpAddr;

stored! { struct Detections { latest: Map<u64, Detection>, made_so_far: u64 } }

stored! {
    struct Detection {
        subject: Subject,
        kinds: Vec<Kind>,
        score: Score,
        sensors: Vec<String>,
        sources: Vec<IpAddr>,
        reason: String,
        first_packet_at: Timestamp,
        detected_at: Timestamp,
        #[since(5, absent = Vec::new())]
        pack_techniques: Vec<String>,
    }
}

stored! {
    enum Subject {
        Source(address: IpAddr),
        Service(service: Service),
        Network(network: Prefix),
        Account(name: SubjectName),
        Host(name: SubjectName),
    }
}

impl Format for SubjectName {
    type Domain = Self;

    fn write<W: Writer>(name: &Self, _: u16, writer: &mut W) -> Result<(), W::Error> {
        writer.put(name.as_str())
    }

    fn read<'de, R: SeqAccess<'de>>(_: u16, reader: &mut R) -> Result<Self, R::Error> {
        next(reader).map(Self::from_stored)
    }
}
