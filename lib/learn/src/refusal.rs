//! The reasons for which a training gives no model.

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    #[error("a training needs {0}")]
    TooLittle(String),
    #[error("nearly all windows are alike, so they do not show how much the fleet usually varies")]
    Alike,
    #[error("a network's weights left the range of numbers; try another seed")]
    Diverged,
    #[error("the training was stopped")]
    Stopped,
}
