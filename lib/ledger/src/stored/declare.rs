//! The macro that declares stored forms.

/// Declares the form in which a version stores a type, and the conversions in both directions.
///
/// Fields and variants are written in the order in which they are listed, each with its stored type. All that
/// the domain type has must be named: `without` lists what this version does not have, with the value that
/// its absence stands for, and `derived` what is not stored because it is computed from the rest. Another
/// value of a field under `without` is refused.
macro_rules! stored {
    (
        $(#[$attribute:meta])*
        $vis:vis struct $name:ident for $domain:ty { $($field:ident: $type:ty),* $(,)? }
        $(without { $($newer:ident = $implied:expr),* $(,)? })?
        $(derived { $($computed:ident),* $(,)? })?
    ) => {
        $(#[$attribute])*
        #[derive(Debug, Clone, serde::Serialize)]
        $vis struct $name { $($field: $type),* }

        stored!(@read $name from fields { Ok(Self { $($field: $crate::stored::read::next(fields)?),* }) });

        impl TryFrom<&$domain> for $name {
            type Error = $crate::stored::NeedsUpgrade;

            fn try_from(domain: &$domain) -> Result<Self, Self::Error> {
                type Domain = $domain;
                let Domain { $($field,)* $($($newer,)*)? $($($computed: _,)*)? } = domain;
                $($(
                    if *$newer != $implied {
                        let what = concat!(stringify!($name), ".", stringify!($newer));
                        return Err($crate::stored::NeedsUpgrade(what));
                    }
                )*)?
                Ok(Self { $($field: $crate::stored::Stored::store($field)?),* })
            }
        }

        impl From<$name> for $domain {
            fn from(stored: $name) -> Self {
                type Domain = $domain;
                Domain {
                    $($field: $crate::stored::Stored::restore(stored.$field),)*
                    $($($newer: $implied,)*)?
                    $($($computed: Default::default(),)*)?
                }
            }
        }

        stored!(@convert $name for $domain);
        stored!(@sample $name { $($field: $type),* });
    };
    (
        $(#[$attribute:meta])*
        $vis:vis struct $name:ident($type:ty) for $domain:ty
    ) => {
        $(#[$attribute])*
        #[derive(Debug, Clone, serde::Serialize, serde::Deserialize)]
        $vis struct $name($type);

        impl TryFrom<&$domain> for $name {
            type Error = $crate::stored::NeedsUpgrade;

            fn try_from(domain: &$domain) -> Result<Self, Self::Error> {
                Ok(Self($crate::stored::Stored::store(&domain.0)?))
            }
        }

        impl From<$name> for $domain {
            fn from(stored: $name) -> Self {
                type Domain = $domain;
                Domain { 0: $crate::stored::Stored::restore(stored.0) }
            }
        }

        stored!(@convert $name for $domain);

        #[cfg(test)]
        impl $crate::stored::tests::Sample for $name {
            fn samples(numbers: &mut $crate::stored::tests::Numbers) -> Vec<Self> {
                <$type as $crate::stored::tests::Sample>::samples(numbers).into_iter().map(Self).collect()
            }
        }
    };
    (
        $(#[$attribute:meta])*
        $vis:vis enum $name:ident for $domain:ty {
            $($variant:ident $({ $($field:ident: $type:ty),* $(,)? })? $(($($inner:ident: $inner_type:ty),+))?),* $(,)?
        }
        $(without { $($newer:ident),* $(,)? })?
    ) => {
        $(#[$attribute])*
        #[derive(Debug, Clone, serde::Serialize)]
        $vis enum $name { $($variant $({ $($field: $type),* })? $(($($inner_type),+))?),* }

        stored!(@read $name from fields {
            #[allow(clippy::enum_variant_names, reason = "the names are those of the stored type")]
            enum Number { $($variant),* }
            let number: u32 = $crate::stored::read::next(fields)?;
            $(if number == Number::$variant as u32 {
                return Ok(Self::$variant
                    $({ $($field: $crate::stored::read::next(fields)?),* })?
                    $(($($crate::stored::read::next::<$inner_type, _>(fields)?),+))?);
            })*
            Err(serde::de::Error::custom("unknown variant"))
        });

        impl TryFrom<&$domain> for $name {
            type Error = $crate::stored::NeedsUpgrade;

            // Not `Self::Error`, since that can be a variant.
            fn try_from(domain: &$domain) -> Result<Self, $crate::stored::NeedsUpgrade> {
                type Domain = $domain;
                Ok(match domain {
                    $(Domain::$variant $({ $($field),* })? $(($($inner),+))? => {
                        Self::$variant
                            $({ $($field: $crate::stored::Stored::store($field)?),* })?
                            $(($($crate::stored::Stored::store($inner)?),+))?
                    })*
                    $($(Domain::$newer { .. } => {
                        let what = concat!(stringify!($name), ".", stringify!($newer));
                        return Err($crate::stored::NeedsUpgrade(what));
                    })*)?
                })
            }
        }

        impl From<$name> for $domain {
            fn from(stored: $name) -> Self {
                match stored {
                    $($name::$variant $({ $($field),* })? $(($($inner),+))? => {
                        Self::$variant
                            $({ $($field: $crate::stored::Stored::restore($field)),* })?
                            $(($($crate::stored::Stored::restore($inner)),+))?
                    })*
                }
            }
        }

        stored!(@convert $name for $domain);

        #[cfg(test)]
        impl $crate::stored::tests::Sample for $name {
            fn samples(_numbers: &mut $crate::stored::tests::Numbers) -> Vec<Self> {
                let mut samples = Vec::new();
                $({
                    _numbers.name(&[stringify!($variant), $($(stringify!($field)),*)?]);
                    $($(let $field = <$type as $crate::stored::tests::Sample>::samples(_numbers);)*)?
                    $($(let $inner = <$inner_type as $crate::stored::tests::Sample>::samples(_numbers);)+)?
                    let most = [1, $($($field.len(),)*)? $($($inner.len(),)+)?].into_iter().max().unwrap_or_default();
                    samples.extend((0..most).map(|_n| {
                        Self::$variant
                            $({ $($field: $field[_n % $field.len()].clone()),* })?
                            $(($($inner[_n % $inner.len()].clone()),+))?
                    }));
                })*
                samples
            }
        }
    };
    (@read $name:ident from $fields:ident $body:block) => {
        impl $crate::stored::read::FromFields for $name {
            fn from_fields<'de, A: serde::de::SeqAccess<'de>>($fields: &mut A) -> Result<Self, A::Error> $body
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                $crate::stored::read::deserialize(deserializer)
            }
        }
    };
    // Also for types whose conversions are written by hand.
    (@sample $name:ident { $($field:ident: $type:ty),* }) => {
        #[cfg(test)]
        impl $crate::stored::tests::Sample for $name {
            fn samples(numbers: &mut $crate::stored::tests::Numbers) -> Vec<Self> {
                numbers.name(&[$(stringify!($field)),*]);
                $(let $field = <$type as $crate::stored::tests::Sample>::samples(numbers);)*
                let most = [$($field.len()),*].into_iter().max().unwrap_or_default();
                (0..most).map(|n| Self { $($field: $field[n % $field.len()].clone()),* }).collect()
            }
        }
    };
    (@convert $name:ident for $domain:ty) => {
        impl $crate::stored::Stored for $name {
            type Domain = $domain;

            fn store(domain: &$domain) -> Result<Self, $crate::stored::NeedsUpgrade> {
                domain.try_into()
            }

            fn restore(self) -> $domain {
                self.into()
            }
        }
    };
}
