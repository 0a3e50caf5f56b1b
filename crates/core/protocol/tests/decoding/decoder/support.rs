//! All messages that can be decoded, and the invariants of their trees.

use kafkascope_protocol::dissect::{self, DecodeOutcome, Fault, MessageLayout, NodeKind, Part, Tree, Visitor};
use kafkascope_protocol::encode::{self, Collector, RandomOptions};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Plan};
use kafkascope_testing::thoroughness;
use proptest::test_runner::{Config, TestCaseError, TestRunner};
use proptest::{prelude::any, prop_assert, prop_assert_eq};

pub(crate) type Check = Result<(), TestCaseError>;

/// A version of a message.
pub(crate) struct Subject<'c> {
    catalog: &'c Catalog,
    pub(crate) plan: &'c Plan,
    /// `None` for payloads, which have no frame.
    layout: Option<MessageLayout<'c>>,
}

impl<'c> Subject<'c> {
    pub(crate) fn new(catalog: &'c Catalog, plan: &'c Plan) -> Self {
        Self { catalog, plan, layout: plan.kind.side().map(|side| MessageLayout::new(catalog, plan, side)) }
    }

    /// All versions of all messages and payloads.
    pub(crate) fn all(catalog: &'c Catalog) -> Vec<Self> {
        let mut subjects = Vec::new();
        for name in catalog.names() {
            let versions = catalog.versions(name);
            for version in versions.first..=versions.last {
                subjects.push(Self::new(catalog, catalog.plan(name, version).unwrap()));
            }
        }
        let framed = subjects.iter().filter(|subject| subject.is_framed()).count();
        assert!(framed >= 736, "{framed}");
        subjects
    }

    pub(crate) fn is_framed(&self) -> bool {
        self.layout.is_some()
    }

    pub(crate) fn name(&self) -> String {
        format!("{} v{}", self.plan.name, self.plan.version)
    }

    fn key(&self) -> ApiKey {
        ApiKey(self.plan.api_key.unwrap())
    }

    pub(crate) fn minimal(&self) -> Vec<u8> {
        match &self.layout {
            Some(layout) => encode::minimal_frame(self.catalog, self.key(), layout.side, self.plan.version).unwrap(),
            None => encode::payload(self.plan, &encode::prefix(self.plan), &encode::minimal(self.plan)).unwrap(),
        }
    }

    /// Creates a random instance with up to `size` elements in each array.
    pub(crate) fn random(&self, seed: u64, size: u32) -> Vec<u8> {
        let mut generator = fastrand::Rng::with_seed(seed);
        let mut source = || generator.u64(..);
        let options = RandomOptions { elements: size, ..RandomOptions::default() };
        let Some(layout) = &self.layout else {
            let body = encode::random(self.plan, &mut source, &options);
            return encode::payload(self.plan, &encode::prefix(self.plan), &body).unwrap();
        };
        let version = self.plan.version;
        encode::random_frame(self.catalog, self.key(), layout.side, version, &mut source, &options).unwrap()
    }

    pub(crate) fn walk(&self, bytes: &[u8], missing: u32, visitor: &mut impl Visitor<'c>) -> DecodeOutcome {
        match self.layout {
            Some(layout) => dissect::dissect(&MessageLayout { truncated: missing, ..layout }, bytes, visitor),
            None => dissect::dissect_payload(self.plan, bytes, visitor),
        }
    }

    /// Decodes and encodes again. Returns `None` if the bytes aren't exactly this message.
    pub(crate) fn reencode(&self, bytes: &[u8]) -> Option<Vec<u8>> {
        let mut collector = Collector::default();
        if !self.walk(bytes, 0, &mut collector).is_exact() {
            return None;
        }
        let body = (self.plan, collector.body().unwrap());
        let encoded = match self.layout.and_then(|layout| layout.header) {
            Some(header) => encode::frame_from_instances((header, collector.header().unwrap()), body),
            None => encode::payload(body.0, collector.prefix(), body.1),
        };
        Some(encoded.unwrap())
    }

    /// Checks a property of random instances. After a failure, the size of arrays is reduced.
    pub(crate) fn check_random(&self, cases: u32, check: impl Fn(&[u8]) -> Check) {
        let config = Config { cases: cases * thoroughness(), failure_persistence: None, ..Config::default() };
        let result =
            TestRunner::new(config).run(&(any::<u64>(), 0..=5u32), |(seed, size)| check(&self.random(seed, size)));
        if let Err(error) = result {
            panic!("{}: (seed, size) {error}", self.name());
        }
    }

    /// Decodes arbitrary bytes and checks the tree.
    pub(crate) fn check_tree(&self, bytes: &[u8], missing: u32) -> Result<(DecodeOutcome, Vec<Fault>), TestCaseError> {
        let mut tree = Tree::default();
        let outcome = self.walk(bytes, missing, &mut tree);
        check_invariants(&tree, &outcome, bytes)?;
        Ok((outcome, tree.faults().to_vec()))
    }
}

/// Checks the invariants of trees: leaves cover every byte exactly once, nodes are inside their parents, the size is
/// proportional to the input, and the outcome has the right counts.
fn check_invariants(tree: &Tree<'_>, outcome: &DecodeOutcome, bytes: &[u8]) -> Check {
    let nodes = tree.nodes();
    let (mut end, mut faults, mut trailing, mut undecoded) = (0, 0, 0, 0);
    for (index, node) in nodes.iter().enumerate().filter(|(_, node)| node.span.buffer == 0) {
        match node.kind {
            NodeKind::Fault(_) => faults += 1,
            NodeKind::Part(Part::Trailing(_)) => trailing += node.span.len,
            NodeKind::Part(Part::Undecoded(_)) => undecoded += node.span.len,
            _ => {}
        }
        if node.is_leaf() {
            prop_assert_eq!(node.span.start, end, "leaf {} leaves a gap or overlaps: {:?}", index, node.kind);
            end = node.span.end();
            prop_assert_eq!(node.descendants, 0, "leaf {} has children", index);
        }
        let parent = &nodes[node.parent as usize];
        let last = node.parent + parent.descendants;
        if index == 0 {
            prop_assert_eq!((node.parent, node.depth, last as usize), (0, 0, nodes.len() - 1));
        } else {
            prop_assert!(node.parent < index as u32 && index as u32 + node.descendants <= last);
            prop_assert_eq!(node.depth, parent.depth + 1);
        }
        // The span of a fault can be that of an undecoded leaf after it.
        let bound = if matches!(node.kind, NodeKind::Fault(_)) { bytes.len() as u32 } else { parent.span.end() };
        prop_assert!(
            parent.span.start <= node.span.start && node.span.end() <= bound,
            "{:?} {:?} isn't inside {:?} {:?}",
            node.kind,
            node.span,
            parent.kind,
            parent.span
        );
    }
    prop_assert_eq!(end as usize, bytes.len(), "the last bytes aren't covered");
    prop_assert_eq!((trailing, undecoded), (outcome.trailing, outcome.undecoded));
    prop_assert!(crate::has_first_fault(tree, outcome.faults));
    prop_assert_eq!(tree.faults().len(), faults as usize);
    prop_assert!(nodes.len() <= 6 * bytes.len() + 16, "{} nodes for {} bytes", nodes.len(), bytes.len());
    check_children(tree)
}

/// Checks that every node except the root is a child of its parent exactly once.
fn check_children(tree: &Tree<'_>) -> Check {
    let mut visited = 1;
    for index in 0..tree.nodes().len() {
        for child in tree.children(index) {
            prop_assert!(child > index && tree.nodes()[child].parent as usize == index);
            visited += 1;
        }
    }
    prop_assert_eq!(visited, tree.nodes().len());
    Ok(())
}
