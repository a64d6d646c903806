//! The `tc` filters of an interface, as `tc filter show` lists them. aya can neither list them nor use other chains.

use crate::{Direction, netlink::request};
use netguard_netlink::message::{attribute, encode, u32_at};
use std::{
    io,
    os::fd::{AsRawFd as _, BorrowedFd},
};

/// Every version recognises the filters of other versions by this name.
const NAME: &[u8] = b"netguard\0";
/// Far from the handle 1, which other software replaces without looking.
const FIRST_HANDLE: u32 = 0x6e67_0000;
/// Priority 1, for all protocols. Among the BPF filters of one priority, the newest runs first.
const PRIORITY_AND_PROTOCOL: u32 = 1 << 16 | 3_u16.to_be() as u32;

// From linux/rtnetlink.h, linux/pkt_cls.h and linux/pkt_sched.h.
const HEADER_BYTES: usize = 20;
const CLSACT_HANDLE: u32 = 0xffff_0000;
const CLSACT_PARENT: u32 = 0xffff_fff1;
const TCA_CHAIN: u16 = 11;
const TCA_BPF_FD: u16 = 6;
const TCA_BPF_NAME: u16 = 7;
const TCA_BPF_FLAGS: u16 = 8;
const TCA_BPF_ID: u16 = 11;
const DIRECT_ACTION: u32 = 1;
const BPF: &[u8] = b"bpf\0";

/// A `tc` filter.
pub(crate) struct Classifier {
    handle: u32,
    /// The id of its program, if it has one.
    pub(crate) program: Option<u32>,
    pub(crate) is_ours: bool,
}

impl Classifier {
    fn parse(message: &[u8]) -> Option<Self> {
        // The handle 0 is the heading of a priority.
        let handle = u32_at(message, 8).filter(|handle| *handle != 0)?;
        let attributes = message.get(HEADER_BYTES..)?;
        let is_bpf = attribute(attributes, libc::TCA_KIND) == Some(BPF);
        let options = attribute(attributes, libc::TCA_OPTIONS).filter(|_| is_bpf).unwrap_or_default();
        let program = attribute(options, TCA_BPF_ID).and_then(|id| u32_at(id, 0));
        Some(Self { handle, program, is_ours: attribute(options, TCA_BPF_NAME) == Some(NAME) })
    }
}

/// A list of filters.
pub(crate) struct Chain {
    pub(crate) interface: u32,
    pub(crate) direction: Direction,
    pub(crate) number: u32,
}

impl Chain {
    /// Returns the chain that packets pass.
    pub(crate) const fn main(interface: u32, direction: Direction) -> Self {
        Self { interface, direction, number: 0 }
    }

    /// Returns the filters in the order in which they run.
    pub(crate) fn list(&self) -> io::Result<Vec<Classifier>> {
        let messages = request(libc::RTM_GETTFILTER, libc::NLM_F_DUMP, &self.message(0, 0))?;
        Ok(messages.iter().filter_map(|message| Classifier::parse(message)).collect())
    }

    pub(crate) fn ours(&self) -> io::Result<Vec<Classifier>> {
        Ok(self.list()?.into_iter().filter(|filter| filter.is_ours).collect())
    }

    pub(crate) fn add_first(&self, program: BorrowedFd<'_>) -> io::Result<()> {
        let qdisc = [self.header(CLSACT_HANDLE, CLSACT_PARENT, 0), encode(libc::TCA_KIND, b"clsact\0")];
        request(libc::RTM_NEWQDISC, libc::NLM_F_CREATE, &qdisc.concat()).map_err(|error| {
            self.refusal(&error, "the qdisc clsact", "sch_ingress", "the qdisc `ingress`")
        })?;

        let highest = self.ours()?.iter().map(|filter| filter.handle).max();
        let handle = highest.map_or(FIRST_HANDLE, |handle| handle.wrapping_add(1));
        let options = [
            encode(TCA_BPF_FD, &program.as_raw_fd().to_ne_bytes()),
            encode(TCA_BPF_NAME, NAME),
            encode(TCA_BPF_FLAGS, &DIRECT_ACTION.to_ne_bytes()),
        ];
        let mut filter = self.message(handle, PRIORITY_AND_PROTOCOL);
        filter.extend(encode(libc::TCA_OPTIONS, &options.concat()));
        request(libc::RTM_NEWTFILTER, libc::NLM_F_CREATE | libc::NLM_F_EXCL, &filter)
            .map_err(|error| self.refusal(&error, "a tc filter", "cls_bpf", "another kind at priority 1"))?;
        Ok(())
    }

    pub(crate) fn remove(&self, filter: &Classifier) -> io::Result<()> {
        match request(libc::RTM_DELTFILTER, 0, &self.message(filter.handle, PRIORITY_AND_PROTOCOL)) {
            // During `panic`, two processes remove the same filters.
            Err(error) if self.list()?.iter().any(|other| other.handle == filter.handle) => Err(error),
            _ => Ok(()),
        }
    }

    fn refusal(&self, error: &io::Error, added: &str, module: &str, conflict: &str) -> io::Error {
        let advice = match error.raw_os_error() {
            Some(libc::ENOENT) => format!("; try `modprobe {module}`"),
            Some(libc::EINVAL) => format!("; check with `tc` whether it has {conflict}"),
            _ => String::new(),
        };
        io::Error::new(error.kind(), format!("interface {} refused {added}: {error}{advice}", self.interface))
    }

    fn message(&self, handle: u32, info: u32) -> Vec<u8> {
        let parent = match self.direction {
            Direction::Ingress => 0xffff_fff2,
            Direction::Egress => 0xffff_fff3,
        };
        let chain = encode(TCA_CHAIN, &self.number.to_ne_bytes());
        [self.header(handle, parent, info), chain, encode(libc::TCA_KIND, BPF)].concat()
    }

    /// Returns a `struct tcmsg`.
    fn header(&self, handle: u32, parent: u32, info: u32) -> Vec<u8> {
        [0, self.interface, handle, parent, info].map(u32::to_ne_bytes).concat()
    }
}
