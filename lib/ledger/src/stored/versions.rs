//! The types that coordinators log and send each other, in each version.

/// Version 3, as NetGuard 0.1.0 writes and reads it.
pub mod v3 {
    use crate::stored::in_version::InVersion;

    pub type Request = InVersion<crate::Request, 3>;
    pub type Applied = InVersion<crate::Applied, 3>;
}

/// Version 4, as NetGuard 0.2.0 writes and reads it.
pub mod v4 {
    use crate::stored::in_version::InVersion;

    pub type Request = InVersion<crate::Request, 4>;
    pub type Applied = InVersion<crate::Applied, 4>;
    pub type SignedIn = InVersion<crate::people::SignedIn, 4>;
}

/// Version 5, as NetGuard 0.3.0 writes and reads it.
pub mod v5 {
    use crate::stored::in_version::InVersion;

    pub type Request = InVersion<crate::Request, 5>;
    pub type Applied = InVersion<crate::Applied, 5>;
}

/// Version 6, as NetGuard 0.4.0 writes and reads it.
pub mod v6 {
    use crate::stored::in_version::InVersion;

    pub type Request = InVersion<crate::Request, 6>;
    pub type Applied = InVersion<crate::Applied, 6>;
}

/// Version 7, as NetGuard 0.5.0 writes and reads it.
pub mod v7 {
    use crate::stored::in_version::InVersion;

    pub type Request = InVersion<crate::Request, 7>;
    pub type Applied = InVersion<crate::Applied, 7>;
}

/// Version 8, which is not released.
pub mod v8 {
    use crate::stored::in_version::InVersion;

    pub type Request = InVersion<crate::Request, 8>;
    pub type Applied = InVersion<crate::Applied, 8>;
}
