//! Uses the crate by the paths that its items had before they were moved or renamed.
//! The examples are those of the documentation that had these paths.

#[allow(unused_imports, reason = "the check is that each path exists")]
mod every_path {
    use embedded_server::blocking::{Blocked as _, Unblocked as _, Waiting as _};
    use embedded_server::client::{
        Address as _, Client as _, ClientId as _, Clients as _, Close as _, Endpoints as _,
        ReplyMode as _,
    };
    use embedded_server::cluster::Local as _;
    use embedded_server::cluster::flags::NodeFlags as _;
    use embedded_server::cluster::id::{ID_BYTES as _, NodeId as _};
    use embedded_server::cluster::peer::{LinkId as _, Peer as _, PeerKey as _};
    use embedded_server::cluster::table::{PEERS_MAX as _, Table as _};
    use embedded_server::cluster::wire::{
        HEADER_BYTES as _, MESSAGE_BYTES_MAX as _, WireError as _, decode as _, encode as _,
        message_bytes as _,
    };
    use embedded_server::command::table::{
        Command as _, CommandId as _, CommandSpec as _, FindWords as _, Flags as _, Group as _,
        Keys as _, Table as _, table as _,
    };
    use embedded_server::command::{
        Context as _, FieldDeadlines as _, Handler as _, RenameError as _, Renames as _, is as _,
        table as _,
    };
    use embedded_server::config::kind::{Kind as _, Value as _, ValueError as _, memory as _};
    use embedded_server::departure as _;
    use embedded_server::embedded_cluster::{
        ClusterError as _, ClusterOptions as _, EmbeddedCluster as _, NodeView as _,
    };
    use embedded_server::eviction::{
        Candidate as _, Evictor as _, Handle as _, History as _, PolicyName as _, Population as _,
        Random as _, Scope as _, Tuning as _, UnknownPolicy as _,
    };
    use embedded_server::fault::{Fault as _, Faults as _, NoSuchCommand as _, Rule as _};
    use embedded_server::footprint::Footprint as _;
    use embedded_server::histogram::Histogram as _;
    use embedded_server::info::{human as _, text as _};
    use embedded_server::keyspace::{
        CutId as _, Event as _, EventKind as _, Written as _, cost_of_string as _,
    };
    use embedded_server::latency::{LatencyMonitor as _, Spikes as _};
    use embedded_server::look::{Look as _, LookError as _, StreamEntry as _};
    use embedded_server::machine::{
        executable as _, memory_bytes as _, resident_bytes as _, system as _,
    };
    use embedded_server::member::{Member as _, MemberError as _};
    use embedded_server::migration::{Migrations as _, Record as _, State as _};
    use embedded_server::node::{Identity as _, Options as _, Server as _};
    use embedded_server::notify::Events as _;
    use embedded_server::pause::{Pause as _, Paused as _};
    use embedded_server::pubsub::{PubSub as _, Topic as _};
    use embedded_server::rdb::file::{
        About as _, Entry as _, FileError as _, Record as _, Writer as _,
    };
    use embedded_server::rdb::payload::{
        PayloadError as _, decode as _, decode_unchecked as _, encode as _, serialized_len as _,
    };
    use embedded_server::replication::{
        Failover as _, Master as _, ReplicaState as _, Replication as _, Resync as _, Sync as _,
    };
    use embedded_server::resp::parse::{
        Arguments as _, Batch as _, Limits as _, OwnedArguments as _, Parser as _, Progress as _,
        ProtocolError as _, Span as _,
    };
    use embedded_server::saving::{
        AlreadySaving as _, FileLoadError as _, RestoreError as _, Saving as _,
    };
    use embedded_server::shutdown::{AtEnd as _, Ending as _, Request as _};
    use embedded_server::slowlog::{Entry as _, SlowLog as _, shortened as _};
    use embedded_server::snapshot::{LoadError as _, Loaded as _, Loading as _};
    use embedded_server::stats::{CommandStats as _, Rate as _, Stats as _};
    use embedded_server::text::double::{Text as _, parse as _, print as _};
    use embedded_server::text::extended::Extended as _;
    use embedded_server::thread_time::{ThreadClock as _, ThreadTime as _, of_this_thread as _};
    use embedded_server::tracking::{Mode as _, Tracker as _, Tracking as _};
    use embedded_server::transaction::{
        Queued as _, Transaction as _, WatchedKey as _, Watches as _,
    };
    use embedded_server::types::Approach as _;
    use embedded_server::types::chunked::Chunked as _;
    use embedded_server::types::geo::{LATITUDE_MOST as _, LONGITUDE_MOST as _};
    use embedded_server::types::hashing::hash_bytes as _;
    use embedded_server::types::heap::heap_bytes as _;
    use embedded_server::types::hyperloglog::absorb as _;
    use embedded_server::types::packed::{
        Iter as _, Packed as _, Pairs as _, Position as _, framed_len as _,
    };
    use embedded_server::types::small::SmallBytes as _;
    use embedded_server::types::stream::Keep as _;
    use embedded_server::types::table::{Keyed as _, Table as _};
}

#[test]
fn in_an_old_example_keys_expire_on_a_virtual_clock() -> Result<(), Box<dyn std::error::Error>> {
    use embedded_server::{Options, Server};
    use std::io::{Read, Write};
    use std::time::Duration;

    let node = Server::start(Options::for_tests().with("maxmemory", "2mb")?)?;
    let mut client = std::net::TcpStream::connect(node.addr())?; // or any Redis client
    client.write_all(b"SET session token EX 3600\r\n")?;
    client.read_exact(&mut [0; 5])?; // "+OK"

    assert_eq!(node.db(0).get("session")?.as_deref(), Some(&b"token"[..]));
    node.advance(Duration::from_secs(3601)); // an hour passes at once
    assert_eq!(node.db(0).get("session")?, None);
    Ok(())
}

#[test]
fn in_an_old_example_a_connection_is_dropped() -> Result<(), Box<dyn std::error::Error>> {
    use embedded_server::fault::{Fault, Rule};
    use embedded_server::{Options, Server};
    use std::io::{Read, Write};

    let mut node = Server::start(Options::for_tests())?;
    let address = node.addr();
    node.inject(Rule::from(Fault::Drop).on("set").times(1))?; // the connection is lost, the write with it
    let mut client = std::net::TcpStream::connect(address)?;
    client.write_all(b"SET a 1\r\n")?;
    assert_eq!(client.read(&mut [0; 1])?, 0);
    assert!(node.db(0).keys()?.is_empty());

    node.restart()?;
    assert_eq!(node.addr(), address);
    Ok(())
}

#[test]
fn in_an_old_example_an_error_is_injected() -> Result<(), Box<dyn std::error::Error>> {
    use embedded_server::{
        Options, Server,
        fault::{Fault, Rule},
    };
    use std::io::{Read, Write};
    let node = Server::start(Options::for_tests())?;
    node.inject(
        Rule::from(Fault::Error("LOADING not yet".into()))
            .on("get")
            .times(1),
    )?;

    let mut client = std::net::TcpStream::connect(node.addr())?;
    client.write_all(b"GET a\r\nGET a\r\n")?;
    let mut replies = [0; 23];
    client.read_exact(&mut replies)?;
    assert_eq!(&replies, b"-LOADING not yet\r\n$-1\r\n");
    assert_eq!(node.struck(), Ok(1));
    Ok(())
}

#[test]
fn in_an_old_example_a_database_is_inspected() -> Result<(), Box<dyn std::error::Error>> {
    use embedded_server::{Options, Server};
    use std::io::{Read, Write};
    let node = Server::start(Options::for_tests())?;
    let mut client = std::net::TcpStream::connect(node.addr())?;
    client.write_all(b"RPUSH colours red green\r\nSET greeting hello EX 60\r\n")?;
    client.read_exact(&mut [0; 9])?; // ":2" and "+OK"

    let db = node.db(0);
    assert_eq!(db.list("colours")?, [b"red".to_vec(), b"green".to_vec()]);
    assert_eq!(db.get("greeting")?.as_deref(), Some(&b"hello"[..]));
    assert_eq!(
        db.ttl("greeting")?,
        Some(std::time::Duration::from_secs(60))
    );
    assert_eq!(db.keys()?.len(), 2);
    assert!(db.set("colours").is_err(), "it is a list");
    assert_eq!(
        db.dump()?,
        "colours list: red green\ngreeting string: hello\n"
    );
    Ok(())
}

#[test]
fn in_an_old_example_a_rule_is_built() -> Result<(), Box<dyn std::error::Error>> {
    use embedded_server::fault::{Fault, Rule};

    // The third GET and the two behind it are refused.
    let rule = Rule::from(Fault::Error("LOADING dataset".into()))
        .on("get")
        .after(2)
        .times(3);
    let node = embedded_server::Server::start(embedded_server::Options::for_tests())?;
    node.inject(rule)?;
    assert_eq!(node.struck(), Ok(0));
    Ok(())
}
