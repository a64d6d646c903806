//! A fake coordinator that records requests and answers with fixed data, some of it hostile.

mod answers;
mod calls;

use netguard_client::testing::{self, Ca, coordinator};
use netguard_proto::v1::*;
use std::{mem, sync::Arc};
use tonic::Status as GrpcStatus;

pub(super) struct FakeCoordinator {
    pub(super) address: String,
    pub(super) server: coordinator::FakeCoordinator,
}

impl FakeCoordinator {
    /// Four hours before its decisions end, in seconds since the Unix epoch.
    pub(super) const PAST: u64 = 1_699_985_600;

    pub(super) async fn start() -> Self {
        Self::serve(None)
    }

    pub(super) async fn start_tls(ca: &Arc<Ca>) -> Self {
        let (fake, ca) = (Self::serve(Some(ca)), ca.clone());
        fake.server.answer("Renew", move |request: RenewRequest| {
            let certificate = ca.certify(&request.csr, testing::owner(28_800, 300));
            Ok(EnrollResponse { certificate, ..Default::default() })
        });
        fake
    }

    fn serve(ca: Option<&Ca>) -> Self {
        let server = coordinator::FakeCoordinator::start(ca);
        calls::answer_all(&server);
        Self { address: server.address.to_string(), server }
    }

    pub(super) fn blocks(&self) -> Vec<BlockRequest> {
        self.server.requests("Block")
    }

    pub(super) fn unblocks(&self) -> Vec<UnblockRequest> {
        self.server.requests("Unblock")
    }

    pub(super) fn policies(&self) -> Vec<ApplyPolicyRequest> {
        self.server.requests("ApplyPolicy")
    }

    pub(super) fn imports(&self) -> Vec<ImportRequest> {
        self.server.requests("Import")
    }

    pub(super) fn previews(&self) -> Vec<PreviewRequest> {
        self.server.requests("Preview")
    }

    pub(super) fn watches(&self) -> Vec<WatchRequest> {
        self.server.requests("Watch")
    }

    /// Returns the header and the bytes of each upload.
    pub(super) fn contents(&self) -> Vec<(ContentHeader, Vec<u8>)> {
        let mut contents = Vec::new();
        for part in self.server.requests::<AddContentRequest>("AddContent") {
            match part.of.unwrap() {
                add_content_request::Of::Header(header) => contents.push((header, Vec::new())),
                add_content_request::Of::Data(data) => contents.last_mut().unwrap().1.extend(data),
            }
        }
        contents
    }

    /// Returns the single entries, each as a list with one, and then the lists.
    pub(super) fn allowed(&self) -> Vec<ImportAllowlistRequest> {
        let as_list = |entry| ImportAllowlistRequest { entries: vec![entry], ..Default::default() };
        let single = self.server.requests("AddAllowlist").into_iter().map(as_list);
        single.chain(self.server.requests("ImportAllowlist")).collect()
    }

    /// From now on, event streams stay open after their two events.
    pub(super) fn hold_watches(&self) {
        self.server.hold("Watch");
    }

    /// Ends the next event stream without an event, as when the certificate expires.
    pub(super) fn expire_next_watch(&self) {
        let mut expires = true;
        self.server.stream("Watch", move |request| {
            let expired =
                GrpcStatus::unauthenticated("the certificate behind this stream is no longer valid");
            if mem::take(&mut expires) { Ok(vec![Err(expired)]) } else { calls::watch(request) }
        });
    }

    /// From now on, answers have a different value in each field.
    pub(super) fn answer_in_detail(&self) {
        calls::answer_in_detail(&self.server);
    }

    /// From now on, its clock starts at [`Self::PAST`], so that the clock of this host is years ahead.
    pub(super) fn answer_in_past(&self) {
        self.server.add_metadata("date", "Tue, 14 Nov 2023 18:13:20 GMT");
    }

    pub(super) fn answer_unavailable(&self) {
        for call in ["GetStatus", "Block", "CreateToken", "AddBouncer"] {
            self.server.answer(call, |()| Err::<(), _>(GrpcStatus::unavailable("no leader")));
        }
    }
}
