//! The first bytes of compressed formats.

pub(super) const GZIP: &[u8] = b"\x1f\x8b";
pub(super) const SNAPPY_JAVA: &[u8] = b"\x82SNAPPY\0";
pub(super) const LZ4: &[u8] = b"\x04\x22\x4d\x18";
pub(super) const ZSTD: &[u8] = b"\x28\xb5\x2f\xfd";

/// Names the format that some data starts like. No valid snappy block starts like any of them.
pub(super) fn other_format(data: &[u8]) -> Option<&'static str> {
    const FORMATS: [(&[u8], &str); 6] = [
        (GZIP, "gzip"),
        (SNAPPY_JAVA, "snappy-java"),
        (b"\xff\x06\0\0sNaPpY", "snappy's framing format"),
        (LZ4, "an LZ4 frame"),
        (b"\x02\x21\x4c\x18", "a legacy LZ4 frame"),
        (ZSTD, "zstd"),
    ];
    FORMATS.into_iter().find(|(magic, _)| data.starts_with(magic)).map(|(_, name)| name)
}
