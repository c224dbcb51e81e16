//! DEBUG LOADAOF: empties the data set and loads the append-only file, as a restart would.

use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::Path;

use crate::command::append_only_player::{Player, begins_with_snapshot};
use crate::command::error::Outcome;
use crate::log::Level;
use crate::persistence::manifest::{Location, Manifest};
use crate::persistence::rdb_save::FileLoadError;
use crate::persistence::snapshot::{LOAD_SLICE_BYTES, Load};
use crate::server::Server;
use crate::server::context::Context;

pub(super) fn load_append_only(context: &mut Context<'_>) -> Outcome {
    let server = &mut *context.server;
    if server.is_rewriting() {
        server.cancel_save();
    }
    // Ending the thread that writes the file ensures that everything is in the file.
    server.close_append_only();
    // Neither replicas nor the file get the commands that are loaded.
    let replication = &mut server.replication;
    let recorders = (replication.is_recording, replication.feeds_file);
    (replication.is_recording, replication.feeds_file) = (false, false);
    let loaded = reload(server);
    let replication = &mut server.replication;
    (replication.is_recording, replication.feeds_file) = recorders;
    server.enter(context.client);
    loaded.map_err(|error| {
        // As in Redis, the server ends, so that the file stays as it is.
        let message = format!("Error trying to load the AOF files: {error}. Exiting...");
        server.fail(&message);
        format!("ERR {message}")
    })?;
    Ok(())
}

fn reload(server: &mut Server) -> Result<(), FileLoadError> {
    let location = Location::of(&server.config);
    let manifest = Manifest::read(&location)?.unwrap_or_default();
    server.discard_data();
    server.invalidate_all();
    for part in manifest.base.iter().chain(&manifest.increments) {
        load_file(server, &location.path(part))?;
    }
    server.log(Level::Notice, "Append Only File loaded by DEBUG LOADAOF");
    if server.append_only.is_on {
        server.resume_append_only(manifest)?;
    }
    Ok(())
}

fn load_file(server: &mut Server, path: &Path) -> Result<(), FileLoadError> {
    let mut file = File::open(path)?;
    let mut start = 0;
    if begins_with_snapshot(&mut file)? {
        start = load_snapshot(server, &file)?;
        file.seek(SeekFrom::Start(start))?;
    }
    let mut player = Player::new(server, start);
    let outcome = play(server, &mut player, file);
    player.end(server);
    outcome
}

/// Loads the data set at the beginning of a file. Returns its size in bytes.
fn load_snapshot(server: &mut Server, mut file: &File) -> Result<u64, FileLoadError> {
    let mut load = Load::new(server.config.limits.clone()).keep_expired();
    let mut chunk = vec![0; LOAD_SLICE_BYTES];
    loop {
        let read = file.read(&mut chunk)?;
        load.feed(chunk.get(..read).unwrap_or_default());
        if read == 0 {
            load.close();
        }
        while load.slice(server, LOAD_SLICE_BYTES)? {}
        if read == 0 {
            return Ok(load.bytes_read());
        }
    }
}

fn play(server: &mut Server, player: &mut Player, mut file: File) -> Result<(), FileLoadError> {
    let mut chunk = vec![0; LOAD_SLICE_BYTES];
    loop {
        let read = file.read(&mut chunk)?;
        if read == 0 {
            break;
        }
        player.feed(chunk.get(..read).unwrap_or_default());
        while player.slice(server)? {}
    }
    if player.ends_early()? {
        return Err(FileLoadError::Truncated(player.complete()));
    }
    Ok(())
}
