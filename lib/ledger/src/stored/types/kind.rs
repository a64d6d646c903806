//! Kinds. They are stored by name since version 4, so that the rules of packs have one too.

use crate::stored::format::{Format, Writer, next};
use netguard_core::kind::Kind;
use serde::de::SeqAccess;

impl Format for Kind {
    type Domain = Self;

    fn write<W: Writer>(kind: &Self, version: u16, writer: &mut W) -> Result<(), W::Error> {
        if version == 3 {
            return KindNumber::write(kind, version, writer);
        }
        writer.put(kind.name())
    }

    fn read<'de, R: SeqAccess<'de>>(version: u16, reader: &mut R) -> Result<Self, R::Error> {
        if version == 3 {
            return KindNumber::read(version, reader);
        }
        let name: String = next(reader)?;
        Ok(Self::from_name(&name))
    }
}

/// A kind as version 3 stores it.
pub(in crate::stored) struct KindNumber;

stored! {
    enum Kind as KindNumber {
        SynFlood, UdpFlood, IcmpFlood, Amplification, TcpReflection, HttpFlood, SlowHttp, DhcpFlood, PortScan,
        PortSweep, HostSweep, ArpScan, ProtocolScan, ServiceProbe, BruteForce, PasswordSpray, WebSqli, WebXss,
        WebPathTraversal, WebRce, WebScan, Beacon, DnsTunnel, IcmpTunnel, Exfiltration, ArpSpoof, Anomaly,
        Intel, Decoy,
    }
    without {
        Rule, WebAttack, DecoyContact, Honeytoken, Model, GuessedLogin, MemberAttack, UnknownLogin,
        Compromised,
    }
}
