//! Memory for payload that is not parsed yet.

/// Maximum number of empty buffers kept for reuse.
const MAX_FREE: usize = 256;
/// Maximum capacity of a buffer that is kept for reuse. Larger ones are returned to the allocator.
const MAX_FREE_CAPACITY: usize = 4_096;
const MIN_CAPACITY: usize = 256;

/// The memory limit is reached.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Full;

/// A pool of buffers with a common memory limit. Empty buffers are reused, which avoids frequent allocations.
#[derive(Debug)]
pub(super) struct BufferPool {
    free: Vec<Vec<u8>>,
    /// Total capacity of all buffers, used and free.
    allocated: usize,
    limit: usize,
}

impl BufferPool {
    pub(super) fn new(limit: usize) -> Self {
        Self { free: Vec::new(), allocated: 0, limit }
    }

    pub(super) fn allocated(&self) -> usize {
        self.allocated
    }

    /// Appends bytes to a buffer, within the memory limit.
    pub(super) fn extend(&mut self, buffer: &mut Vec<u8>, bytes: &[u8]) -> Result<(), Full> {
        if buffer.capacity() == 0
            && let Some(free) = self.free.pop()
        {
            *buffer = free;
        }
        let needed = buffer.len() + bytes.len();
        if needed > buffer.capacity() {
            let capacity = needed.next_power_of_two().max(MIN_CAPACITY);
            let more = capacity - buffer.capacity();
            if self.allocated + more > self.limit {
                self.free.drain(..).for_each(|free| self.allocated -= free.capacity());
            }
            if self.allocated + more > self.limit {
                return Err(Full);
            }
            let before = buffer.capacity();
            buffer.reserve_exact(capacity - buffer.len());
            self.allocated += buffer.capacity() - before;
        }
        buffer.extend_from_slice(bytes);
        Ok(())
    }

    /// Returns a buffer to the pool.
    pub(super) fn release(&mut self, buffer: &mut Vec<u8>) {
        if buffer.capacity() == 0 {
            return;
        }
        let mut buffer = std::mem::take(buffer);
        if buffer.capacity() <= MAX_FREE_CAPACITY && self.free.len() < MAX_FREE {
            buffer.clear();
            self.free.push(buffer);
        } else {
            self.allocated -= buffer.capacity();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_buffers_together_respect_the_limit() {
        let mut buffers = BufferPool::new(16_384);
        let mut taken = Vec::new();
        loop {
            let mut buffer = Vec::new();
            if buffers.extend(&mut buffer, &[1; 900]).is_err() {
                break;
            }
            taken.push(buffer);
        }
        assert_eq!(taken.len(), 16);
        assert_eq!(buffers.allocated(), 16_384);
        taken.iter_mut().for_each(|buffer| buffers.release(buffer));
        // Free buffers are deallocated when their memory is needed.
        let mut large = Vec::new();
        assert_eq!(buffers.extend(&mut large, &[2; 10_000]), Ok(()));
        assert_eq!(buffers.allocated(), 16_384);
        buffers.release(&mut large);
        assert_eq!(buffers.allocated(), 0);
    }
}
