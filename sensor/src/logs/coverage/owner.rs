//! Names the owner of a sign whose connection is still open. Responders find the owners of short ones.

use super::sockets;
use netguard_core::sign::Sign;
use netguard_daemon::host::owner_of;
use netguard_detect::packet::FiveTuple;

/// Adds the owner of a flow to its sign, if the socket is in this network namespace.
pub(crate) fn attribute(sign: &mut Sign, flow: &FiveTuple) {
    if let Some((user, group)) = sockets::owner(flow.protocol.0, flow.destination, flow.destination_port) {
        sign.owner = Sign::fit(&owner_of(user, group).to_string(), Sign::MAX_NAME);
    }
}
