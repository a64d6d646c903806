//! The macro that declares a type together with its conversion from a message.

/// Declares a struct, and how it is made of a message. A field without an expression is the message's field of that name.
/// `where` names values that several fields use.
macro_rules! shown {
    (
        $(#[$attribute:meta])*
        pub struct $name:ident from $message:ident: $source:ty $(where { $(let $local:pat = $initial:expr;)* })? {
            $($(#[$detail:meta])* $vis:vis $field:ident: $type:ty $(= $value:expr)?,)*
        }
    ) => {
        $(#[$attribute])*
        pub struct $name { $($(#[$detail])* $vis $field: $type),* }

        impl From<$source> for $name {
            fn from($message: $source) -> Self {
                $($(let $local = $initial;)*)?
                Self { $($field: shown!(@value $message.$field $(, $value)?)),* }
            }
        }
    };
    (@value $message:ident.$field:ident) => { $message.$field };
    (@value $message:ident.$field:ident, $value:expr) => { $value };
}
