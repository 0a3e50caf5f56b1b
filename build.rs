//! Checks whether `kafkascope-capture` can be linked with libpcap, and lets development builds start faster.
//!
//! `LIBPCAP_LIBDIR` names the folder of the library. `cargo build` builds that program, but `cargo run` doesn't.

use std::process::{Command, Stdio};
use std::{env, fs, io, path::Path};

fn main() -> io::Result<()> {
    let out = env::var("OUT_DIR").unwrap_or_default();
    println!("cargo:rerun-if-changed=build.rs");
    println!("cargo:rustc-check-cfg=cfg(libpcap)");
    link_development_build_at_fixed_address();
    if env::var_os("CARGO_FEATURE_LIVE").is_some() {
        watch_for_libpcap();
        if links_libpcap(Path::new(&out))? {
            println!("cargo:rustc-cfg=libpcap");
        } else {
            println!("cargo:warning=libpcap not found: `kafkascope live` will use dumpcap or tcpdump");
        }
    }
    Ok(())
}

/// The unoptimized program has 250,000 addresses to relocate, and the tests start it thousands of times.
fn link_development_build_at_fixed_address() {
    let is = |name: &str, value: &str| env::var(name).is_ok_and(|own| own == value);
    let is_static = env::var("CARGO_CFG_TARGET_FEATURE").is_ok_and(|features| features.contains("crt-static"));
    if is("OPT_LEVEL", "0") && is("CARGO_CFG_TARGET_OS", "linux") && is("CARGO_CFG_TARGET_ENV", "gnu") && !is_static {
        println!("cargo:rustc-link-arg-bin=kafkascope=-no-pie");
    }
}

/// Checks for libpcap by linking a program with the linker and flags of this build. This works on all systems, unlike
/// pkg-config.
fn links_libpcap(out: &Path) -> io::Result<bool> {
    let variable = |name: &str| env::var(name).unwrap_or_default();
    let source = out.join("libpcap.rs");
    fs::write(&source, "fn main() {}")?;
    let mut rustc = Command::new(variable("RUSTC"));
    rustc.arg(&source).arg("-o").arg(out.join("libpcap")).args(["--target", &variable("TARGET")]);
    rustc.args(["-l", if variable("CARGO_CFG_TARGET_OS") == "windows" { "wpcap" } else { "pcap" }]);
    if let Ok(linker) = env::var("RUSTC_LINKER") {
        rustc.arg("-C").arg(format!("linker={linker}"));
    }
    rustc.args(variable("CARGO_ENCODED_RUSTFLAGS").split('\x1f').filter(|flag| !flag.is_empty()));
    // Search the same folders as the pcap crate.
    let folder = variable("LIBPCAP_LIBDIR");
    if folder.is_empty() {
        let package = Command::new("pkg-config").args(["--libs-only-L", "libpcap"]).stderr(Stdio::null()).output();
        let flags = package.map_or_default(|output| String::from_utf8_lossy(&output.stdout).into_owned());
        rustc.args(flags.split_whitespace());
    } else {
        rustc.arg(format!("-L{folder}"));
    }
    Ok(rustc.stdout(Stdio::null()).stderr(Stdio::null()).status().is_ok_and(|status| status.success()))
}

/// Reruns this script when libpcap is installed, which adds a file to one of these folders.
fn watch_for_libpcap() {
    for variable in ["LIBPCAP_LIBDIR", "PKG_CONFIG_PATH"] {
        println!("cargo:rerun-if-env-changed={variable}");
    }
    let target = env::var("TARGET").unwrap_or_default().replacen("-unknown", "", 1);
    for folder in ["/usr/lib", "/usr/lib64", "/usr/local/lib", &format!("/usr/lib/{target}")] {
        let folder = Path::new(folder).join("pkgconfig");
        // Cargo considers missing files changed in every build.
        if folder.is_dir() {
            println!("cargo:rerun-if-changed={}", folder.display());
        }
    }
}
