//! `cachebench cluster`: runs a local cluster until Ctrl-C.

use std::path::PathBuf;

use comfy_table::{Table, TableStyle};
use embedded_server::embed::cluster::{ClusterOptions, EmbeddedCluster, NodeView};

use schemars::JsonSchema;
use serde::Serialize;
use tempfile::TempDir;

use super::options::{Options, output_format::Format, shared::Replicas};
use super::{exit_code::Exit, signals, terminal};
use cachebench_workload::Setting;

#[derive(Debug, clap::Args)]
pub(super) struct Arguments {
    #[command(flatten)]
    options: Options,
    #[command(flatten)]
    replicas: Replicas,
    /// Port of the first node; the other nodes use the ports after it. With 0, every node uses a free port. Each node's cluster
    /// bus uses its port plus 10000
    #[arg(long, default_value_t = 7000)]
    port: u16,
    /// Folder for the nodes.conf files of the nodes. A second start in it continues the same cluster [default: a temporary folder]
    #[arg(long, value_name = "FOLDER")]
    folder: Option<PathBuf>,
    /// Set a configuration directive on every node, for example cluster-node-timeout=5000; may be repeated
    #[arg(long, value_name = "DIRECTIVE=VALUE", value_parser = directive)]
    directive: Vec<(String, String)>,
    #[command(flatten)]
    format: Format,
}

/// The name and version of the JSON format that `cachebench cluster` prints.
const SCHEMA: &str = "cachebench.cluster/1";

/// The JSON output of `cachebench cluster`, printed when the cluster is ready.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct ClusterStarted {
    /// The name and version of this format: `cachebench.cluster/1`.
    schema: String,
    /// The nodes in the order of their ports.
    nodes: Vec<Node>,
}

/// One node of the cluster.
#[derive(Debug, Serialize, JsonSchema)]
struct Node {
    /// The node's address, for example `127.0.0.1:7000`.
    address: String,
    /// The address of the replica's master; absent for a master.
    master: Option<String>,
    /// The hash slots the node serves, as ranges such as `0-5460`; empty for a replica.
    slots: String,
}

impl ClusterStarted {
    fn of(nodes: &[NodeView]) -> Self {
        let master = |node: &NodeView| {
            let found = nodes.iter().find(|other| Some(other.id) == node.master);
            found.map(|master| master.address.to_string())
        };
        let node = |node: &NodeView| Node {
            address: node.address.to_string(),
            master: master(node),
            slots: node.slots.to_string(),
        };
        Self {
            schema: SCHEMA.to_owned(),
            nodes: nodes.iter().map(node).collect(),
        }
    }
}

fn directive(text: &str) -> Result<(String, String), String> {
    let (name, value) = text
        .split_once('=')
        .ok_or("write DIRECTIVE=VALUE, for example cluster-node-timeout=5000")?;
    Ok((name.to_owned(), value.to_owned()))
}

/// Starts the cluster, prints its nodes, and waits for Ctrl-C or SIGTERM.
pub(super) fn run(arguments: &Arguments) -> anyhow::Result<Exit> {
    // All nodes and their clients share the limit, which is only 256 on macOS.
    cachebench_support::system::raise_open_files_limit();
    // The temporary folder, if there is one, is deleted when this function returns.
    let temporary;
    let folder = match &arguments.folder {
        Some(folder) => folder.clone(),
        None => {
            temporary = temporary_folder()?;
            temporary.path().to_owned()
        }
    };
    let options = ClusterOptions {
        masters: arguments
            .options
            .only(Setting::Masters)?
            .unwrap_or("3")
            .parse()?,
        replicas: *arguments.replicas as usize,
        port: arguments.port,
        directives: arguments.directive.clone(),
        ..ClusterOptions::in_folder(folder)
    };
    let cluster = EmbeddedCluster::start(&options)?;
    let nodes: Vec<NodeView> = cluster.views().into_iter().flatten().collect();
    if arguments.format.is_json() {
        arguments.format.print(&ClusterStarted::of(&nodes))?;
    } else {
        terminal::result(&table(&nodes))?;
    }
    let port = nodes
        .first()
        .map_or(arguments.port, |node| node.address.port());
    terminal::note(&format!(
        "The cluster is ready. Connect with `redis-cli -c -p {port}`; press Ctrl-C to stop the cluster."
    ));
    signals::wait_for_signal()?;
    Ok(Exit::Done)
}

fn temporary_folder() -> anyhow::Result<TempDir> {
    tempfile::tempdir().map_err(|error| {
        anyhow::anyhow!(
            "cannot create a temporary folder: {error}; set the environment variable TMPDIR to a writable folder, or name a \
             folder with --folder"
        )
    })
}

fn table(nodes: &[NodeView]) -> String {
    let mut table = Table::new();
    table.load_style(TableStyle::new());
    table.set_header(["node", "address", "role", "hash slots"]);
    for (number, node) in nodes.iter().enumerate() {
        let master = nodes.iter().position(|other| Some(other.id) == node.master);
        let role = master.map_or_else(
            || "master".to_owned(),
            |master| format!("replica of node {master}"),
        );
        table.add_row([
            number.to_string(),
            node.address.to_string(),
            role,
            node.slots.to_string(),
        ]);
    }
    table.to_string()
}
