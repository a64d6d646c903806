//! Prints lines for people, to a terminal or a pipe.
//!
//! Invariant: a reader that closes the pipe early, as `head` does, neither ends a command nor causes an error message.

use std::io;

/// Writes a line to standard output like `println!`, but does not panic if that is closed.
#[macro_export]
macro_rules! say {
    ($($words:tt)*) => {{
        use std::io::Write as _;
        // An error means that standard output is closed.
        let _ = writeln!(std::io::stdout(), $($words)*);
    }};
}

/// Writes a message to standard error like `eprintln!`, but does not panic if that is closed.
#[macro_export]
macro_rules! remark {
    ($($words:tt)*) => {{
        use std::io::Write as _;
        // An error means that standard error is closed.
        let _ = writeln!(std::io::stderr(), $($words)*);
    }};
}

/// Returns the result of a command that only writes to standard output. It is no failure if the reader has closed that.
///
/// Errors: all other errors of `written`.
pub fn ignore_closed_pipe(written: anyhow::Result<()>) -> anyhow::Result<()> {
    let left = |error: &anyhow::Error| {
        let mut causes = error.chain().filter_map(|cause| cause.downcast_ref::<io::Error>());
        causes.any(|error| error.kind() == io::ErrorKind::BrokenPipe)
    };
    written.or_else(|error| if left(&error) { Ok(()) } else { Err(error) })
}

#[cfg(test)]
mod tests {
    use super::*;
    use anyhow::Context as _;

    #[test]
    fn only_a_closed_pipe_is_no_failure() {
        let failed = |kind: io::ErrorKind| Err::<(), _>(io::Error::from(kind)).context("cannot write");
        assert!(ignore_closed_pipe(failed(io::ErrorKind::BrokenPipe)).is_ok());
        assert!(ignore_closed_pipe(failed(io::ErrorKind::StorageFull)).is_err());
        assert!(ignore_closed_pipe(Ok(())).is_ok());
    }
}
