//! Tests full sets and large numbers of changes.

use crate::{
    iptables::{PORT, SERVICES, enforce, enforcing, has_tools, on_host, outside},
    namespaces::{Namespaces, async_inside, echo},
};
use netguard_core::plan::{Action, Element};
use netguard_responder::{
    backend::{Backend as _, BackendError, iptables::Variant},
    conformance::{block, desired, now, seconds_from_now},
};

#[test]
fn a_full_set_excludes_the_elements_that_do_not_fit() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    async_inside(&namespaces.host, || async {
        let mut backend = enforcing(Variant::Nft).with_max_elements(16);
        let wanted: Vec<_> = (0..20_u8).map(|host| block(&format!("192.0.2.{host}"))).collect();
        let add = |elements: &[Element]| -> Vec<Action> {
            elements
                .iter()
                .map(|&element| Action::Add { element, expires_at: seconds_from_now(60) })
                .collect()
        };
        backend.survey(now()).await.unwrap();
        let refused = backend.apply(&add(&wanted), now()).await;
        assert!(matches!(refused, Err(BackendError::SetFull { without: 4, max: 16 })), "{refused:?}");
        assert!(backend.survey(now()).await.unwrap().actual.elements.is_empty());
        let (excluded, accepted): (Vec<_>, Vec<_>) =
            wanted.iter().copied().partition(|element| backend.unsupported_reason(element).is_some());
        assert_eq!(excluded, wanted[16..]);
        assert!(backend.unsupported_reason(&excluded[0]).unwrap().contains("full"));
        backend.apply(&add(&accepted), now()).await.unwrap();
        assert_eq!(backend.survey(now()).await.unwrap().actual.elements.len(), 16);
    });
}

#[test]
fn many_changes_replace_a_set_and_keep_its_counters() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    echo(&namespaces.host, PORT);
    let client = outside(&namespaces);
    let many = |from: u32| -> Vec<_> {
        (from..from + 3000)
            .map(|number| {
                (
                    Element::block(netguard_core::net::Prefix::host(
                        std::net::Ipv4Addr::from(0x0b00_0000 + number).into(),
                    )),
                    seconds_from_now(600),
                )
            })
            .collect()
    };
    let first = [&many(0)[..], &[(block("10.77.1.2"), seconds_from_now(600))]].concat();
    enforce(&namespaces, Variant::Legacy, desired(&first));
    assert!(client.tcp(SERVICES[0], PORT).is_none());
    let stopped = || {
        async_inside(&namespaces.host, || async { enforcing(Variant::Legacy).top_stopped(3).await.unwrap() })
    };
    let before = stopped();
    assert!(matches!(before[..], [(element, _)] if element == block("10.77.1.2")), "{before:?}");
    // 3,000 elements are removed and 3,000 added. One stays, with a later expiry.
    let second = [&many(3000)[..], &[(block("10.77.1.2"), seconds_from_now(900))]].concat();
    enforce(&namespaces, Variant::Legacy, desired(&second));
    assert_eq!(stopped(), before);
    assert!(!on_host(&namespaces, "ipset list -n").contains("-new"));
    // A few changes are applied one by one: the element is removed, and added again with a new counter.
    enforce(&namespaces, Variant::Legacy, desired(&many(3000)));
    enforce(&namespaces, Variant::Legacy, desired(&second));
    assert_eq!(stopped(), []);
}
