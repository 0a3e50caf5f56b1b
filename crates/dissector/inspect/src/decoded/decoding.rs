//! Decodes a message from a capture or from pasted bytes, and once more after each of its repairs.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use kafkascope_index::MessageIndex;
use kafkascope_protocol::dissect::{DecodeOptions, Tree, dissect};
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_protocol::repair::{Diagnosis, Repair, Repairer};
use kafkascope_query::zone::Zone;
use kafkascope_render::tree_formatter::{layout_title, title};
use kafkascope_traffic::conversation::{Envelope, Message};

use super::mistake::Mistake;
use super::node_index::NodeIndex;
use super::origin::Origin;
use super::{DecodedMessage, Variant};
use crate::pasted::{Content, Item};

impl<'p> DecodedMessage<'p> {
    /// Decodes a message of a capture. If `cancelled` is set meanwhile, the result is incomplete.
    pub fn new(
        message: &Message<'_, 'p>,
        decoding: DecodeOptions<'p>,
        index: &MessageIndex<'p>,
        cancelled: &Arc<AtomicBool>,
    ) -> Self {
        let zone = Zone::utc();
        let mut decoded = Self::captured(message, Some(index), decoding, &zone, cancelled);
        let diagnosis = Repairer::default().diagnose_tree(&decoded.tree, &message.layout, message.frame);
        for repair in diagnosis.iter().flat_map(showable_repairs) {
            let Some((layout, frame)) = repair.apply(decoding.catalog, &message.layout, message.frame) else {
                continue;
            };
            let envelope = Envelope { layout, ..message.envelope };
            let repaired = Message { envelope, frame: &frame, unmasked: None, chunks: &[], ..*message };
            decoded.add_repaired(Self::captured(&repaired, None, decoding, &zone, cancelled), repair);
        }
        decoded.with_diagnosis(diagnosis)
    }

    /// Decodes a message of a capture, without looking for its mistake.
    pub(crate) fn captured(
        message: &Message<'_, 'p>,
        index: Option<&MessageIndex<'p>>,
        decoding: DecodeOptions<'p>,
        zone: &Zone,
        cancelled: &Arc<AtomicBool>,
    ) -> Self {
        let mut tree = Tree::with_options(decoding).with_cancel(Arc::clone(cancelled));
        dissect(&message.layout, message.frame, &mut tree);
        let mut heading = String::new();
        kafkascope_formats::tree_text::heading(&mut heading, message, zone);
        Self {
            number: message.index,
            side: message.side(),
            title: title(decoding.catalog, message),
            heading: heading.trim_end().to_owned(),
            variant: Variant::Sent,
            origin: Some(Origin::new(message, index)),
            nodes: NodeIndex::new(&tree, message.frame),
            frame: message.frame.to_vec(),
            tree,
            content: Content::Dumped {
                envelope: message.envelope,
                topics: message.topics.clone(),
                is_only_message: true,
            },
            topics: message.topics.clone(),
            catalog: decoding.catalog,
            diagnosis: None,
            mistake: None,
            repaired: Vec::new(),
        }
    }

    /// Decodes something that was found in bytes without a capture, and gives it a number.
    pub fn pasted(item: &Item<'p>, number: u64, decoding: DecodeOptions<'p>, cancelled: &Arc<AtomicBool>) -> Self {
        let catalog = decoding.catalog;
        let new_tree = || Tree::with_options(decoding).with_cancel(Arc::clone(cancelled));
        let mut tree = new_tree();
        item.dissect(&mut tree);
        let mut decoded = Self::of_item(item, number, catalog, tree, item.bytes.clone());
        if let Some(diagnosed) = &item.diagnosed {
            for repair in showable_repairs(&diagnosed.diagnosis) {
                let Some((layout, frame)) = repair.apply(catalog, &diagnosed.layout, &item.bytes) else { continue };
                let mut tree = new_tree();
                dissect(&layout, &frame, &mut tree);
                let (key, version) = item.api();
                let repaired = Self {
                    title: layout_title(catalog, &layout, key, version),
                    content: item.content.clone().with_layout(&layout),
                    ..Self::of_item(item, number, catalog, tree, frame)
                };
                decoded.add_repaired(repaired, repair);
            }
        }
        decoded.with_diagnosis(item.diagnosis().cloned())
    }

    /// `tree` is that of `frame`, which has the bytes of the item or of one of its repairs.
    fn of_item(item: &Item<'p>, number: u64, catalog: &'p Catalog, tree: Tree<'p>, frame: Vec<u8>) -> Self {
        let title = item.title(catalog);
        let mut about = vec![title.0.clone(), item.place()];
        if item.is_guessed() {
            about.insert(1, "guessed".to_owned());
        }
        about.retain(|text| !text.is_empty());
        Self {
            number,
            side: item.layout().map_or(Side::Response, |layout| layout.side),
            title,
            heading: format!("#{number} · {}", about.join(", ")),
            variant: Variant::Sent,
            origin: None,
            nodes: NodeIndex::new(&tree, &frame),
            frame,
            tree,
            content: item.content.clone(),
            topics: item.topics().cloned().unwrap_or_default(),
            catalog,
            diagnosis: None,
            mistake: None,
            repaired: Vec::new(),
        }
    }

    fn add_repaired(&mut self, repaired: Self, repair: &Repair) {
        let heading = format!("#{} repaired: {}", self.number, repair.text());
        self.repaired.push(Arc::new(Self { heading, variant: Variant::Repaired, ..repaired }));
    }

    fn with_diagnosis(mut self, diagnosis: Option<Diagnosis>) -> Self {
        self.diagnosis = diagnosis;
        self.mistake = Mistake::of(&self);
        self
    }
}

/// After a repair, bytes that are withheld now might be shown.
fn showable_repairs(diagnosis: &Diagnosis) -> &[Repair] {
    if diagnosis.has_withheld { &[] } else { &diagnosis.repairs }
}
