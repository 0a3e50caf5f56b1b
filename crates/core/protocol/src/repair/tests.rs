mod damage;
mod examples;
#[expect(dead_code, reason = "tests/decoding uses the rest")]
mod mutations;
mod oracle;
