//! Lines that nginx writes about ordinary visitors of a shop. The same number always gives the same line, apart
//! from its time.

use crate::world::benchmark_address;
use std::fmt::Write as _;

/// Visitors, each with an address of the range for benchmarks (RFC 2544).
const VISITORS: u32 = 5_000;
const PAGES: &[(&str, u16, u32)] = &[
    ("/", 200, 18_204),
    ("/product/garden-chair-42", 200, 31_770),
    ("/product/watering-can-9?ref=spring", 200, 28_112),
    ("/static/css/shop.4c1f.css", 200, 48_120),
    ("/static/img/garden-chair-42.webp", 200, 91_442),
    ("/static/js/cart.77ab.js", 304, 0),
    ("/cart", 200, 9_012),
    ("/search?q=garden+chair&page=2", 200, 22_090),
    ("/favicon.ico", 404, 162),
    ("/checkout/address", 302, 0),
];
const AGENTS: &[&str] = &[
    "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36",
    "Mozilla/5.0 (iPhone; CPU iPhone OS 18_1 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.1 Mobile/15E148 Safari/604.1",
    "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0",
];

/// Adds the lines with these numbers to `text`. `time` is as access logs have it.
pub(crate) fn write(text: &mut String, numbers: std::ops::Range<u32>, time: &str) {
    for number in numbers {
        // Visitors take turns, each with another page every time.
        let (visitor, round) = (number % VISITORS, number / VISITORS);
        let address = benchmark_address(visitor);
        let page = PAGES.get((visitor as usize * 7 + round as usize) % PAGES.len());
        let agent = AGENTS.get(visitor as usize % AGENTS.len());
        let (Some((path, status, bytes)), Some(agent)) = (page, agent) else { continue };
        let _ = writeln!(
            text,
            "{address} - - [{time}] \"GET {path} HTTP/1.1\" {status} {bytes} \"https://shop.example/\" \"{agent}\""
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::logs::{KnownLine, Program};
    use netguard_detect::logs::{AccessFormat, read_line};

    #[test]
    fn each_line_is_an_ordinary_request() {
        let mut text = String::new();
        write(&mut text, 0..20_000, "24/Dec/2026:10:44:18 +0000");
        assert_eq!(text.lines().count(), 20_000);
        for line in text.lines() {
            let known = read_line(Program::Nginx, &AccessFormat::default(), line.as_bytes());
            assert!(matches!(known, KnownLine::Request(_)), "{line}");
        }
    }
}
