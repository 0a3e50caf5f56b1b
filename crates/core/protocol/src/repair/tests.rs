mod damage;
mod examples;
#[allow(dead_code, reason = "tests/decoding uses the rest")]
mod mutations;
mod oracle;
