//! The released items of `cachebench::traffic`.

#[doc(hidden)]
pub use crate::released::old_paths::in_traffic::*;
pub use cachebench_traffic::{
    Alias, Arrivals, Gaussian, KeyNames, KeyPermutation, Keys, Newest, NumberedText, Operations,
    Popularity, Sequential, Spaces, Stream, TtlDistribution, Uniform, ValueGenerator, YcsbZipfian,
    Zipfian, worker_share,
};

pub mod arrivals {
    pub use cachebench_traffic::arrivals::Arrivals;
}

pub mod belady {
    pub use cachebench_traffic::belady::{
        Cache, ExistingKeys, Ideal, REQUESTS_MAX, Use, for_each_optimal_read, optimal_hits,
    };
}

pub mod distribution {

    pub mod alias_table {
        pub use cachebench_traffic::distribution::alias_table::Alias;
    }

    pub mod gaussian {
        pub use cachebench_traffic::distribution::gaussian::Gaussian;
    }

    pub mod hotspot {
        pub use cachebench_traffic::distribution::hotspot::Popularity;
    }

    pub mod latest {
        pub use cachebench_traffic::distribution::latest::Newest;
    }

    pub mod permutation {
        pub use cachebench_traffic::distribution::permutation::KeyPermutation;
    }

    pub mod rejection_table {
        pub use cachebench_traffic::distribution::rejection_table::RejectionTable;
    }

    pub mod sequential {
        pub use cachebench_traffic::distribution::sequential::Sequential;
    }

    pub mod uniform {
        pub use cachebench_traffic::distribution::uniform::Uniform;
    }

    pub mod weighted_spaces {
        pub use cachebench_traffic::distribution::weighted_spaces::Spaces;
    }

    pub mod ycsb_zipfian {
        pub use cachebench_traffic::distribution::ycsb_zipfian::YcsbZipfian;
    }

    pub mod zipfian {
        pub use cachebench_traffic::distribution::zipfian::Zipfian;
    }
}

pub mod key_frequency {
    pub use cachebench_traffic::key_frequency::{Census, key_frequencies};
}

pub mod key_names {
    pub use cachebench_traffic::key_names::KeyNames;
}

pub mod number_text {
    pub use cachebench_traffic::number_text::{
        NumberedText, append_decimal, decimal_digits, write_over_zeros,
    };
}

pub mod rng {
    pub use cachebench_traffic::rng::{Stream, below, derive, mix};
}

pub mod slot {
    pub use cachebench_traffic::slot::{SLOTS, of_key};
}

pub mod ttl {
    pub use cachebench_traffic::ttl::TtlDistribution;
}

pub mod value_checksum {
    pub use cachebench_traffic::value_checksum::{
        ChecksumResult, SEAL_BYTES, STEP_NS, Verifier, write_checksum,
    };
}

pub mod value_size {
    pub use cachebench_traffic::value_size::Sizes;
}

pub mod values {
    pub use cachebench_traffic::values::ValueGenerator;
}
