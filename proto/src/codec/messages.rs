//! Generates both conversions between a domain struct and its message from one list of fields.

/// Implements `From<&Domain>` for the message and `TryFrom<Message>` for the domain struct.
///
/// A field is written `name as wire_name: codec`. The wire name defaults to the domain name. The codec is a module of
/// `fields.rs`; without one, the field has the same type on both sides. Fields are decoded in the order of the list,
/// and a field that is missing from it is a compile error.
macro_rules! messages {
    ($(
        $domain:ident <=> $package:ident::$wire:ident {
            $($field:ident $(as $wire_field:ident)? $(: $codec:ident)?),* $(,)?
        }
    )*) => {$(
        messages!(@impl $domain $package $wire $([$field; $($wire_field)? $field; $($codec)? identity])*);
    )*};
    // Of the two candidates for a wire name or a codec, the second is the default.
    (@impl $domain:ident $package:ident $wire:ident
        $([$field:ident; $wire_field:ident $($_name:ident)?; $codec:ident $($_codec:ident)?])*
    ) => {
        impl From<&$domain> for $package::$wire {
            fn from(value: &$domain) -> Self {
                Self { $($wire_field: $crate::codec::fields::$codec::write(&value.$field),)* }
            }
        }

        impl TryFrom<$package::$wire> for $domain {
            type Error = $crate::codec::DecodeError;

            fn try_from(wire: $package::$wire) -> Result<Self, Self::Error> {
                Ok(Self {$(
                    $field: $crate::codec::fields::$codec::read(
                        concat!(stringify!($wire), ".", stringify!($wire_field)),
                        wire.$wire_field,
                    )?,
                )*})
            }
        }
    };
}

pub(crate) use messages;
