//! Embeds the schema files in `schemas/messages` and `schemas/layouts`.

use std::{env, fmt::Write, fs, io, path::Path};

fn main() -> io::Result<()> {
    let schemas = env::current_dir()?.join("schemas");
    let out = env::var("OUT_DIR").unwrap_or_default();
    for folder in ["messages", "layouts"] {
        let path = schemas.join(folder);
        println!("cargo:rerun-if-changed={}", path.display());
        let table = embedded_files(&path)?;
        fs::write(Path::new(&out).join(format!("{folder}.rs")), table)?;
    }
    Ok(())
}

/// Generates a Rust expression that lists the names and contents of all JSON files in a folder.
fn embedded_files(folder: &Path) -> io::Result<String> {
    let mut names = Vec::new();
    for entry in fs::read_dir(folder)? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        if let Some(stem) = name.strip_suffix(".json") {
            names.push(stem.to_owned());
        }
    }
    names.sort();
    let mut table = String::from("&[\n");
    for name in &names {
        let path = folder.join(format!("{name}.json"));
        // Writing into a string cannot fail.
        let _ = writeln!(table, "    ({name:?}, include_str!({:?})),", path.display().to_string());
    }
    table.push(']');
    Ok(table)
}
