//! Tells a program that embeds the server what scripts do, which their clients cannot see.

use std::net::SocketAddr;

use super::Server;
use super::client::{Address, Client};
use crate::resp::Arguments;

/// Something that a script has done.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub enum ScriptEvent<'a> {
    /// The script has executed a command.
    Command {
        /// The database that was selected when the command ended.
        database: u32,
        /// The name of the command and its arguments.
        arguments: Arguments<'a>,
        /// The reply in RESP.
        reply: &'a [u8],
    },
    /// The script has ended. Its reply has not been sent yet.
    End {
        /// Whether the reply is an error.
        has_failed: bool,
    },
}

pub(super) type ScriptObserver = Box<dyn FnMut(SocketAddr, ScriptEvent<'_>) + Send>;

impl Server {
    /// From now on, calls `observer` for all scripts of TCP clients, with the address of the client.
    pub fn observe_scripts(
        &mut self,
        observer: impl FnMut(SocketAddr, ScriptEvent<'_>) + Send + 'static,
    ) {
        self.script_observer = Some(Box::new(observer));
    }

    #[inline]
    pub(crate) fn report_script(&mut self, client: &Client, event: ScriptEvent<'_>) {
        if let Some(observer) = &mut self.script_observer
            && let Address::Ip(address) = client.endpoints.peer
        {
            observer(address, event);
        }
    }
}
