//! The macro that declares the format of a type.

/// Declares how all versions store a struct or an enum.
///
/// Fields and variants are written in the order in which they are listed, each with its format. All that the type
/// has must be named. `derived` lists the fields that are not stored because they are computed from the rest.
///
/// * `#[since(5, absent = value)]` marks a field that the versions before 5 do not have. They read it as `value`,
///   and refuse to write any other value, unless `drops_others = true` follows.
/// * `#[until(7, absent = value)]` does the same for the versions after 7.
/// * `#[since(5)]` marks a variant that the versions before 5 refuse. The number of a variant is its position, so
///   a new one is listed last.
///
/// `Type as Marker` declares the format for a marker type, which a hand-written format of `Type` then uses. Such an
/// enum lists under `without` the variants that it refuses in all versions.
macro_rules! stored {
    (struct $domain:ident($type:ty)) => {
        impl $crate::stored::format::Format for $domain {
            type Domain = Self;

            fn write<W: $crate::stored::format::Writer>(
                value: &Self,
                version: u16,
                writer: &mut W,
            ) -> Result<(), W::Error> {
                stored!(@format $type, write(&value.0, version, writer))
            }

            fn read<'de, R: serde::de::SeqAccess<'de>>(version: u16, reader: &mut R) -> Result<Self, R::Error> {
                stored!(@format $type, read(version, reader)).map(Self)
            }
        }

        #[cfg(test)]
        impl $crate::stored::tests::Sample for $domain {
            fn samples(version: u16, numbers: &mut $crate::stored::tests::Numbers) -> Vec<Self> {
                stored!(@samples $type, version, numbers).into_iter().map(Self).collect()
            }
        }
    };
    ($keyword:ident $domain:ident { $($members:tt)* } $($lists:tt)*) => {
        stored! { $keyword $domain as $domain { $($members)* } $($lists)* }
    };
    (
        struct $domain:ident as $format:ident {
            $(
                $(#[$mark:ident($limit:literal, absent = $absent:expr $(, drops_others = $drops:literal)?)])?
                $field:ident: $type:ty
            ),* $(,)?
        }
        $(derived { $($computed:ident),* $(,)? })?
    ) => {
        impl $crate::stored::format::Format for $format {
            type Domain = $domain;

            fn write<W: $crate::stored::format::Writer>(
                value: &$domain,
                version: u16,
                writer: &mut W,
            ) -> Result<(), W::Error> {
                let $domain { $($field,)* $($($computed: _,)*)? } = value;
                $($(
                    if !stored!(@has version, $mark $limit) $(&& !$drops)? {
                        let absent: <$type as $crate::stored::format::Format>::Domain = $absent;
                        if *$field != absent {
                            return Err(W::refuse(stored!(@needs_upgrade $domain.$field)));
                        }
                    }
                )?)*
                $(
                    if stored!(@has version $(, $mark $limit)?) {
                        stored!(@format $type, write($field, version, writer))?;
                    }
                )*
                Ok(())
            }

            fn read<'de, R: serde::de::SeqAccess<'de>>(version: u16, reader: &mut R) -> Result<$domain, R::Error> {
                Ok($domain {
                    $($field: match version {
                        $(_ if !stored!(@has version, $mark $limit) => $absent,)?
                        _ => stored!(@format $type, read(version, reader))?,
                    },)*
                    $($($computed: Default::default(),)*)?
                })
            }
        }

        #[cfg(test)]
        impl $crate::stored::tests::Sample for $format {
            fn samples(version: u16, numbers: &mut $crate::stored::tests::Numbers) -> Vec<$domain> {
                $(
                    if stored!(@has version $(, $mark $limit)?) {
                        numbers.name(&[stringify!($field)]);
                    }
                )*
                $(let $field = match version {
                    $(_ if !stored!(@has version, $mark $limit) => vec![$absent],)?
                    _ => stored!(@samples $type, version, numbers),
                };)*
                let most = [$($field.len()),*].into_iter().max().unwrap_or_default();
                let sample = |n: usize| $domain {
                    $($field: $field[n % $field.len()].clone(),)*
                    $($($computed: Default::default(),)*)?
                };
                (0..most).map(sample).collect()
            }
        }
    };
    (
        enum $domain:ident as $format:ident {
            $(
                $(#[since($first:literal)])?
                $variant:ident $({ $($field:ident: $type:ty),* $(,)? })? $(($($inner:ident: $inner_type:ty),+))?
            ),* $(,)?
        }
        $(without { $($refused:ident),* $(,)? })?
    ) => {
        const _: () = {
            #[allow(clippy::enum_variant_names, reason = "the names are those of the stored type")]
            enum Number { $($variant),* }

            #[allow(unused_variables, reason = "an enum without fields and marks does not need the version")]
            impl $crate::stored::format::Format for $format {
                type Domain = $domain;

                fn write<W: $crate::stored::format::Writer>(
                    value: &$domain,
                    version: u16,
                    writer: &mut W,
                ) -> Result<(), W::Error> {
                    match value {
                        $($domain::$variant $({ $($field),* })? $(($($inner),+))? => {
                            $(if version < $first {
                                return Err(W::refuse(stored!(@needs_upgrade $domain.$variant)));
                            })?
                            writer.put(&(Number::$variant as u32))?;
                            $($(stored!(@format $type, write($field, version, writer))?;)*)?
                            $($(stored!(@format $inner_type, write($inner, version, writer))?;)+)?
                            Ok(())
                        })*
                        $($($domain::$refused { .. } => Err(W::refuse(stored!(@needs_upgrade $domain.$refused))),)*)?
                    }
                }

                fn read<'de, R: serde::de::SeqAccess<'de>>(version: u16, reader: &mut R) -> Result<$domain, R::Error> {
                    let number: u32 = $crate::stored::format::next(reader)?;
                    $(if number == Number::$variant as u32 $(&& version >= $first)? {
                        return Ok($domain::$variant
                            $({ $($field: stored!(@format $type, read(version, reader))?),* })?
                            $(($(stored!(@format $inner_type, read(version, reader))?),+))?);
                    })*
                    Err(serde::de::Error::custom("unknown variant"))
                }
            }
        };

        #[cfg(test)]
        #[allow(unused_variables, reason = "an enum without fields and marks does not need the version")]
        impl $crate::stored::tests::Sample for $format {
            fn samples(version: u16, numbers: &mut $crate::stored::tests::Numbers) -> Vec<$domain> {
                let mut samples = Vec::new();
                $(if stored!(@has version $(, since $first)?) {
                    numbers.name(&[stringify!($variant), $($(stringify!($field)),*)?]);
                    $($(let $field = stored!(@samples $type, version, numbers);)*)?
                    $($(let $inner = stored!(@samples $inner_type, version, numbers);)+)?
                    let most = [1, $($($field.len(),)*)? $($($inner.len(),)+)?].into_iter().max().unwrap_or_default();
                    samples.extend((0..most).map(|n| {
                        $domain::$variant
                            $({ $($field: $field[n % $field.len()].clone()),* })?
                            $(($($inner[n % $inner.len()].clone()),+))?
                    }));
                })*
                samples
            }
        }
    };
    // Whether a version has the field or variant with this mark.
    (@has $version:ident) => { true };
    (@has $version:ident, since $first:literal) => { $version >= $first };
    (@has $version:ident, until $last:literal) => { $version <= $last };
    (@needs_upgrade $domain:ident.$member:ident) => {
        $crate::stored::convert::NeedsUpgrade(concat!(stringify!($domain), ".", stringify!($member)))
    };
    (@format $type:ty, $($call:tt)*) => { <$type as $crate::stored::format::Format>::$($call)* };
    (@samples $type:ty, $version:ident, $numbers:ident) => {
        <$type as $crate::stored::tests::Sample>::samples($version, $numbers)
    };
}
