//! The macro that turns rows of the catalogue into enums.

/// Declares an enum with one variant for each row of the catalogue. A row is:
/// `"name" as "title" => Variant, Unit, Better, Combine, FigureKind, Topic;`
///
/// If a public enum comes first, the second one has the rows of both, and they convert into each other.
macro_rules! catalogue {
    (
        $(#[$public_attribute:meta])* pub enum $public:ident { $($public_rows:tt)+ }
        $(#[$attribute:meta])* pub enum $enum:ident { $($rows:tt)+ }
    ) => {
        catalogue! { @public $enum, $(#[$public_attribute])* $public, $($public_rows)+ }
        catalogue! { $(#[$attribute])* pub enum $enum { $($public_rows)+ $($rows)+ } }
    };
    (
        @public $enum:ident, $(#[$attribute:meta])* $public:ident,
        $(
            $(#[doc = $doc:literal])+
            $name:literal $(as $title:literal)? => $variant:ident $(($field:ident: $number:ty))? $(, $column:ident)+;
        )+
    ) => {
        $(#[$attribute])*
        pub enum $public {
            $($(#[doc = $doc])+ $variant $(($number))?,)+
        }

        impl From<$public> for $enum {
            fn from(measure: $public) -> Self {
                match measure {
                    $($public::$variant $(($field))? => Self::$variant $(($field))?,)+
                }
            }
        }

        impl $enum {
            /// The same row in the public enum, if that has it.
            fn public(self) -> Option<$public> {
                match self {
                    $(Self::$variant $(($field))? => Some($public::$variant $(($field))?),)+
                    _ => None,
                }
            }
        }
    };
    (
        $(#[$attribute:meta])* pub enum $enum:ident {$(
            $(#[doc = $doc:literal])+
            $name:literal $(as $title:literal)? => $variant:ident $(($field:ident: $number:ty))?,
            $unit:ident, $better:ident, $combine:ident, $kind:ident, $topic:ident;
        )+}
    ) => {
        $(#[$attribute])*
        pub enum $enum {
            $($(#[doc = $doc])+ $variant $(($number))?,)+
        }

        impl $enum {
            /// One value for each row of the catalogue. A percentile or the index of a group is 0.
            pub fn all() -> impl Iterator<Item = Self> + Clone {
                [$(Self::$variant $((<$number>::default()))?),+].into_iter()
            }

            pub fn definition(self) -> Definition {
                match self {
                    $(Self::$variant { .. } => Definition {
                        name: $name,
                        title: None $(.or(Some($title)))?,
                        unit: Unit::$unit,
                        better: Better::$better,
                        combine: Combine::$combine,
                        kind: FigureKind::$kind,
                        topic: Topic::$topic,
                        meaning: concat!($($doc),+),
                    },)+
                }
            }
        }
    };
}
