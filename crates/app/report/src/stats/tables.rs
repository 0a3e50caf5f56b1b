//! The tables that `--by` knows by name. Each module defines the rows and the columns of its tables.

pub(super) mod clients;
pub(super) mod connections;
pub(super) mod delays;
pub(super) mod encrypted;
pub(super) mod errors;
pub(super) mod groups;
pub(super) mod intervals;
pub(super) mod members;
pub(super) mod partitions;
pub(super) mod topics;
pub(super) mod transactions;
