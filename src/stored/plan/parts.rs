//! Converts the parts of a plan to and from their frozen forms, some of which hold data in a field that means something else.

use std::path::PathBuf;

use super::frozen;
use cachebench_model::plan::{
    Address, ClusterAction, ClusterNode, Deployment, Endpoint, Expectation, Listed, Load, Measure,
    Metric, PhaseOptions, Plan, RecordedTrace, Resize, Side, SlotMove, Target, TimeNotation,
    TraceColumns, TraceFormat,
};
use cachebench_support::url::Url;
use cachebench_workload::expression;
use frozen::{Operand, TimeUnit};

/// Converts both ways between two enums with the same variants, except for those whose arms are given.
macro_rules! twins {
    ($own:ident, $($same:ident $({$($field:ident),*})? $(($element:ident))?),*; $($to:pat => $stored:expr),*; $($from:pat => $typed:expr),*) => {
        impl From<&$own> for frozen::$own {
            fn from(own: &$own) -> Self {
                match own.clone() {
                    $($to => $stored,)*
                    $($own::$same $({$($field),*})? $(($element))? => Self::$same $({$($field),*})? $(($element))?,)*
                }
            }
        }

        impl From<&frozen::$own> for $own {
            fn from(stored: &frozen::$own) -> Self {
                match stored.clone() {
                    $($from => $typed,)*
                    $(frozen::$own::$same $({$($field),*})? $(($element))? => Self::$same $({$($field),*})? $(($element))?,)*
                }
            }
        }
    };
}

twins! {
    Target, Embedded { clock }, EmbeddedCluster { masters, replicas }, Spawn { program }, SpawnCluster { program, masters, replicas };
    Target::Endpoint(endpoint) => Self::Endpoint((&endpoint).into());
    frozen::Target::Endpoint(endpoint) => Self::Endpoint((&endpoint).into())
}

twins! {
    TraceFormat, OracleGeneral, Lcs, Twitter, Kvcache, Ids, Monitor;
    TraceFormat::Numbered(_) => Self::Ids,
    TraceFormat::Csv(columns) => Self::Csv((&columns).into());
    frozen::TraceFormat::Csv(columns) => Self::Csv((&columns).into())
}

twins! {
    ClusterAction, Kill(node), Restart(node), Failover(node), Pause { node, length }, Partition { nodes, length };
    ClusterAction::MigrateSlots(slots) => Self::MigrateSlots(slots),
    ClusterAction::Resize(resize) => Self::MigrateSlots(as_move(resize));
    frozen::ClusterAction::MigrateSlots(slots) => of_move(slots)
}

/// A move from this master adds a server, and one to it removes a server.
const OTHERS: ClusterNode = ClusterNode::Master(0);

fn as_move(resize: Resize) -> SlotMove {
    let own = ClusterNode::Master(resize.server);
    let (from, to) = if resize.adds {
        (OTHERS, own)
    } else {
        (own, OTHERS)
    };
    SlotMove {
        from,
        to,
        slots: 0..0,
        atomic: false,
    }
}

fn of_move(slots: SlotMove) -> ClusterAction {
    match (slots.from, slots.to) {
        (OTHERS, ClusterNode::Master(server)) => {
            ClusterAction::Resize(Resize { server, adds: true })
        }
        (ClusterNode::Master(server), OTHERS) => ClusterAction::Resize(Resize {
            server,
            adds: false,
        }),
        _ => ClusterAction::MigrateSlots(slots),
    }
}

/// The stored form has room for one Redis server. Any other deployment is a URL in the place of its host.
impl From<&Endpoint> for frozen::Endpoint {
    fn from(endpoint: &Endpoint) -> Self {
        #[rustfmt::skip]
        let Endpoint {
            mut address, further_addresses: _, deployment, user, password, password_env, database, tls, protocol, client_name,
            allow_flush, allow_config, allow_cluster, cluster,
        } = endpoint.clone();
        if deployment != Deployment::default() {
            let port = match address {
                Address::Tcp { port, .. } => port,
                Address::Unix(_) => 0,
            };
            let host = endpoint.listed().bare_url();
            address = Address::Tcp { host, port };
        }
        #[rustfmt::skip]
        let converted = Self {
            address, user, password, password_env, database, tls, protocol, client_name, allow_flush, allow_config, allow_cluster, cluster,
        };
        converted
    }
}

impl From<&frozen::Endpoint> for Endpoint {
    fn from(stored: &frozen::Endpoint) -> Self {
        #[rustfmt::skip]
        let frozen::Endpoint {
            address, user, password, password_env, database, tls, protocol, client_name, allow_flush, allow_config, allow_cluster, cluster,
        } = stored.clone();
        let listed = match &address {
            Address::Tcp { host, .. } => {
                Url::split(host).and_then(|url| Self::of_list(Listed::of(&url).ok()?.0))
            }
            Address::Unix(_) => None,
        };
        #[rustfmt::skip]
        let converted = Self {
            user, password, password_env, database, tls, protocol, client_name, allow_flush, allow_config, allow_cluster, cluster,
            ..listed.unwrap_or_else(|| Self::at(address))
        };
        converted
    }
}

/// The notes of the plan have `options` and `cycle`.
impl From<&Load> for frozen::Load {
    fn from(load: &Load) -> Self {
        #[rustfmt::skip]
        let Load {
            operations, keys, order, scattered, until, clients, pipeline, pace, ttl, read_from, lost_replies, recorded, fan_out,
            options: _, cycle: _,
        } = load.clone();
        let recorded = recorded.map(|trace| Box::new((&*trace).into()));
        #[rustfmt::skip]
        let converted = Self {
            operations, keys, order, scattered, until, clients, pipeline, pace, ttl, read_from, lost_replies, recorded, fan_out,
        };
        converted
    }
}

impl From<&frozen::Load> for Load {
    fn from(stored: &frozen::Load) -> Self {
        #[rustfmt::skip]
        let frozen::Load {
            operations, keys, order, scattered, until, clients, pipeline, pace, ttl, read_from, lost_replies, recorded, fan_out,
        } = stored.clone();
        let recorded = recorded.map(|trace| Box::new((&*trace).into()));
        #[rustfmt::skip]
        let converted = Self {
            operations, keys, order, scattered, until, clients, pipeline, pace, ttl, read_from, lost_replies, recorded, fan_out,
            options: PhaseOptions::default(), cycle: None,
        };
        converted
    }
}

/// It stands between the paths of a trace that consists of several files.
pub(super) const AND: &str = " + ";

pub(super) fn joined(files: &[PathBuf]) -> PathBuf {
    let files: Vec<_> = files.iter().map(|file| file.as_os_str()).collect();
    files.join(AND.as_ref()).into()
}

impl From<&RecordedTrace> for frozen::RecordedTrace {
    fn from(trace: &RecordedTrace) -> Self {
        let RecordedTrace {
            files,
            format,
            speed,
            prefix,
            content,
            learns: _,
        } = trace.clone();
        Self {
            file: joined(&files),
            format: (&format).into(),
            speed,
            prefix,
            content,
        }
    }
}

impl From<&frozen::RecordedTrace> for RecordedTrace {
    fn from(stored: &frozen::RecordedTrace) -> Self {
        let file = &stored.file;
        let files = match file.to_str() {
            Some(files) if files.contains(AND) && !file.exists() => {
                files.split(AND).map(PathBuf::from).collect()
            }
            _ => vec![file.clone()],
        };
        Self {
            learns: false,
            files,
            format: (&stored.format).into(),
            speed: stored.speed,
            prefix: stored.prefix.clone(),
            content: stored.content.clone(),
        }
    }
}

const UNITS: [(TimeNotation, TimeUnit); 5] = [
    (TimeNotation::S, TimeUnit::S),
    (TimeNotation::Ms, TimeUnit::Ms),
    (TimeNotation::Us, TimeUnit::Us),
    (TimeNotation::Ns, TimeUnit::Ns),
    (TimeNotation::Ticks, TimeUnit::Ticks),
];

/// The notations that are no [`TimeUnit`], each with the text that follows the column of the times.
const SUFFIXES: [(TimeNotation, &str); 3] = [
    (TimeNotation::Days, " (in days)"),
    (TimeNotation::DayFirst, " (day first)"),
    (TimeNotation::MonthFirst, " (month first)"),
];

impl From<&TraceColumns> for frozen::TraceColumns {
    fn from(columns: &TraceColumns) -> Self {
        let TraceColumns {
            key,
            time,
            size,
            operation,
            ttl,
            count,
            time_unit,
            operations,
        } = columns.clone();
        let suffix = SUFFIXES.iter().find(|(one, _)| Some(*one) == time_unit);
        let time = time.map(|time| time + suffix.map_or("", |(_, suffix)| suffix));
        let time_unit = UNITS
            .iter()
            .find(|(one, _)| Some(*one) == time_unit)
            .map(|(_, unit)| *unit);
        Self {
            key,
            time,
            size,
            operation,
            ttl,
            count,
            time_unit,
            operations,
        }
    }
}

impl From<&frozen::TraceColumns> for TraceColumns {
    fn from(stored: &frozen::TraceColumns) -> Self {
        let mut time = stored.time.clone();
        let mut time_unit = UNITS
            .iter()
            .find(|(_, unit)| Some(*unit) == stored.time_unit)
            .map(|(one, _)| *one);
        let with_suffix =
            |(one, suffix): &(_, &str)| Some((stored.time.as_ref()?.strip_suffix(suffix)?, *one));
        if let (None, Some((name, notation))) = (time_unit, SUFFIXES.iter().find_map(with_suffix)) {
            (time, time_unit) = (Some(name.to_owned()), Some(notation));
        }
        Self {
            key: stored.key.clone(),
            time,
            size: stored.size.clone(),
            operation: stored.operation.clone(),
            ttl: stored.ttl.clone(),
            count: stored.count.clone(),
            time_unit,
            operations: stored.operations.clone(),
        }
    }
}

/// Stands for a metric that [`Metric`] has no variant for, and that is read from the text of the expectation instead. No plan has this
/// phase, so a program that looks only at the operand finds the metric not measured, and the expectation not met.
const IN_TEXT: Operand = Operand::Metric(Metric::Phase(u32::MAX as usize, Measure::Operations));

impl From<&Expectation> for frozen::Expectation {
    fn from(expectation: &Expectation) -> Self {
        let Expectation {
            text,
            variants,
            sides,
            comparison,
        } = expectation.clone();
        let [left, right] = sides.map(|side| match side {
            Side::Number(number) => Operand::Number(number),
            Side::Metric(metric) => metric.public().map_or(IN_TEXT, Operand::Metric),
        });
        Self {
            text,
            variants,
            left,
            comparison,
            right,
        }
    }
}

impl frozen::Expectation {
    pub fn in_plan(&self, plan: &Plan) -> Expectation {
        let operands = [self.left, self.right];
        let written = operands
            .contains(&IN_TEXT)
            .then(|| expression::sides_of(&self.text, plan));
        let sides = written
            .flatten()
            .unwrap_or(operands.map(|operand| match operand {
                Operand::Number(number) => Side::Number(number),
                Operand::Metric(metric) => Side::Metric(metric.into()),
            }));
        Expectation {
            text: self.text.clone(),
            variants: self.variants.clone(),
            sides,
            comparison: self.comparison,
        }
    }
}
