//! What the hooks do besides following the responder's answers.

use super::{
    INNOCENT, proxy,
    visitor::{send_from, wait_for},
};
use crate::namespaces::{Namespaces, has_tools_and, inside};
use netguard_access::Proxy;
use std::{fs, net::TcpListener};

#[test]
fn apache_pauses_after_a_timeout_and_logs_it() {
    if !has_tools_and(&["apache2", "setpriv"]) {
        return;
    }
    let namespaces = Namespaces::new();
    namespaces.more_outside(10..=10);
    let directory = tempfile::tempdir().unwrap();
    let (dir, outside) = (directory.path(), namespaces.outside.as_str());
    inside(&namespaces.host, || {
        // The kernel accepts connections for a responder that is frozen.
        let frozen = TcpListener::bind(Proxy::USUAL_RESPONDER).unwrap();
        let _apache = proxy::start(Proxy::Apache, dir, None);
        wait_for(outside, INNOCENT, "", "200", dir);
        for _ in 0..5 {
            assert_eq!(
                send_from(outside, INNOCENT, "GET / HTTP/1.0\r\n\r\n".to_owned()).unwrap().status,
                "200"
            );
        }
        frozen.set_nonblocking(true).unwrap();
        // On a busy machine, the pause can end once among these requests.
        let queries = frozen.incoming().map_while(Result::ok).count();
        assert!((1..=2).contains(&queries), "{queries} of 6 requests have waited");
    });
    let log = fs::read_to_string(dir.join("error.log")).unwrap();
    assert!(
        log.lines().any(|line| line.contains("NetGuard was not queried") && line.contains("timeout")),
        "{log}"
    );
}
