//! A list to which values can be added through a shared reference, while others read it.

use std::cell::OnceCell;

/// Values in the order in which they were added.
#[derive(Debug, Clone)]
pub(super) struct Late<T>(OnceCell<Box<Link<T>>>);

#[derive(Debug, Clone)]
struct Link<T> {
    value: T,
    next: Late<T>,
}

impl<T> Default for Late<T> {
    fn default() -> Self {
        Self(OnceCell::new())
    }
}

impl<T> Late<T> {
    /// Most values. One expression of `CrowdSec`'s hub adds two.
    pub(super) const MAX: usize = 64;

    /// Adds a value, and returns it. Returns `None` if the list is full.
    pub(super) fn push(&self, value: T) -> Option<&T> {
        let mut list = self;
        for _ in 0..Self::MAX {
            match list.0.get() {
                Some(link) => list = &link.next,
                None => {
                    return Some(
                        &list.0.get_or_init(|| Box::new(Link { value, next: Self::default() })).value,
                    );
                }
            }
        }
        None
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.get().is_none()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &T> {
        std::iter::successors(self.0.get(), |link| link.next.0.get()).map(|link| &link.value)
    }

    pub(super) fn into_values(self) -> impl Iterator<Item = T> {
        let mut rest = self;
        std::iter::from_fn(move || {
            let link = std::mem::take(&mut rest).0.into_inner()?;
            rest = link.next;
            Some(link.value)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_can_be_read_while_others_are_added() {
        let list = Late::default();
        let first = list.push(1).unwrap();
        let second = list.push(2).unwrap();
        assert_eq!((*first, *second, list.iter().count()), (1, 2, 2));
        assert!((2..Late::<i32>::MAX).all(|_| list.push(3).is_some()));
        assert!(list.push(4).is_none(), "the list is full");
        assert_eq!(list.into_values().filter(|value| *value < 3).collect::<Vec<_>>(), [1, 2]);
    }
}
