//! The macro that turns rows of the catalogue into enums.

/// Declares an enum with one variant for each row of the catalogue. A row is:
/// `"name" as "title" => Variant, Unit, Better, Combine, FigureKind, Topic;`
macro_rules! catalogue {
    (
        $(#[$attribute:meta])* pub enum $enum:ident {$(
            $(#[doc = $doc:literal])+
            $name:literal $(as $title:literal)? => $variant:ident $(($field:ident: $number:ty))?,
            $unit:ident, $better:ident, $combine:ident, $kind:ident, $topic:ident;
        )+}
    ) => {
        $(#[$attribute])*
        pub enum $enum {
            $($(#[doc = $doc])+ #[serde(rename = $name)] $variant $(($number))?,)+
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
