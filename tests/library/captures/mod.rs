//! The project's captures: decoded messages and streams, also after changes to packets, timestamps and file formats.

mod balance;
mod clocks;
mod connections;
mod context;
mod damaged;
mod encapsulation;
mod merging;
mod metrics;
mod midstream;
mod names;
mod oracle;
mod other_parser;
mod simulation;
mod streams;
mod tls;
mod variants;
