//! Items whose bytes were never sent: repairs, and copies that the user has changed.

use kafkascope_paste::explain::{Explained, Finding};
use kafkascope_protocol::dissect::{DecodeOptions, LayoutMatch, MessageLayout, fit_request};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_protocol::repair::Repairer;
use kafkascope_protocol::wire::frame::header_offset;
use kafkascope_traffic::conversation::{Envelope, MessageKind};

use super::item::{Content, Diagnosed, Item};

impl<'p> Content<'p> {
    /// Replaces the layout with which the message is decoded. Pasted bytes that are no message stay as they are.
    pub(crate) fn with_layout(mut self, layout: &MessageLayout<'p>) -> Self {
        match &mut self {
            Self::Dumped { envelope, .. } => envelope.layout = *layout,
            Self::Identified(Explained { finding: Finding::Message { fit, .. }, .. }) => fit.layout = *layout,
            Self::Identified(Explained { finding: Finding::Response(own), .. }) => *own = *layout,
            Self::Identified(_) | Self::Value(_) => {}
        }
        self
    }
}

impl<'p> Item<'p> {
    /// An item that has no place in any input.
    pub(crate) fn detached(content: Content<'p>, bytes: Vec<u8>) -> Self {
        Self {
            bytes,
            content,
            prefix: String::new(),
            heading: String::new(),
            remarks: Vec::new(),
            diagnosed: None,
            excerpt: None,
        }
    }

    /// Reads changed bytes as `content` says, unless the header of a request now names another API or version.
    pub(crate) fn changed(content: Content<'p>, bytes: Vec<u8>, decoding: DecodeOptions<'p>) -> Self {
        let mut item = Self::detached(content, bytes);
        item.follow_header(decoding.catalog);
        if let Some(layout) = item.layout().copied() {
            let diagnosis = Repairer::default().diagnose_with_batches(decoding, &layout, &item.bytes);
            item.diagnosed = diagnosis.map(|diagnosis| Diagnosed { layout, diagnosis });
        }
        item
    }

    fn follow_header(&mut self, catalog: &'p Catalog) {
        let (Some(before), (Some(old_key), Some(old_version))) = (self.layout().copied(), self.api()) else { return };
        let header = self.bytes.get(header_offset(before.has_size)..).unwrap_or_default();
        let ([key, version, ..], _) = header.as_chunks::<2>() else { return };
        let key = ApiKey(i16::from_be_bytes(*key));
        let version = i16::from_be_bytes(*version);
        if before.side == Side::Response || (key, version) == (old_key, old_version) {
            return;
        }
        let mut fit = fit_request(catalog, key, version, &self.bytes, before.has_size, before.truncated);
        fit.layout.context = before.context;
        match &mut self.content {
            Content::Identified(explained) => explained.finding = Finding::Message { key, version, fit },
            Content::Dumped { envelope, .. } => {
                let LayoutMatch { layout, assumed_version } = fit;
                let kind = MessageKind::Api { key: Some(key), version: Some(version), correlation: None };
                *envelope = Envelope { kind, layout, assumed_version, ..*envelope };
            }
            Content::Value(_) => {}
        }
    }
}
