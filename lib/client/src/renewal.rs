//! Renews certificates long before they expire, each time with a new key.
//!
//! Invariants: a renewed identity is stored before it is used, and has the same cluster and role. If a renewal fails, the
//! old identity stays in use and the renewal is tried again, even after the certificate expired: a host that was
//! off for some days recovers by itself.

use crate::{
    backoff::Backoff,
    clock,
    identity::{Identity, IdentityDir, new_key},
};
use anyhow::Context as _;
use netguard_core::time::format_duration;
use std::{
    future::Future,
    path::PathBuf,
    sync::Arc,
    time::{Duration, SystemTime},
};
use tokio::{sync::watch, time::Instant};
use tokio_util::sync::CancellationToken;

/// The result of a renewal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RenewedCertificate {
    /// PEM, leaf first.
    pub cert_chain_pem: String,
    /// The CA bundle, if the answer contains one. Like this, all agents know a new CA before the old one is removed.
    pub ca_pem: Option<String>,
}

impl From<String> for RenewedCertificate {
    fn from(cert_chain_pem: String) -> Self {
        Self { cert_chain_pem, ca_pem: None }
    }
}

/// How long after its expiry an agent's certificate may still be renewed. It may do nothing else then. The same
/// time applies before the certificate becomes valid, for hosts whose clocks were wrong.
pub const RENEWAL_GRACE: Duration = Duration::from_secs(14 * 24 * 3600);
/// Shortest pause between two attempts.
const MIN_RETRY_DELAY: Duration = Duration::from_secs(1);
/// Longest pause between two attempts. Even an outage of an hour uses up little of a certificate that is valid for
/// 24 h.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(60);
/// The clock may jump after a suspension or by NTP, so it is checked at this interval.
const CLOCK_CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// If a new certificate is due for renewal immediately, this host's clock is wrong. Another certificate would not help,
/// so the next renewal waits for this part of the certificate's lifetime: an hour for agents. It is a part, because a
/// certificate that is valid for seconds may also have arrived late.
const WRONG_CLOCK_PAUSE_DIVISOR: u32 = 24;
/// Renewals are spread over this share of the lifetime before and after its half.
const JITTER: f64 = 0.1;

/// Renews the identity in the background until `stop`. `renew` sends a CSR (PKCS#10, DER) to the coordinator and
/// returns the certificate. The returned receiver has the identity in use; clients have to reconnect and servers to
/// reload when it changes.
pub fn start<F, R, Answer>(
    identity: Identity,
    directory: impl Into<PathBuf>,
    stop: CancellationToken,
    renew: F,
) -> watch::Receiver<Arc<Identity>>
where
    F: Fn(Vec<u8>) -> R + Send + Sync + 'static,
    R: Future<Output = anyhow::Result<Answer>> + Send,
    Answer: Into<RenewedCertificate>,
{
    start_with_trigger(identity, directory, watch::channel(0).1, stop, renew)
}

/// Does the same, and also renews the identity whenever `renew_now` changes.
pub fn start_with_trigger<F, R, Answer>(
    identity: Identity,
    directory: impl Into<PathBuf>,
    mut renew_now: watch::Receiver<u64>,
    stop: CancellationToken,
    renew: F,
) -> watch::Receiver<Arc<Identity>>
where
    F: Fn(Vec<u8>) -> R + Send + Sync + 'static,
    R: Future<Output = anyhow::Result<Answer>> + Send,
    Answer: Into<RenewedCertificate>,
{
    let directory = IdentityDir::at(directory);
    let (sender, receiver) = watch::channel(Arc::new(identity));
    tokio::spawn(async move {
        stop.run_until_cancelled(keep_renewed(&sender, &directory, &mut renew_now, &renew)).await;
    });
    receiver
}

/// Waits until the identity has to be renewed at once. Without a sender, only the time counts.
async fn triggered(renew_now: &mut watch::Receiver<u64>) {
    if renew_now.changed().await.is_err() {
        std::future::pending::<()>().await;
    }
}

async fn keep_renewed<F, R, Answer>(
    sender: &watch::Sender<Arc<Identity>>,
    directory: &IdentityDir,
    renew_now: &mut watch::Receiver<u64>,
    renew: &F,
) where
    F: Fn(Vec<u8>) -> R + Send + Sync,
    R: Future<Output = anyhow::Result<Answer>> + Send,
    Answer: Into<RenewedCertificate>,
{
    let mut is_new = false;
    loop {
        let current = sender.borrow().clone();
        let due = due_at(&current, rand::random_range(-JITTER..=JITTER));
        // `None` if the renewal is due, or if this host's clock is before the certificate's first day.
        let left = || due.duration_since(clock::now()).ok().filter(|_| current.not_before <= clock::now());
        let is_clock_wrong = is_new && left().is_none();
        let pause =
            if is_clock_wrong { current.lifetime() / WRONG_CLOCK_PAUSE_DIVISOR } else { Duration::ZERO };
        let earliest = Instant::now() + pause;
        loop {
            let wait = left().unwrap_or_default().max(earliest.saturating_duration_since(Instant::now()));
            if wait.is_zero() {
                break;
            }
            tokio::select! {
                () = tokio::time::sleep(wait.min(CLOCK_CHECK_INTERVAL).max(Duration::from_millis(1))) => {}
                () = triggered(renew_now) => break,
            }
        }
        let mut backoff = Backoff::between(MIN_RETRY_DELAY, MAX_RETRY_DELAY);
        loop {
            match renew_once(&current, directory, renew).await {
                Ok(new) => {
                    tracing::info!(identity = %new.spiffe, serial = %new.serial, "certificate renewed");
                    sender.send_replace(Arc::new(new));
                    is_new = true;
                    break;
                }
                Err(error) if current.is_expired(clock::now()) => {
                    tracing::error!(
                        error = format!("{error:#}"),
                        "{}",
                        describe_expiry(&current, clock::now())
                    );
                }
                Err(error) => {
                    tracing::warn!(
                        error = format!("{error:#}"),
                        "the certificate could not be renewed; trying again"
                    );
                }
            }
            backoff.wait().await;
        }
    }
}

/// Describes an expired certificate, and what to do about it.
#[must_use]
pub fn describe_expiry(identity: &Identity, now: SystemTime) -> String {
    let expired_for = now.duration_since(identity.not_after).unwrap_or_default();
    let (age, role) = (format_duration(expired_for.as_secs() / 60 * 60), &identity.spiffe.role);
    if role == "coordinator" {
        return format!("the certificate expired {age} ago and is replaced when the coordinator starts");
    }
    if expired_for <= RENEWAL_GRACE {
        return format!(
            "the certificate expired {age} ago and is renewed as soon as a coordinator can be reached"
        );
    }
    format!(
        "the certificate expired {age} ago, and can only be renewed for 14 days: check this host's clock; if it is right, \
         remove the identity and run `netguard {role} enroll --server HOST:7443 --id {}`",
        identity.spiffe.id
    )
}

/// Returns whether half of the certificate's lifetime has passed.
#[must_use]
pub fn is_due(identity: &Identity, now: SystemTime) -> bool {
    now >= due_at(identity, 0.0)
}

/// Returns the time for the renewal: after half of the lifetime, moved by the share `jitter` of it.
fn due_at(identity: &Identity, jitter: f64) -> SystemTime {
    identity.not_before + identity.lifetime().mul_f64((0.5 + jitter).clamp(0.0, 1.0))
}

/// Renews the identity once: generates a key, requests a certificate, and stores both.
pub async fn renew_once<F, R, Answer>(
    current: &Identity,
    directory: &IdentityDir,
    renew: &F,
) -> anyhow::Result<Identity>
where
    F: Fn(Vec<u8>) -> R,
    R: Future<Output = anyhow::Result<Answer>>,
    Answer: Into<RenewedCertificate>,
{
    let key = new_key()?;
    let answer = renew(key.csr_der).await?.into();
    let new = current
        .with_new_certificate(&key.key_pem, &answer.cert_chain_pem, answer.ca_pem.as_deref())
        .context("the coordinator's answer is not usable")?;
    let (stored, directory) = (new.clone(), directory.clone());
    tokio::task::spawn_blocking(move || directory.store(&stored))
        .await
        .context("the renewed identity was not stored")?
        .context("the renewed identity was not stored; check the disk")?;
    Ok(new)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{self, Ca};

    fn short(id: &str, seconds: u64) -> rcgen::CertificateParams {
        let mut params = testing::agent(id);
        params.not_before = time::OffsetDateTime::now_utc() - Duration::from_secs(1);
        params.not_after = params.not_before + Duration::from_secs(seconds);
        params
    }

    #[test]
    fn renewal_is_due_around_half_of_the_lifetime() {
        let identity = Ca::new().identity(&short("web-1", 1_000));
        let after = |jitter| due_at(&identity, jitter).duration_since(identity.not_before).unwrap().as_secs();
        assert_eq!([after(-0.1), after(0.0), after(0.1)], [400, 500, 600]);
        let is_due = |seconds| is_due(&identity, identity.not_before + Duration::from_secs(seconds));
        assert!(!is_due(499) && is_due(500));
    }

    #[test]
    fn the_message_about_an_expired_certificate_says_what_to_do() {
        let identity = Ca::new().agent("web-1");
        let day = Duration::from_secs(86_400);
        let after = |days| describe_expiry(&identity, identity.not_after + day * days);
        assert!(after(13).starts_with("the certificate expired 13d ago and is renewed"), "{}", after(13));
        assert!(after(15).contains("netguard sensor enroll --server HOST:7443 --id web-1"));
    }

    #[tokio::test]
    async fn a_certificate_is_renewed_with_a_new_key_and_stored() {
        let ca = Arc::new(Ca::new());
        let directory = tempfile::tempdir().unwrap();
        let first = ca.identity(&short("web-1", 4));
        first.store(directory.path()).unwrap();
        let stop = CancellationToken::new();
        let mut watch = start(first.clone(), directory.path(), stop.clone(), move |csr| {
            let ca = ca.clone();
            async move { Ok(ca.certify(&csr, short("web-1", 3_600))) }
        });
        tokio::time::timeout(Duration::from_secs(60), watch.changed()).await.unwrap().unwrap();
        let renewed = watch.borrow().clone();
        assert_ne!(renewed.key_pem, first.key_pem);
        assert!(renewed.not_after > first.not_after);
        assert_eq!(Identity::load(directory.path()).unwrap().serial, renewed.serial);
        stop.cancel();
    }

    #[tokio::test(start_paused = true)]
    async fn a_host_whose_clock_is_ahead_renews_only_once_an_hour() {
        let ca = Arc::new(Ca::new());
        let directory = tempfile::tempdir().unwrap();
        // By such a clock, every new certificate is as old as this one.
        let old = || {
            let mut params = short("web-1", 24 * 3_600);
            params.not_before -= Duration::from_secs(20 * 3_600);
            params.not_after -= Duration::from_secs(20 * 3_600);
            params
        };
        let (stop, began) = (CancellationToken::new(), Instant::now());
        let mut watch = start(ca.identity(&old()), directory.path(), stop.clone(), move |csr| {
            let ca = ca.clone();
            async move { Ok(ca.certify(&csr, old())) }
        });
        for hours in 0..3 {
            watch.changed().await.unwrap();
            assert_eq!(began.elapsed().as_secs() / 3_600, hours);
        }
        stop.cancel();
    }

    #[tokio::test(start_paused = true)]
    async fn a_short_certificate_that_arrives_late_is_renewed_again_at_once() {
        let ca = Arc::new(Ca::new());
        let directory = tempfile::tempdir().unwrap();
        let late = || {
            let mut params = short("web-1", 240);
            params.not_before -= Duration::from_secs(200);
            params.not_after -= Duration::from_secs(200);
            params
        };
        let (stop, began) = (CancellationToken::new(), Instant::now());
        let mut watch = start(ca.identity(&late()), directory.path(), stop.clone(), move |csr| {
            let ca = ca.clone();
            async move { Ok(ca.certify(&csr, late())) }
        });
        for _ in 0..3 {
            watch.changed().await.unwrap();
        }
        assert_eq!(began.elapsed().as_secs(), 20, "two pauses of ten seconds");
        stop.cancel();
    }

    #[tokio::test]
    async fn a_certificate_for_another_identity_is_refused() {
        let ca = Ca::new();
        let directory = tempfile::tempdir().unwrap();
        let first = ca.agent("web-1");
        first.store(directory.path()).unwrap();
        let store = IdentityDir::at(directory.path());
        let other = async |csr: Vec<u8>| Ok(ca.certify(&csr, testing::responder("web-2")));
        let error = renew_once(&first, &store, &other).await.unwrap_err();
        assert!(format!("{error:#}").contains("web-2"), "{error:#}");
        let foreign = Ca::new();
        let foreign = async |csr: Vec<u8>| Ok(foreign.certify(&csr, testing::agent("web-1")));
        assert!(renew_once(&first, &store, &foreign).await.is_err());
        assert_eq!(Identity::load(directory.path()).unwrap().serial, first.serial);
    }
}
