//! Reads the price list of `cachebench plan`, which contains the types of nodes that can be ordered.

use thiserror::Error;

use super::price_units;
use cachebench_support::input::cell::{Number, NumberError};
use cachebench_support::input::heading;
use cachebench_support::input::number::DecimalMark;
use cachebench_support::input::table::{Row, Table, from_markdown, is_blank};

/// A type of node that can be ordered.
#[derive(Debug, Clone, PartialEq)]
pub struct NodeType {
    /// The name, such as `cache.r7g.xlarge`.
    pub name: String,
    /// Memory in bytes.
    pub memory_bytes: u64,
    /// Price per month in any currency.
    pub price_per_month: f64,
    /// Network bandwidth in Mbit/s that the node always has, not only for a short time; absent if unknown.
    pub network_mbit_per_s: Option<f64>,
    /// Requests per second that the node can serve; absent if unknown.
    pub requests_per_s: Option<f64>,
}

/// Prices per month are higher than this for each GB of memory, and prices per hour are lower.
const MONTHLY_PER_GIB_MIN: f64 = 0.2;

impl NodeType {
    /// Whether the price is probably per hour.
    #[must_use]
    pub fn has_hourly_price(&self) -> bool {
        let gib = self.memory_bytes as f64 / (1_u64 << 30) as f64;
        self.price_per_month < MONTHLY_PER_GIB_MIN * gib
    }
}

/// A price list cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum PriceListError {
    /// The price list has no column `name`, `memory` or `price`.
    #[error(
        "the price list has no column `{missing}`; its columns are: {found}. The first line must be `name,memory,price`, \
         optionally with `network` (Mbit/s) and `requests` (per second); write a line such as `large,26 GB,310` for each type of \
         node"
    )]
    MissingColumn {
        /// The name of the missing column.
        missing: &'static str,
        /// The names of the columns that the price list has.
        found: String,
    },
    /// A field of the price list cannot be read.
    #[error("line {line} of the price list: `{text}` is not a valid `{column}`; write {expected}")]
    Value {
        /// The number of the line in the price list.
        line: usize,
        /// The text of the field.
        text: String,
        /// The name of the column that contains the field.
        column: &'static str,
        /// What to write instead, with an example.
        expected: &'static str,
    },
    /// The lines of the price list have different numbers of fields.
    #[error(
        "the price list is not valid CSV ({0}); give each line as many fields as the first line, and write decimals with a point, \
         such as `310.50`"
    )]
    Csv(String),
    /// The price list has only a header.
    #[error("the price list has no node types; add a line for each, such as `large,26 GB,310`")]
    Empty,
}

#[derive(Debug, Default)]
pub struct PriceList {
    pub nodes: Vec<NodeType>,
    /// For each node type, the `maxmemory` that the provider allows.
    pub usable_bytes: Vec<Option<u64>>,
    /// For each node type, whether its bandwidth is given as "up to".
    pub has_burst_network: Vec<bool>,
    /// The headings of the columns that were not read.
    pub unused: Vec<String>,
}

impl PriceList {
    /// Reads CSV text with the columns `name`, `memory` (such as `26 GB`) and `price` (per month), and optionally `network` (Mbit/s) and
    /// `requests` (per second). Headings and cells may have other units. Other columns are ignored.
    pub fn read(text: &str) -> Result<Self, PriceListError> {
        let markdown = from_markdown(text);
        let text = markdown.as_deref().unwrap_or(text);
        let table = Table::with_headings(text, |headings| Columns::find(headings).is_ok())
            .or_else(|| Table::with_headings(text, |headings| headings.len() > 2))
            .or_else(|| Table::with_headings(text, |_| true))
            .ok_or(PriceListError::Empty)?;
        let mut columns = Columns::find(&table.headings)?;
        let numeric: Vec<usize> = columns.numeric().map(|column| column.place).collect();
        for column in columns.numeric() {
            column.mark = table.decimal_mark(column.place, &numeric);
        }
        let rows = table.rows.iter().filter(|row| !columns.is_total(row));
        let is_burst = |row| {
            columns
                .network
                .as_ref()
                .is_some_and(|column| after_up_to(column.text(row)).is_some())
        };
        let has_burst_network = rows.clone().map(is_burst).collect();
        let nodes = rows.map(|row| {
            let node = columns.node(row, table.headings.len())?;
            Ok((columns.usable_bytes(row, node.memory_bytes)?, node))
        });
        let (usable_bytes, nodes): (Vec<_>, Vec<_>) =
            nodes.collect::<Result<_, PriceListError>>()?;
        if nodes.is_empty() {
            return Err(PriceListError::Empty);
        }
        columns.refuse_mixed_currencies(&table.rows)?;
        let unused = table.headings.iter().zip(0..).filter(|(heading, place)| {
            !heading.is_empty() && *place != columns.name && !numeric.contains(place)
        });
        let unused = unused.map(|(heading, _)| heading.escape_debug().to_string());
        Ok(Self {
            nodes,
            usable_bytes,
            has_burst_network,
            unused: unused.collect(),
        })
    }
}

const NAME_HEADINGS: [&str; 7] = [
    "name",
    "node type",
    "instance type",
    "cache node type",
    "node",
    "instance",
    "type",
];

/// A kind of column with numbers.
struct Quantity {
    /// The first one is its name in messages.
    headings: &'static [&'static str],
    /// Returns the factor that converts a unit to that of [`NodeType`].
    unit: fn(&str) -> Option<f64>,
    /// Whether a number needs a unit in its cell or in the heading.
    needs_unit: bool,
    /// Whether numbers are usually whole, so that the point in `100.000` is no decimal mark for sure.
    is_count: bool,
    expected: &'static str,
}

const MEMORY: Quantity = Quantity {
    headings: &["memory", "memory size", "ram", "mem"],
    unit: price_units::bytes,
    needs_unit: true,
    is_count: false,
    expected: "a size with its unit, such as 26 GB, or give the heading a unit, as in `memory (GB)`",
};
const USABLE: Quantity = Quantity {
    headings: &[
        "usable",
        "usable memory",
        "maxmemory",
        "max memory",
        "available memory",
    ],
    expected: "the `maxmemory` that the provider allows with its unit, such as 19.7 GB, or its share of the memory, such as 75%",
    ..MEMORY
};
const PRICE: Quantity = Quantity {
    headings: &["price", "cost"],
    unit: price_units::per_month,
    needs_unit: false,
    is_count: false,
    expected: "a number above 0, such as 1310.50",
};
const NETWORK: Quantity = Quantity {
    headings: &[
        "network",
        "bandwidth",
        "network bandwidth",
        "baseline bandwidth",
        "network performance",
    ],
    unit: price_units::mbit_per_s,
    needs_unit: false,
    is_count: true,
    expected: "the Mbit/s that the node always has, such as 5000, or nothing",
};
const REQUESTS: Quantity = Quantity {
    headings: &[
        "requests",
        "max requests",
        "req",
        "rps",
        "qps",
        "ops",
        "operations",
    ],
    unit: price_units::per_s,
    needs_unit: false,
    is_count: true,
    expected: "a number such as 5000, or nothing",
};

/// A column with numbers.
struct Column {
    quantity: &'static Quantity,
    place: usize,
    /// The factor of the unit in the heading.
    scale: Option<f64>,
    mark: Option<DecimalMark>,
}

impl Column {
    fn find(headings: &[String], quantity: &'static Quantity) -> Option<Self> {
        let unit = |words: &str| match words {
            "" => Some(None),
            words => (quantity.unit)(words).map(Some),
        };
        let (place, scale) = heading::find(headings, quantity.headings, unit)?;
        Some(Self {
            quantity,
            place,
            scale,
            mark: None,
        })
    }

    /// Finds a price whose heading begins with its unit, as `$/month` and `Hourly cost` do.
    fn price_by_unit(headings: &[String]) -> Option<Self> {
        headings.iter().enumerate().find_map(|(place, heading)| {
            let words = heading::words(heading);
            let unit = Vec::from_iter(
                words
                    .split(' ')
                    .filter(|word| !PRICE.headings.contains(word)),
            )
            .join(" ");
            let scale = price_units::per_month(&unit)
                .filter(|_| !unit.is_empty() && !NAME_HEADINGS.contains(&unit.as_str()))?;
            Some(Self {
                quantity: &PRICE,
                place,
                scale: Some(scale),
                mark: None,
            })
        })
    }

    fn text<'a>(&self, row: &'a Row) -> &'a str {
        row.cells.get(self.place).unwrap_or_default()
    }

    fn invalid(&self, row: &Row, expected: &'static str) -> PriceListError {
        PriceListError::Value {
            line: row.line,
            text: self.text(row).to_owned(),
            column: self.quantity.headings.first().unwrap_or(&""),
            expected,
        }
    }

    fn value(&self, row: &Row) -> Result<f64, PriceListError> {
        let invalid = || self.invalid(row, self.quantity.expected);
        let peak =
            after_up_to(self.text(row)).filter(|_| self.quantity.headings == NETWORK.headings);
        let text = price_units::with_bytes_spelled(peak.unwrap_or(self.text(row)));
        let number = Number::within(&text).filter(|number| price_units::is_currency(number.before));
        let number = number.ok_or_else(invalid)?;
        let bare = self.scale.or((!self.quantity.needs_unit).then_some(1.0));
        let scale = match heading::words(number.after) {
            _ if price_units::is_currency(number.after) => bare,
            unit if unit == "k" => bare.map(|scale| scale * 1e3),
            unit => (self.quantity.unit)(&unit),
        };
        let scale = scale.ok_or_else(invalid)?;
        let is_doubtful = self.quantity.is_count && scale == 1.0 && number.is_ambiguous();
        let value = match number.value(self.mark) {
            Ok(value) if is_doubtful && value < 1000.0 => Err(NumberError::Unclear),
            value => value,
        };
        match value {
            Ok(value) if value > 0.0 => Ok(value * scale),
            Err(NumberError::Unclear) => Err(self.invalid(
                row,
                "it without a thousands separator, or with one more decimal, because its point or comma is ambiguous",
            )),
            _ => Err(invalid()),
        }
    }
}

/// Returns the bandwidth in a cell such as `Up to 5 Gigabit`.
fn after_up_to(cell: &str) -> Option<&str> {
    let (start, rest) = cell.trim_start().split_at_checked("up to".len())?;
    start
        .eq_ignore_ascii_case("up to")
        .then(|| rest.trim_start())
}

/// Returns the name in a heading whose unit is percent, such as `Usable (% of RAM)`.
fn without_percent(heading: &str) -> Option<String> {
    let words = heading::words(&heading.replace('%', " percent ")).replace("pct", "percent");
    let (before, after) = words.split_once("percent")?;
    Some(
        if before.is_empty() {
            after
        } else {
            before.trim_end_matches(" in ")
        }
        .to_owned(),
    )
}

/// The columns of the price list, which may be in any order.
struct Columns {
    name: usize,
    memory: Column,
    price: Column,
    usable: Option<Column>,
    is_usable_in_percent: bool,
    network: Option<Column>,
    requests: Option<Column>,
}

impl Columns {
    fn find(headings: &[String]) -> Result<Self, PriceListError> {
        let missing = |missing| PriceListError::MissingColumn {
            missing,
            found: headings.join(", "),
        };
        let name = heading::find(headings, &NAME_HEADINGS, heading::no_unit);
        let spelled = headings.iter().map(|one| {
            price_units::with_bytes_spelled(without_percent(one).as_ref().unwrap_or(one))
        });
        let spelled: Vec<String> = spelled.collect();
        let find = |quantity| Column::find(&spelled, quantity);
        Ok(Self {
            name: name.ok_or_else(|| missing("name"))?.0,
            memory: find(&MEMORY).ok_or_else(|| missing("memory"))?,
            price: find(&PRICE)
                .or_else(|| Column::price_by_unit(headings))
                .ok_or_else(|| missing("price"))?,
            usable: find(&USABLE),
            is_usable_in_percent: find(&USABLE)
                .is_some_and(|one| without_percent(&headings[one.place]).is_some()),
            network: find(&NETWORK),
            requests: find(&REQUESTS),
        })
    }

    fn numeric(&mut self) -> impl Iterator<Item = &mut Column> {
        let optional = [&mut self.usable, &mut self.network, &mut self.requests]
            .into_iter()
            .flatten();
        [&mut self.memory, &mut self.price]
            .into_iter()
            .chain(optional)
    }

    /// Whether a row is the sum that a spreadsheet has below the table.
    fn is_total(&self, row: &Row) -> bool {
        let name = heading::words(row.cells.get(self.name).unwrap_or_default());
        ["total", "sum"].contains(&name.as_str())
    }

    fn node(&self, row: &Row, width: usize) -> Result<NodeType, PriceListError> {
        if row.cells.len() > width {
            let (line, fields) = (row.line, row.cells.len());
            return Err(PriceListError::Csv(format!(
                "line {line} has {fields} fields for {width} headings"
            )));
        }
        let optional = |column: &Option<Column>| {
            let column = column
                .as_ref()
                .filter(|column| !is_blank(column.text(row).as_bytes()));
            column.map(|column| column.value(row)).transpose()
        };
        let name = row.cells.get(self.name).filter(|name| !name.is_empty());
        let name = name.ok_or(PriceListError::Value {
            line: row.line,
            text: String::new(),
            column: "name",
            expected: "the name of the node type",
        })?;
        Ok(NodeType {
            name: name.to_owned(),
            memory_bytes: self.memory.value(row)? as u64,
            price_per_month: self.price.value(row)?,
            network_mbit_per_s: optional(&self.network)?,
            requests_per_s: optional(&self.requests)?,
        })
    }

    fn usable_bytes(&self, row: &Row, memory_bytes: u64) -> Result<Option<u64>, PriceListError> {
        let Some(column) = self
            .usable
            .as_ref()
            .filter(|column| !is_blank(column.text(row).as_bytes()))
        else {
            return Ok(None);
        };
        let number = |text: &str| text.trim().replace(',', ".").parse::<f64>().ok();
        let bare = number(column.text(row)).filter(|_| self.is_usable_in_percent);
        if bare.is_some_and(|bare| bare <= 1.0) {
            // A spreadsheet can save 75% as 0.75.
            return Err(column.invalid(row, "the share with its sign, such as 75%"));
        }
        let percent = bare.or_else(|| number(column.text(row).strip_suffix('%')?));
        let bytes = percent.map_or_else(
            || column.value(row),
            |percent| Ok(percent / 100.0 * memory_bytes as f64),
        )?;
        match (1.0..=memory_bytes as f64).contains(&bytes.floor()) {
            true => Ok(Some(bytes as u64)),
            false => Err(column.invalid(row, "at most the memory of the node")),
        }
    }

    fn refuse_mixed_currencies(&self, rows: &[Row]) -> Result<(), PriceListError> {
        let currency = |row| Some((row, price_units::currency_in(self.price.text(row))?));
        let mut currencies = rows.iter().filter_map(currency);
        let first = currencies.next().map(|(_, currency)| currency);
        match currencies.find(|(_, currency)| Some(*currency) != first) {
            Some((row, _)) => Err(self.price.invalid(row, "all prices in one currency")),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read_price_list(text: impl AsRef<str>) -> Result<Vec<NodeType>, PriceListError> {
        Ok(PriceList::read(text.as_ref())?.nodes)
    }

    #[test]
    fn the_usable_memory_is_a_size_or_a_share() {
        let usable = |cell: &str| {
            PriceList::read(&format!(
                "name,memory,Usable memory,price\nlarge,8 GB,{cell},10\n"
            ))
            .map(|list| list.usable_bytes)
        };
        assert_eq!(
            ["6 GB", "75%", ""].map(usable),
            [Some(6 << 30), Some(6 << 30), None].map(|bytes| Ok(vec![bytes]))
        );
        assert!(
            usable("9 GB")
                .unwrap_err()
                .to_string()
                .contains("at most the memory of the node")
        );
    }

    #[test]
    fn a_price_list_is_read_by_the_names_of_its_columns() {
        let text = "Price, name, region, memory, network\n310.5, large, eu, 26.5 GiB, 5000\n10, small, eu, 512mb,\n";
        let nodes = read_price_list(text).unwrap();
        let large = NodeType {
            name: "large".into(),
            memory_bytes: 53 << 29,
            price_per_month: 310.5,
            network_mbit_per_s: Some(5000.0),
            requests_per_s: None,
        };
        assert_eq!(nodes[0], large);
        assert_eq!(
            (nodes[1].memory_bytes, nodes[1].network_mbit_per_s),
            (512 << 20, None)
        );
    }

    #[test]
    fn semicolons_and_decimal_commas_are_accepted() {
        let nodes = read_price_list("name;memory;price\nlarge;26,5 GB;310,50\n").unwrap();
        assert_eq!(
            (nodes[0].memory_bytes, nodes[0].price_per_month),
            (53 << 29, 310.5)
        );
        // These mean 1310 or 1.31, depending on the country.
        for price in ["1,310", "1.310"] {
            let unclear = read_price_list(format!("name;memory;price\nlarge;26 GB;{price}\n"));
            assert!(unclear.is_err(), "{price}");
        }
        assert!(read_price_list("name;memory;price\nlarge;6.38 GB;1.310\n").is_err());
        let hourly = read_price_list("name;memory;price\nsmall;2 GB;0,016\n;;\n").unwrap();
        assert_eq!((hourly.len(), hourly[0].price_per_month), (1, 0.016));
    }

    #[test]
    fn hourly_prices_are_recognized() {
        let nodes = read_price_list("name,memory,price\na,2 GB,0.016\nb,2 GB,11.68\n").unwrap();
        assert!(nodes[0].has_hourly_price() && !nodes[1].has_hourly_price());
    }

    #[test]
    fn errors_say_what_to_write() {
        let message = |text: &str| read_price_list(text).unwrap_err().to_string();
        let missing = message("name,disk,price\nlarge,26 GB,310\n");
        assert!(
            missing.contains("no column `memory`; its columns are: name, disk, price"),
            "{missing}"
        );
        let memory = message("name,memory,price\nlarge,26,310\n");
        assert!(
            memory.starts_with("line 2 of the price list: `26` is not a valid `memory`"),
            "{memory}"
        );
        let windows = message("name,memory,price\r\nsmall,2 GB,10\r\n\r\nlarge,26,310\r\n");
        assert!(windows.starts_with("line 4 "), "{windows}");
        assert!(message("name,memory,price\na,2 GB,$3\nb,4 GB,5 €\n").contains("one currency"));
        assert!(message("name,memory,price,requests\na,6.38 GB,3,100.000\n").contains("thousands"));
        assert!(message("name,memory,price\nlarge,26 GB,-1\n").contains("`price`"));
        assert!(message("name,memory,price\nlarge,26 GB,1,310\n").contains("CSV"));
        assert!(message("name,memory,price\n").contains("no node types"));
    }

    #[test]
    fn lists_as_people_save_them_give_the_same_node() {
        let large = NodeType {
            name: "groß".into(),
            memory_bytes: 53 << 29,
            price_per_month: 1460.0,
            network_mbit_per_s: Some(5000.0),
            requests_per_s: Some(100_000.0),
        };
        for text in [
            "name,memory,price,network (Mbit/s),requests (per second)\ngroß,26.5 GB,1460,5000,100000",
            "Node type,Memory (GiB),Price per hour,bandwidth,requests/s\ngroß,26.5,$2.00,5 Gbit/s,100k",
            "name,RAM [MB],price (USD/year),network (MB/s),QPS\ngroß,27136,17520 USD,625,1e5",
            "Prices of May\n\n\"name\", \"memory\", \"price\", \"network\", \"requests\"\n  \n\"groß\", \"26.5Gi\", \"1,460.00\", \"5,000\", \"100,000\"",
            "sep=;\nname;memory;price;network;requests\n;GB;€/month;Gbps;-\ngroß;26,5;1.460,00 €;5;100\u{a0}000\nTotal;;1460",
            "name\tmemory\tprice\tnetwork\trequests\rgroß\t26,5 GB\t1.460\t5.000\t100.000\r",
        ] {
            assert_eq!(
                read_price_list(text).as_deref(),
                Ok(std::slice::from_ref(&large)),
                "{text}"
            );
        }
    }

    #[test]
    fn shares_periods_and_markdown_give_the_same_node() {
        for text in [
            "name,memory,usable (%),price\na,8 GB,75,$146/mo",
            "name;memory;Usable in percent;price per hour\na;8 GB;75,0;146 per month",
            "node,memory,% usable,$/month\na,8 GB,75 %,146",
            "name,memory,usable,Hourly cost\n,GB,%,$\na,8,75,0.2",
            "# Prices\n\n| Name | RAM | Usable (% of RAM) | Monthly (USD) |\n|:--|--:|---|---|\n| `a` | 8 GB | 75 | **\\$146** |\n\nAs of May, 2026",
            "name | memory | usable | price\n--- | --- | --- | ---\na | 8 GB | 6 GB | 146 € a month",
        ] {
            let list = PriceList::read(text).unwrap();
            let [node] = &list.nodes[..] else {
                panic!("{text}")
            };
            assert_eq!(
                (
                    node.name.as_str(),
                    node.price_per_month,
                    list.usable_bytes[0]
                ),
                ("a", 146.0, Some(6 << 30)),
                "{text}"
            );
        }
        assert!(PriceList::read("name,memory,usable (%),price\na,8 GB,0.75,1").is_err());
    }

    #[test]
    fn unused_columns_are_named() {
        let list =
            PriceList::read("name,vCPU,memory,price,requests per month\na,2,2 GB,10,5\n").unwrap();
        assert_eq!(list.unused, ["vCPU", "requests per month"]);
        assert_eq!(list.nodes[0].requests_per_s, None);
    }
}
