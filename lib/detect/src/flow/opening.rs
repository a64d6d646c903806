//! The sizes of the first messages of a connection, which show how a login ended also where it is encrypted.

/// Turns that are kept for each side: enough for a negotiation, a TLS handshake and a login in two steps.
const KEPT_TURNS: usize = 6;
/// Sizes are kept in units of this number of bytes, so that each fits into one byte: up to 1,020.
const UNIT: u32 = 4;

/// The payload of the first turns of one side, see [`super::turns`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct TurnSizes([u8; KEPT_TURNS]);

impl TurnSizes {
    /// Adds a segment to this side's turn in the exchange with this index.
    #[inline]
    pub(super) fn add(&mut self, exchange: usize, payload: u32) {
        if let Some(size) = self.0.get_mut(exchange) {
            *size = size.saturating_add(u8::try_from(payload.div_ceil(UNIT)).unwrap_or(u8::MAX));
        }
    }

    fn bytes(self, exchange: usize) -> u32 {
        self.0.get(exchange).map_or(0, |size| u32::from(*size) * UNIT)
    }
}

/// The first exchanges of a connection, by their index from 0. If the service sends first, its greeting is the answer to
/// an empty request. Sizes are rounded up to four bytes for each segment, and are 0 for messages that were not kept.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Opening {
    pub(super) requests: TurnSizes,
    pub(super) answers: TurnSizes,
}

impl Opening {
    pub(crate) fn request(&self, exchange: usize) -> u32 {
        self.requests.bytes(exchange)
    }

    pub(crate) fn answer(&self, exchange: usize) -> u32 {
        self.answers.bytes(exchange)
    }

    /// Whether the client of a TLS connection sent more after its hello than the end of the handshake, and got an answer.
    #[must_use]
    pub fn has_request_inside_tls(&self) -> bool {
        /// A key exchange and `Finished` have up to 160 bytes with the usual curves.
        const HANDSHAKE: u32 = 170;
        self.request(1) + self.request(2) > HANDSHAKE && self.answer(1) > 0
    }

    /// Creates an opening from the sizes of requests and their answers.
    #[cfg(test)]
    pub(crate) fn of(exchanges: &[(u32, u32)]) -> Self {
        let mut opening = Self::default();
        for (index, (request, answer)) in exchanges.iter().enumerate() {
            opening.requests.add(index, *request);
            opening.answers.add(index, *answer);
        }
        opening
    }
}
