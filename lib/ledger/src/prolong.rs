//! Moves the end of decisions, and leaves their origin, reason and scope. Since version 8.

use super::{
    Ledger, MAX_UNDONE_DECISIONS, Outcome, Refusal,
    context::{Context, bad},
};
use netguard_core::decision::{Decision, DecisionId};
use std::time::Duration;

impl Ledger {
    /// Lets enforced decisions end `ttl_seconds` from now. None is shortened.
    pub(super) fn prolong(
        &mut self,
        context: &mut Context<'_>,
        ids: &[DecisionId],
        ttl_seconds: u64,
        reason: &str,
    ) -> Result<Outcome, Refusal> {
        context.check_text("reason", reason)?;
        let max = self.policy().max_ttl_seconds;
        if !(1..=max).contains(&ttl_seconds) {
            return Err(Refusal::Ttl { seconds: ttl_seconds, max });
        }
        if ids.len() > MAX_UNDONE_DECISIONS {
            return Err(bad(
                "a list of decisions to prolong",
                &format!("at most {MAX_UNDONE_DECISIONS} at once"),
            ));
        }
        let until = context.now.saturating_add(Duration::from_secs(ttl_seconds));
        let mut prolonged = Vec::new();
        for id in ids {
            let is_due_sooner = |live: &&Decision| !live.is_simulated() && live.expires_at < until;
            let Some(live) = self.decision(*id).filter(is_due_sooner).cloned() else { continue };
            let mut claims = self.claims_on(&live);
            if let Some(shown) = claims.first_mut() {
                shown.until = until;
            }
            let decision =
                Decision { kinds: live.kinds.clone(), expires_at: until, ..self.set_claims(&live, claims) };
            prolonged.push(self.reinsert_decision(context, decision));
        }
        Ok(if prolonged.is_empty() { Outcome::Unchanged } else { Outcome::Decisions(prolonged) })
    }
}
