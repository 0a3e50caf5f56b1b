//! Embeds the schema files for the unit tests of the protocol crate.

#[path = "../../crates/core/protocol/build.rs"]
mod protocol;

fn main() -> std::io::Result<()> {
    std::env::set_current_dir("../../crates/core/protocol")?;
    protocol::main()
}
