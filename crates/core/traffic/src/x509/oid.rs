//! Object identifiers, as they are encoded.

pub use kafkascope_base::der::dotted;

pub(crate) const COMMON_NAME: &[u8] = &[0x55, 4, 3];
/// 1.2.840.113549.1.9.1
pub const EMAIL_ADDRESS: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x09\x01";
/// 1.2.840.10045.2.1
pub const EC_PUBLIC_KEY: &[u8] = b"\x2a\x86\x48\xce\x3d\x02\x01";

// The extensions of RFC 5280, section 4.2.1, are below 2.5.29.
pub(crate) const SUBJECT_KEY_IDENTIFIER: &[u8] = &[0x55, 29, 14];
pub const KEY_USAGE: &[u8] = &[0x55, 29, 15];
pub const SUBJECT_ALT_NAME: &[u8] = &[0x55, 29, 17];
pub const BASIC_CONSTRAINTS: &[u8] = &[0x55, 29, 19];
pub const NAME_CONSTRAINTS: &[u8] = &[0x55, 29, 30];
pub(crate) const CRL_DISTRIBUTION_POINTS: &[u8] = &[0x55, 29, 31];
pub(crate) const CERTIFICATE_POLICIES: &[u8] = &[0x55, 29, 32];
pub(crate) const POLICY_MAPPINGS: &[u8] = &[0x55, 29, 33];
pub(crate) const AUTHORITY_KEY_IDENTIFIER: &[u8] = &[0x55, 29, 35];
pub const POLICY_CONSTRAINTS: &[u8] = &[0x55, 29, 36];
pub const EXTENDED_KEY_USAGE: &[u8] = &[0x55, 29, 37];
pub(crate) const INHIBIT_ANY_POLICY: &[u8] = &[0x55, 29, 54];
/// 2.16.840.1.113730.1.1
pub const NETSCAPE_CERT_TYPE: &[u8] = b"\x60\x86\x48\x01\x86\xf8\x42\x01\x01";

/// 1.3.6.1.5.5.7.3.1
pub const SERVER_AUTH: &[u8] = b"\x2b\x06\x01\x05\x05\x07\x03\x01";
pub const ANY_PURPOSE: &[u8] = &[0x55, 29, 37, 0];
