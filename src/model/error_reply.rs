//! What the error reply of a server means.

/// Before Redis 7, an error inside a script has the code `ERR` and this beginning, and its own code only further on. If the script
/// passes the error of `redis.pcall` on, it begins with the line of the script.
const OF_OLD_SCRIPT: &[u8] = b"ERR Error running script";
const SCRIPT_LINE: &[u8] = b"@user_script:";

/// Returns the `text` of an error as Redis 7 would send it, so that it begins with its real code.
pub fn normalized(mut text: &[u8]) -> &[u8] {
    let whole = text;
    if !text.starts_with(OF_OLD_SCRIPT) && !text.starts_with(SCRIPT_LINE) {
        return whole;
    }
    while let Some(at) = text
        .windows(SCRIPT_LINE.len())
        .position(|part| part == SCRIPT_LINE)
    {
        let after = &text[at + SCRIPT_LINE.len()..];
        let line = after
            .iter()
            .take_while(|byte| b"0123456789: -".contains(byte));
        text = &after[line.count()..];
    }
    match first_word(text) {
        code @ [_, _, _, ..] if code.iter().all(u8::is_ascii_uppercase) && code != b"ERR" => text,
        _ => whole,
    }
}

fn first_word(text: &[u8]) -> &[u8] {
    text.split(u8::is_ascii_whitespace)
        .next()
        .unwrap_or_default()
}

/// Returns the code of the error with this `text`, such as `OOM`.
pub fn code(text: &[u8]) -> &[u8] {
    first_word(normalized(text))
}

/// Whether the error with this `code` says that the server is not ready for any write.
pub fn refuses_writes(code: &[u8]) -> bool {
    matches!(code, b"READONLY" | b"NOREPLICAS" | b"MISCONF")
}

/// Whether only writes get the error with this `code`.
pub fn is_of_write(code: &[u8]) -> bool {
    code == b"OOM" || refuses_writes(code)
}

/// Whether the error with this `code` says that the server is not ready for any request.
pub fn refuses_all(code: &[u8]) -> bool {
    matches!(code, b"BUSY" | b"CLUSTERDOWN" | b"LOADING" | b"MASTERDOWN")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_of_redis_6_has_the_code_of_its_failed_command() {
        // Redis 6.2.6 has sent these.
        for (end, expected) in [
            (
                "@user_script: 1: -READONLY You can't write against a read only replica.",
                "READONLY",
            ),
            (
                "@user_script: 1: -OOM command not allowed when used memory > 'maxmemory'.",
                "OOM",
            ),
            (
                "WRONGTYPE Operation against a key holding the wrong kind of value",
                "WRONGTYPE",
            ),
            ("ERR value is not an integer or out of range", "ERR"),
            ("user_script:1: FOO bar", "ERR"),
            (
                "@user_script: 1: The user executing the script can't run this command",
                "ERR",
            ),
        ] {
            let text = format!(
                "ERR Error running script (call to f_738d9e2d72c66f43ba6e7dd0ac7b603c4a6cd537): @user_script:1: {end}"
            );
            assert_eq!(code(text.as_bytes()), expected.as_bytes(), "{end}");
        }
        assert_eq!(
            code(b"@user_script: 1: -READONLY You can't write"),
            b"READONLY"
        );
        assert_eq!(code(b"LOADING\r"), b"LOADING");
    }
}
