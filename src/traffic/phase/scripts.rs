//! The two forms in which a script is called: by its SHA-1, and with its text, which also loads it.

use cachebench_model::plan::{Argument, ArgumentPart, Operation, parts, text_bytes};
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};

fn script(eval: &Operation) -> Vec<u8> {
    let texts = parts(eval.words.get(1..2).unwrap_or_default()).filter_map(|part| match part {
        ArgumentPart::Text(text) => Some(text_bytes::bytes(text)),
        _ => None,
    });
    Vec::from_iter(texts).concat()
}

/// Turns EVAL into EVALSHA, and EVAL_RO into EVALSHA_RO.
pub(super) fn by_sha(eval: &Operation) -> Operation {
    let sha = digest(&SHA1_FOR_LEGACY_USE_ONLY, &script(eval));
    let start = [
        eval.command().replace("EVAL", "EVALSHA"),
        sha.as_ref()
            .iter()
            .map(|byte| format!("{byte:02x}"))
            .collect(),
    ];
    let start = start.map(|text| Argument::One(vec![ArgumentPart::Text(text)]));
    Operation {
        words: [&start, eval.words.get(2..).unwrap_or_default()].concat(),
        ..eval.clone()
    }
}

/// The first two arguments of an EVAL, encoded.
#[derive(Debug)]
pub struct WholeScript(Vec<u8>);

impl WholeScript {
    pub fn of(eval: &Operation) -> Self {
        let (name, script) = (eval.command(), script(eval));
        Self(
            [
                format!("${}\r\n{name}\r\n${}\r\n", name.len(), script.len()).as_bytes(),
                &script,
                b"\r\n",
            ]
            .concat(),
        )
    }

    /// Turns the EVALSHA at `start` in `out` into EVAL.
    pub fn replace_sha(&self, out: &mut Vec<u8>, start: usize) {
        let mut line_ends = (start..out.len()).filter(|at| out.get(*at) == Some(&b'\n'));
        if let (Some(header), Some(sha)) = (line_ends.next(), line_ends.nth(3)) {
            out.splice(header + 1..=sha, self.0.iter().copied());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_is_called_by_the_sha_that_redis_gives_it() {
        let words = |texts: [&str; 3]| {
            texts
                .map(|text| Argument::One(vec![ArgumentPart::Text(text.to_owned())]))
                .to_vec()
        };
        let eval = Operation {
            words: words(["EVAL", "return 1", "0"]),
            ..Operation::get()
        };
        let sha = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
        assert_eq!(by_sha(&eval).words, words(["EVALSHA", sha, "0"]));
        let mut out = format!("\n*3\r\n$7\r\nEVALSHA\r\n$40\r\n{sha}\r\n$1\r\n0\r\n").into_bytes();
        WholeScript::of(&eval).replace_sha(&mut out, 1);
        assert_eq!(out, b"\n*3\r\n$4\r\nEVAL\r\n$8\r\nreturn 1\r\n$1\r\n0\r\n");
    }
}
