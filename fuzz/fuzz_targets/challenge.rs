//! Reads the cookies, tickets and paths of visitors: without a ticket of ours, no request of a blocked source passes.
#![cfg_attr(fuzzing, no_main)]

use netguard_challenge::{Demand, Gate, Request, Verdict};
use netguard_core::{decision::DecisionId, net::AddressSet, policy::Site, time::Timestamp};
use netguard_fuzz::fuzz_target;

fuzz_target!(|input: &[u8]| {
    let text = String::from_utf8_lossy(input);
    let mut lines = text.lines();
    let [cookies, host, method, target, agent, accept] = [(); 6].map(|()| lines.next().unwrap_or_default());
    let request = Request { host, method, target, agent, accept, languages: accept, cookies };
    let mut gate = Gate::new(1);
    gate.configure([("*.example.org".to_owned(), Site::default())].into(), &["key"]);
    let (client, now) = ([192, 0, 2, 1].into(), Timestamp::from_secs(1_000));
    assert_ne!(gate.decide(client, &request, Demand::Blocked(DecisionId(1)), now), Verdict::Pass);
    gate.decide(client, &request, Demand::Always, now);
    if let Some(set) = AddressSet::from_bytes(input) {
        assert_eq!(AddressSet::from_bytes(&set.to_bytes()), Some(set));
    }
});
