//! Puts a server at a distance.

use std::io::{Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::thread;
use std::time::Duration;

use super::Server;

impl Server {
    /// Starts a proxy that delays each reply of this server, and returns its port.
    pub(crate) fn port_behind(&self, delay: Duration) -> u16 {
        let listener = TcpListener::bind(("127.0.0.1", 0)).expect("a port");
        let here = listener.local_addr().expect("its address").port();
        let there = self.port;
        thread::spawn(move || {
            for near in listener.incoming().map_while(Result::ok) {
                let Ok(far) = TcpStream::connect(("127.0.0.1", there)) else {
                    return;
                };
                let back = (
                    far.try_clone().expect("a clone"),
                    near.try_clone().expect("a clone"),
                );
                thread::spawn(move || pass_on(near, far, Duration::ZERO));
                thread::spawn(move || pass_on(back.0, back.1, delay));
            }
        });
        here
    }
}

fn pass_on(mut from: TcpStream, mut to: TcpStream, delay: Duration) {
    let mut bytes = vec![0; 64 * 1024];
    let _ = to.set_nodelay(true);
    while let Ok(come @ 1..) = from.read(&mut bytes) {
        thread::sleep(delay);
        if to.write_all(&bytes[..come]).is_err() {
            return;
        }
    }
    let _ = to.shutdown(Shutdown::Write);
}
