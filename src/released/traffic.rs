//! The released items of `cachebench::traffic`.

#[doc(hidden)]
pub use crate::released::old_paths::in_traffic::*;
pub use crate::requests::traffic::{
    Alias, Arrivals, Gaussian, KeyNames, KeyPermutation, Keys, Newest, NumberedText, Operations,
    Popularity, Sequential, Spaces, Stream, TtlDistribution, Uniform, ValueGenerator, YcsbZipfian,
    Zipfian, worker_share,
};

pub mod arrivals {
    pub use crate::requests::traffic::arrivals::Arrivals;
}

pub mod belady {
    pub use crate::requests::traffic::belady::{
        Cache, ExistingKeys, Ideal, REQUESTS_MAX, Use, for_each_optimal_read, optimal_hits,
    };
}

pub mod distribution {

    pub mod alias_table {
        pub use crate::requests::traffic::distribution::alias_table::Alias;
    }

    pub mod gaussian {
        pub use crate::requests::traffic::distribution::gaussian::Gaussian;
    }

    pub mod hotspot {
        pub use crate::requests::traffic::distribution::hotspot::Popularity;
    }

    pub mod latest {
        pub use crate::requests::traffic::distribution::latest::Newest;
    }

    pub mod permutation {
        pub use crate::requests::traffic::distribution::permutation::KeyPermutation;
    }

    pub mod rejection_table {
        pub use crate::requests::traffic::distribution::rejection_table::RejectionTable;
    }

    pub mod sequential {
        pub use crate::requests::traffic::distribution::sequential::Sequential;
    }

    pub mod uniform {
        pub use crate::requests::traffic::distribution::uniform::Uniform;
    }

    pub mod weighted_spaces {
        pub use crate::requests::traffic::distribution::weighted_spaces::Spaces;
    }

    pub mod ycsb_zipfian {
        pub use crate::requests::traffic::distribution::ycsb_zipfian::YcsbZipfian;
    }

    pub mod zipfian {
        pub use crate::requests::traffic::distribution::zipfian::Zipfian;
    }
}

pub mod key_frequency {
    pub use crate::requests::traffic::key_frequency::{Census, key_frequencies};
}

pub mod key_names {
    pub use crate::requests::traffic::key_names::KeyNames;
}

pub mod number_text {
    pub use crate::requests::traffic::number_text::{
        NumberedText, append_decimal, decimal_digits, write_over_zeros,
    };
}

pub mod rng {
    pub use crate::requests::traffic::rng::{Stream, below, derive, mix};
}

pub mod slot {
    pub use crate::requests::traffic::slot::{SLOTS, of_key};
}

pub mod ttl {
    pub use crate::requests::traffic::ttl::TtlDistribution;
}

pub mod value_checksum {
    pub use crate::requests::traffic::value_checksum::{
        ChecksumResult, SEAL_BYTES, STEP_NS, Verifier, write_checksum,
    };
}

pub mod value_size {
    pub use crate::requests::traffic::value_size::Sizes;
}

pub mod values {
    pub use crate::requests::traffic::values::ValueGenerator;
}
