//! The table of all policies that the simulator runs. A policy is one file and one row here.

use crate::kind::Family;
use crate::policy::PolicyParameters;
use crate::policy_name::PolicyName;
use crate::simulated::UsePolicy;
use crate::{arc, clock, exact_lfu, fifo, gdsf, lirs, s3_fifo, sieve, slru, two_q, w_tiny_lfu};

const PARAMETERS_MAX: usize = 4;

/// A number that tunes a policy.
#[non_exhaustive]
pub struct Parameter {
    pub name: &'static str,
    /// Whether it is a share, and no whole number.
    pub is_share: bool,
    pub min: f64,
    pub max: f64,
}

impl Parameter {
    pub(crate) const fn share(name: &'static str, max: f64) -> Self {
        Self {
            name,
            is_share: true,
            min: 0.0,
            max,
        }
    }

    pub(crate) const fn count(name: &'static str, min: u32, max: u32) -> Self {
        Self {
            name,
            is_share: false,
            min: min as f64,
            max: max as f64,
        }
    }
}

const SAMPLES: Parameter = Parameter::count("maxmemory-samples", 1, 64);
const LOG_FACTOR: Parameter = Parameter::count("lfu-log-factor", 0, i32::MAX as u32);
const DECAY_TIME: Parameter = Parameter::count("lfu-decay-time", 0, i32::MAX as u32);

/// A row of the table with values for its parameters.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct TunedPolicy {
    row: Row,
    /// In the order of its parameters.
    values: [Option<f64>; PARAMETERS_MAX],
}

/// A row has an identifier, the name and the parameters. In `simulator`, the family follows the name, and an expression at the end creates the policy.
macro_rules! table {
    (
        simulator($tuned:ident, $room:ident) { $($own:ident $name:literal $family:ident $parameters:tt $create:expr;)* }
        server { $($server:ident $directives:tt;)* }
    ) => {
        #[derive(Clone, Copy, Debug, PartialEq)]
        pub(crate) enum Row { $($own,)* $($server,)* }

        impl TunedPolicy {
            /// Every policy with its defaults, in the order in which error messages list them.
            pub const ALL: &[Self] = &[$(Self::of(Row::$own),)* $(Self::of(Row::$server),)*];

            pub fn name(self) -> &'static str {
                match self.row {
                    $(Row::$own => $name,)*
                    $(Row::$server => PolicyName::$server.name(),)*
                }
            }

            pub(crate) fn family(self) -> Family {
                match self.row {
                    $(Row::$own => Family::$family,)*
                    $(Row::$server => PolicyName::$server.kind().family,)*
                }
            }

            pub fn parameters(self) -> &'static [Parameter] {
                match self.row {
                    $(Row::$own => &$parameters,)*
                    $(Row::$server => &$directives,)*
                }
            }

            /// Creates the policy for an empty cache with this room in keys or bytes, and passes it to `user`.
            pub fn create<U: UsePolicy>(self, directives: &PolicyParameters, $room: u64, user: U) -> U::Output {
                let $tuned = self;
                let server = match self.row {
                    $(Row::$own => return user.simulated($create),)*
                    $(Row::$server => PolicyName::$server,)*
                };
                user.server(server, server.create(&self.directives(*directives)))
            }
        }
    };
}

table! {
    simulator(tuned, room) {
        Lru "lru" ExactLru [] fifo::create_lru();
        Fifo "fifo" Other [] fifo::create();
        Clock "clock" Other [] clock::create();
        Sieve "sieve" Other [] sieve::create_simulated();
        S3Fifo "s3-fifo" Other [s3_fifo::SMALL_SHARE, s3_fifo::GHOST_SHARE, s3_fifo::PROMOTION] s3_fifo::create(tuned);
        Slru "slru" Other [slru::SEGMENTS] slru::create(tuned, room);
        ExactLfu "lfu-exact" Frequency [] exact_lfu::create();
        Arc "arc" Other [] arc::create();
        TwoQ "2q" Other [two_q::NEW_SHARE, two_q::GHOST_SHARE] two_q::create(tuned);
        Lirs "lirs" Other [] lirs::create();
        WTinyLfu "w-tinylfu" Frequency [w_tiny_lfu::WINDOW_SHARE, w_tiny_lfu::PROTECTED_SHARE] w_tiny_lfu::create(tuned);
        Gdsf "gdsf" SizeAware [] gdsf::create();
        Caffeine "caffeine-3" Frequency [] w_tiny_lfu::create_caffeine();
        Moka "moka-0.12" Frequency [] w_tiny_lfu::create_moka();
        FoyerLfu "foyer-0.22-lfu" Frequency [] w_tiny_lfu::create_foyer();
        FoyerS3Fifo "foyer-0.22-s3-fifo" Other [] s3_fifo::create_foyer();
        QuickCache "quick_cache-0.8" Other [] s3_fifo::create_quick_cache();
    }
    server {
        AllKeysLru [SAMPLES];
        AllKeysLrm [SAMPLES];
        AllKeysLfu [SAMPLES, LOG_FACTOR, DECAY_TIME];
        AllKeysRandom [];
        VolatileLru [SAMPLES];
        VolatileLrm [SAMPLES];
        VolatileLfu [SAMPLES, LOG_FACTOR, DECAY_TIME];
        VolatileRandom [];
        VolatileTtl [SAMPLES];
        NoEviction [];
    }
}

impl TunedPolicy {
    pub const LRU: Self = Self::of(Row::Lru);
    pub const FIFO: Self = Self::of(Row::Fifo);
    pub const ALLKEYS_LRU: Self = Self::of(Row::AllKeysLru);
    pub const NO_EVICTION: Self = Self::of(Row::NoEviction);

    pub(crate) const fn of(row: Row) -> Self {
        Self {
            row,
            values: [None; PARAMETERS_MAX],
        }
    }

    fn place_of(self, parameter: &Parameter) -> Option<usize> {
        self.parameters()
            .iter()
            .position(|own| own.name == parameter.name)
    }

    /// `None` if the parameter has its default.
    pub fn value(self, parameter: &Parameter) -> Option<f64> {
        *self.values.get(self.place_of(parameter)?)?
    }

    /// `None` if the policy lacks the parameter, or the value is out of its range.
    pub fn with(mut self, parameter: &Parameter, value: f64) -> Option<Self> {
        let place = self.place_of(parameter)?;
        *self.values.get_mut(place)? = Some(value);
        (parameter.min..=parameter.max)
            .contains(&value)
            .then_some(self)
    }

    /// The `configured` directives of a server, with the values that were given for this policy.
    pub fn directives(self, configured: PolicyParameters) -> PolicyParameters {
        let value_or =
            |parameter, default| self.value(parameter).map_or(default, |value| value as u32);
        PolicyParameters {
            samples: value_or(&SAMPLES, configured.samples),
            lfu_log_factor: value_or(&LOG_FACTOR, configured.lfu_log_factor),
            lfu_decay_time_min: value_or(&DECAY_TIME, configured.lfu_decay_time_min),
            ..configured
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_parameter_keeps_its_value() {
        for policy in TunedPolicy::ALL {
            for parameter in policy.parameters() {
                assert_eq!(
                    policy
                        .with(parameter, parameter.max)
                        .unwrap()
                        .value(parameter),
                    Some(parameter.max)
                );
                assert_eq!(policy.with(parameter, parameter.max + 1.0), None);
            }
        }
    }
}
