//! The variants of a workload. Each has a complete plan, and no plan knows of another.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::de::{Error as _, IgnoredAny};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::masked::mask_directives;
use super::{Directive, Plan, is_default};
use cachebench_support::lists::distinct;

pub use super::labels::SEPARATOR;

/// The label of the only variant of a workload that compares nothing.
pub const ONLY: &str = "run";

/// All that a workload asks to run.
#[derive(Debug, Clone, PartialEq)]
pub struct Experiment {
    /// There is at least one. Each starts with an empty server.
    pub variants: Vec<Variant>,
    /// For the variants of an early recording that have other labels in later releases, those labels by their own ones.
    pub later_labels: BTreeMap<String, String>,
}

/// One combination of the values in `compare`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Cell")]
pub struct Variant {
    /// The labels of the compared values, joined by ` / `, or `run` if nothing is compared.
    pub label: String,
    /// Its value in each entry of `compare`. Earlier recordings have these only if they compare loads or targets.
    #[serde(default, skip_serializing_if = "is_default")]
    pub values: Vec<ComparedValue>,
    /// Those directives of its plan that are compared.
    pub directives: Vec<Directive>,
    /// All its settings.
    pub plan: Plan,
}

/// One value of an entry of `compare`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ComparedValue {
    /// The name of the entry, such as `clients` or `maxmemory-policy`.
    pub name: String,
    /// Such as `allkeys-lru`. A value that means nothing alone follows its name, as in `clients 4`.
    pub label: String,
    /// The value in its base unit, if all values of the entry are numbers of one unit.
    #[serde(default, skip_serializing_if = "is_default")]
    pub number: Option<f64>,
}

/// One entry of `compare`, with the values of all variants.
#[derive(Debug, Clone, PartialEq)]
pub struct Dimension {
    /// Such as `clients` or `maxmemory-policy`.
    pub name: String,
    /// The part of a variant's label for each value, such as `clients 4`.
    pub labels: Vec<String>,
    /// The values in their base unit. Empty unless all are numbers of one unit.
    pub numbers: Vec<f64>,
}

impl Dimension {
    pub const CLIENTS: &'static str = "clients";
    pub const PIPELINE: &'static str = "pipeline";
    pub const RATE: &'static str = "rate";
    pub const VALUES: &'static str = "values";
    pub const TTL: &'static str = "ttl";
    pub const CAPACITY: &'static str = "capacity";
    pub const TARGET: &'static str = "target";

    /// The settings that change the requests or the kind of server. Other entries set up the servers or the clients.
    pub const OF_THE_LOAD: [&'static str; 7] = [
        Self::CLIENTS,
        Self::PIPELINE,
        Self::RATE,
        Self::VALUES,
        Self::TTL,
        Self::CAPACITY,
        Self::TARGET,
    ];

    /// How the name of a setting of one key space begins, as in `keys.pages.ttl`.
    pub const OF_KEYS: &'static str = "keys.";

    /// Whether the entry `name` is one of [`Self::OF_THE_LOAD`], or a setting of a key space.
    pub fn is_of_the_load(name: &str) -> bool {
        Self::OF_THE_LOAD.contains(&name) || name.starts_with(Self::OF_KEYS)
    }

    /// The name of an entry without its key space.
    pub fn setting(name: &str) -> &str {
        let own = name
            .strip_prefix(Self::OF_KEYS)
            .and_then(|path| path.rsplit('.').next());
        own.unwrap_or(name)
    }

    /// Whether the values are different tasks for a cache, and not different ways to do one task. None of them is the best then.
    pub fn is_load(&self) -> bool {
        let name = self.name.as_str();
        name == "maxmemory" || name != Self::TARGET && Self::is_of_the_load(name)
    }
}

impl Variant {
    /// Sets a compared directive, in place of an earlier value.
    pub fn set_directive(&mut self, directive: &Directive) {
        for directives in [&mut self.directives, &mut self.plan.directives] {
            directives.retain(|old| old.name != directive.name);
            directives.push(directive.clone());
        }
    }

    /// Its label with only the entries of `compare` whose names are wanted.
    pub fn label_with(&self, is_wanted: impl Fn(&str) -> bool) -> String {
        let wanted = self.values.iter().filter(|value| is_wanted(&value.name));
        let labels: Vec<&str> = wanted.map(|value| value.label.as_str()).collect();
        labels.join(SEPARATOR)
    }

    /// The part of its label that it shares with all variants that send the same requests to the same kind of server.
    pub fn load_label(&self) -> String {
        self.label_with(Dimension::is_of_the_load)
    }
}

impl Plan {
    /// Becomes like `other`, which has the same load, except in what `compare` can vary within one load.
    pub fn take_load(&mut self, other: &Self) {
        let own = std::mem::replace(self, other.clone());
        if !own.target.is_external() {
            self.target = own.target;
        }
        self.directives = own.directives;
        self.client = own.client;
        self.application = own.application;
        self.nominal_rate = own.nominal_rate;
        for (expectation, own) in self.expect.iter_mut().zip(own.expect) {
            expectation.is_for_other_variants = own.is_for_other_variants;
        }
    }
}

impl From<Plan> for Experiment {
    fn from(plan: Plan) -> Self {
        Self::new(vec![Variant {
            label: ONLY.to_owned(),
            values: Vec::new(),
            directives: Vec::new(),
            plan,
        }])
    }
}

impl Experiment {
    pub fn new(variants: Vec<Variant>) -> Self {
        Self {
            variants,
            later_labels: BTreeMap::new(),
        }
    }

    /// The plan of the first variant. It stands for all in what `compare` cannot vary, such as the name and the names of the phases.
    pub fn first(&self) -> &Plan {
        &self.variants[0].plan
    }

    /// The plan of the variant with this index. A damaged recording can have results for more variants, which get the first plan.
    pub fn plan(&self, variant: usize) -> &Plan {
        let variant = self.variants.get(variant);
        variant.map_or(self.first(), |variant| &variant.plan)
    }

    pub fn index_of(&self, label: &str) -> Option<usize> {
        self.variants
            .iter()
            .position(|variant| variant.label == label)
    }

    /// The variant with this label. Results that were put side by side have labels of their own, and get the first variant.
    pub fn variant(&self, label: &str) -> &Variant {
        &self.variants[self.index_of(label).unwrap_or(0)]
    }

    pub fn plans(&self) -> impl Iterator<Item = &Plan> + Clone {
        self.variants.iter().map(|variant| &variant.plan)
    }

    pub fn plans_mut(&mut self) -> impl Iterator<Item = &mut Plan> {
        self.variants.iter_mut().map(|variant| &mut variant.plan)
    }

    pub fn labels(&self) -> Vec<&str> {
        let variants = self.variants.iter();
        variants.map(|variant| variant.label.as_str()).collect()
    }

    /// The number of repetitions of all variants together.
    pub fn runs(&self) -> usize {
        self.plans().map(|plan| plan.repeat.max(1) as usize).sum()
    }

    pub fn only_variant(&self, variant: usize) -> Self {
        let variant = self.variants.get(variant).unwrap_or(&self.variants[0]);
        Self {
            variants: vec![variant.clone()],
            later_labels: self.later_labels.clone(),
        }
    }

    /// Splits the variants into groups that send the same requests to the same kind of server.
    pub fn by_load(&self) -> Vec<Self> {
        let with_load = |leader: usize| {
            let mut variants = self.variants.clone();
            variants.retain(|variant| variant.load_label() == self.variants[leader].load_label());
            Self::new(variants)
        };
        self.load_leaders().into_iter().map(with_load).collect()
    }

    /// The index of the first variant of each load.
    pub fn load_leaders(&self) -> Vec<usize> {
        let loads: Vec<String> = self.variants.iter().map(Variant::load_label).collect();
        let is_first = |index: &usize| !loads[..*index].contains(&loads[*index]);
        (0..loads.len()).filter(is_first).collect()
    }

    /// Calls `change` once for each load, and gives the result to all its variants. So these send the same requests even if `change`
    /// asks a server or reads a file.
    ///
    /// # Errors
    ///
    /// The first error of `change`.
    pub fn change_loads<E>(
        &mut self,
        mut change: impl FnMut(&mut Plan) -> Result<(), E>,
    ) -> Result<(), E> {
        for index in self.load_leaders() {
            let Some((leader, later)) = self.variants[index..].split_first_mut() else {
                continue;
            };
            change(&mut leader.plan)?;
            for variant in later {
                if variant.load_label() == leader.load_label() {
                    variant.plan.take_load(&leader.plan);
                }
            }
        }
        Ok(())
    }

    pub fn compared_directives(&self) -> impl Iterator<Item = &Directive> + Clone {
        self.variants.iter().flat_map(|variant| &variant.directives)
    }

    fn compared_values(&self) -> impl Iterator<Item = &ComparedValue> {
        self.variants.iter().flat_map(|variant| &variant.values)
    }

    pub fn dimensions(&self) -> Vec<Dimension> {
        let names = distinct(self.compared_values().map(|value| &value.name));
        names.into_iter().map(|name| self.dimension(name)).collect()
    }

    /// The entry `name` of `compare`. It has no values if there is none.
    pub fn dimension(&self, name: &str) -> Dimension {
        let values = distinct(self.compared_values().filter(|value| value.name == name));
        Dimension {
            name: name.to_owned(),
            labels: values.iter().map(|value| value.label.clone()).collect(),
            numbers: values.iter().filter_map(|value| value.number).collect(),
        }
    }

    /// The index of the value that a variant has in the dimension called `name`.
    pub fn value(&self, variant: usize, name: &str) -> Option<usize> {
        let values = &self.variants.get(variant)?.values;
        let own = values.iter().find(|value| value.name == name)?;
        let labels = self.dimension(name).labels;
        labels.iter().position(|label| *label == own.label)
    }

    /// The label of a variant with only the dimensions that are wanted.
    pub fn label(&self, variant: usize, is_wanted: impl Fn(&Dimension) -> bool) -> String {
        let variant = self.variants.get(variant);
        variant.map_or(String::new(), |variant| {
            variant.label_with(|name| is_wanted(&self.dimension(name)))
        })
    }

    /// Whether `compare` lists more than one value for the setting `name`.
    pub fn varies(&self, name: &str) -> bool {
        let mut dimensions = self.dimensions().into_iter();
        dimensions.any(|entry| Dimension::setting(&entry.name) == name && entry.labels.len() > 1)
    }

    /// Whether `compare` has the entry `name`.
    pub fn compares(&self, name: &str) -> bool {
        self.compared_values().any(|value| value.name == name)
    }

    /// Whether `compare` has a setting of the load or the target.
    pub fn compares_loads(&self) -> bool {
        let mut values = self.compared_values();
        values.any(|value| Dimension::is_of_the_load(&value.name))
    }

    /// The indices of the variants that must meet the expectation with this index.
    pub fn expected_in(&self, expectation: usize) -> Vec<usize> {
        let must_meet = |variant: &usize| {
            let own = self.plan(*variant).expect.get(expectation);
            own.is_some_and(|own| !own.is_for_other_variants)
        };
        (0..self.variants.len()).filter(must_meet).collect()
    }

    /// The experiment as it is shown and stored. It can no longer be run.
    #[must_use]
    pub fn masked(mut self) -> Self {
        for variant in &mut self.variants {
            mask_directives(&mut variant.directives);
            variant.plan.mask();
        }
        self
    }
}

/// The settings of the first variant, and in `cells` all variants with their own settings.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Experiment")]
struct Written<'a> {
    #[serde(flatten)]
    first: &'a Plan,
    /// All variants of `compare`; there is at least one.
    cells: &'a [Variant],
    /// For the variants of an early recording that have other labels in later releases, those labels by their own ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    later_labels: Option<&'a BTreeMap<String, String>>,
}

impl Serialize for Experiment {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let written = Written {
            first: self.first(),
            cells: &self.variants,
            later_labels: Some(&self.later_labels).filter(|labels| !labels.is_empty()),
        };
        written.serialize(serializer)
    }
}

impl JsonSchema for Experiment {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        Written::schema_name()
    }

    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        Written::json_schema(generator)
    }
}

impl<'de> Deserialize<'de> for Experiment {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        struct Read {
            cells: Vec<Variant>,
            #[serde(default)]
            later_labels: BTreeMap<String, String>,
            #[serde(flatten)]
            _first: BTreeMap<String, IgnoredAny>,
        }
        let read = Read::deserialize(deserializer)?;
        if read.cells.is_empty() {
            return Err(D::Error::custom("the plan has no variants"));
        }
        Ok(Self {
            variants: read.cells,
            later_labels: read.later_labels,
        })
    }
}
