//! Parses MOVED and ASK redirections.

/// Maximum number of redirections that are followed for one request.
pub const REDIRECTIONS_MAX: u8 = 16;

/// A MOVED or ASK redirection to another node of a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Redirection<'a> {
    /// Whether the redirection is MOVED and not ASK.
    pub is_for_good: bool,
    pub slot: u16,
    /// Address or name of the node that must get the request. `None` if it has the same host as the node that sent the
    /// redirection, as with `cluster-preferred-endpoint-type unknown-endpoint`.
    pub host: Option<&'a str>,
    pub port: u16,
}

impl<'a> Redirection<'a> {
    /// Parses `-MOVED 866 127.0.0.1:7000`, `-MOVED 866 host.example:7000` or `-ASK 866 :7000`. Returns `None` for other
    /// error replies.
    pub(crate) fn parse(reply: &'a [u8]) -> Option<Self> {
        let line = reply
            .strip_prefix(b"-")?
            .split(|byte| *byte == b'\n')
            .next()?;
        Self::of_error(std::str::from_utf8(line).ok()?)
    }

    /// Parses the text of an error, such as `MOVED 866 127.0.0.1:7000`.
    pub fn of_error(text: &'a str) -> Option<Self> {
        let mut words = text.trim_end().split(' ');
        let is_for_good = match words.next()? {
            "MOVED" => true,
            "ASK" => false,
            _ => return None,
        };
        let slot = words.next()?.parse().ok()?;
        let (host, port) = words.next()?.rsplit_once(':')?;
        let host = match host {
            // `?` means that the cluster announces host names, but the node in the redirection has none.
            "" | "?" => None,
            host => Some(host),
        };
        Some(Self {
            is_for_good,
            slot,
            host,
            port: port.parse().ok()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_redirections_are_parsed_as_such() {
        let moved = Redirection::parse(b"-MOVED 866 127.0.0.1:7000\r\n").unwrap();
        assert!(moved.is_for_good && (moved.slot, moved.port) == (866, 7000));
        let asked = Redirection::parse(b"-ASK 12182 :7001\r\n").unwrap();
        assert!(!asked.is_for_good && asked.host.is_none());
        let six = Redirection::parse(b"-MOVED 1 ::1:7002\r\n").unwrap();
        assert_eq!((six.host, six.port), (Some("::1"), 7002));
        for other in [
            "-ERR MOVED",
            "-MOVED",
            "-MOVED x 1:2",
            "-MOVED 1 host:x",
            "-CLUSTERDOWN The cluster is down",
        ] {
            assert_eq!(Redirection::parse(other.as_bytes()), None, "{other}");
        }
    }
}
