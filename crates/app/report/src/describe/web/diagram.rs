//! Lays out a diagram with three columns of boxes: producers, topics and consumers.

use askama::Template;
use kafkascope_base::units::amount;
use kafkascope_formats::shorten::ShortNames;

use super::bundles::{Bundle, Link, Links, bundles};
use crate::describe::Ordered;
use crate::describe::facts::Facts;
use crate::describe::ranking::RankedTopic;
use crate::wording::{and_more, any_amount, cut_off, listed};

// Lengths and positions in the units of the picture, which is 1,000 wide. The template has some of them, too.
const ROW_HEIGHT: usize = 32;
const TOP_MARGIN: usize = 28;
const BOTTOM_MARGIN: usize = 4;
const BOX_WIDTH: usize = 240;
const PRODUCERS_X: usize = 1;
const TOPICS_X: usize = 380;
const CONSUMERS_X: usize = 759;
const GAP: usize = TOPICS_X - PRODUCERS_X - BOX_WIDTH;
const THINNEST_LINE: f64 = 1.2;
const LINE_RANGE: f64 = 8.0;

/// The characters that fit into a box.
const MAX_LABEL: usize = 29;
const MAX_ROWS: usize = 30;
const MAX_TOPICS_IN_TOOLTIP: usize = 20;

#[derive(Debug, Template)]
#[template(path = "diagram.html", whitespace = "minimize")]
pub(super) struct Diagram {
    height: usize,
    nodes: Vec<Node>,
    edges: Vec<Edge>,
    note: Option<String>,
}

#[derive(Debug)]
struct Node {
    x: usize,
    y: usize,
    label: String,
    title: String,
    is_marked: bool,
}

#[derive(Debug)]
struct Edge {
    path: String,
    width: String,
    class: &'static str,
    title: String,
}

/// The column of producers or of consumers.
struct Clients<'b> {
    /// The boxes by name, from top to bottom.
    boxes: Ordered<&'b str, ClientBox>,
    is_cut: bool,
}

#[derive(Default)]
struct ClientBox {
    /// The rows of the bundles that it is linked to.
    linked_rows: Vec<usize>,
    is_marked: bool,
}

struct Scale {
    /// The height over which the boxes of each column are spread.
    height: usize,
    largest_volume: u64,
}

impl Diagram {
    pub(super) fn new(facts: &Facts<'_>, topics: &[RankedTopic<'_>]) -> Self {
        let mut bundles = bundles(facts, topics);
        let omitted_topics = cut_off(&mut bundles, MAX_ROWS).iter().map(|bundle| bundle.topics.len()).sum();
        // Topics of one consumer stand together, so that fewer lines cross.
        let first_name = |links: &Links| links.keys().next().cloned();
        bundles.sort_by_cached_key(|bundle| {
            (!bundle.is_marked, first_name(&bundle.consumers), first_name(&bundle.producers))
        });

        let producers = Clients::new(bundles.iter().map(|bundle| &bundle.producers));
        let consumers = Clients::new(bundles.iter().map(|bundle| &bundle.consumers));
        let links = bundles.iter().flat_map(|bundle| bundle.producers.values().chain(bundle.consumers.values()));
        let scale = Scale {
            height: ROW_HEIGHT * bundles.len().max(producers.boxes.len()).max(consumers.boxes.len()),
            largest_volume: links.map(|link| link.volume).fold(1, u64::max),
        };
        let mut nodes = topic_nodes(&bundles, &scale);
        nodes.extend(producers.nodes(PRODUCERS_X, &scale));
        nodes.extend(consumers.nodes(CONSUMERS_X, &scale));
        let note = match any_amount(omitted_topics, "topic") {
            Some(topics) => Some(format!("It leaves out {topics}.")),
            None if producers.is_cut || consumers.is_cut => Some("Some clients are left out.".to_owned()),
            None => None,
        };
        let edges = edges(&bundles, &producers, &consumers, &scale);
        Self { height: TOP_MARGIN + scale.height + BOTTOM_MARGIN, nodes, edges, note }
    }
}

fn topic_nodes(bundles: &[Bundle], scale: &Scale) -> Vec<Node> {
    let first_topics = || bundles.iter().filter_map(|bundle| bundle.topics.first()).map(String::as_str);
    let longest_suffix = bundles.iter().map(|bundle| and_more(bundle.topics.len()).len()).max().unwrap_or(0);
    let labels = ShortNames::new(MAX_LABEL - longest_suffix, first_topics());
    let nodes = bundles.iter().zip(first_topics()).enumerate().map(|(row, (bundle, topic))| Node {
        x: TOPICS_X,
        y: scale.y(row, bundles.len()),
        label: format!("{}{}", labels.get(topic), and_more(bundle.topics.len())),
        title: listed(bundle.topics.iter().cloned(), MAX_TOPICS_IN_TOOLTIP),
        is_marked: bundle.is_marked,
    });
    nodes.collect()
}

fn edges(bundles: &[Bundle], producers: &Clients<'_>, consumers: &Clients<'_>, scale: &Scale) -> Vec<Edge> {
    let mut edges = Vec::new();
    for (row, bundle) in bundles.iter().enumerate() {
        let topic_y = scale.y(row, bundles.len());
        for (name, link) in &bundle.producers {
            let Some(y) = producers.y(name, scale) else { continue };
            edges.push(Edge::new(curve(PRODUCERS_X, y, topic_y), name, *link, "record", scale));
        }
        for (name, link) in &bundle.consumers {
            let Some(y) = consumers.y(name, scale) else { continue };
            edges.push(Edge::new(curve(TOPICS_X, topic_y, y), name, *link, "offset", scale));
        }
    }
    edges
}

/// An SVG path from a box in the column at `column_x` to a box in the next column.
fn curve(column_x: usize, from_y: usize, to_y: usize) -> String {
    let start = column_x + BOX_WIDTH;
    let middle = start + GAP / 2;
    let end = start + GAP;
    format!("M{start} {from_y}C{middle} {from_y} {middle} {to_y} {end} {to_y}")
}

impl Edge {
    fn new(path: String, client: &str, link: Link, unit: &str, scale: &Scale) -> Self {
        let class = match link {
            Link { is_marked: true, volume: 0 } => "marked still",
            Link { is_marked: true, .. } => "marked",
            Link { volume: 0, .. } => "still",
            Link { .. } => "",
        };
        let title = format!("{client}: {} in this capture", amount(link.volume, unit));
        Self { path, width: format!("{:.1}", scale.line_width(link.volume)), class, title }
    }
}

impl<'b> Clients<'b> {
    /// Takes the links of each bundle, and puts each client near the middle of its bundles.
    fn new(links_by_row: impl Iterator<Item = &'b Links>) -> Self {
        let mut boxes = Ordered::<&str, ClientBox>::default();
        for (row, links) in links_by_row.enumerate() {
            for (name, link) in links {
                let client = boxes.entry(name).or_default();
                client.linked_rows.push(row);
                client.is_marked |= link.is_marked;
            }
        }
        let is_cut = boxes.len() > MAX_ROWS;
        boxes.truncate(MAX_ROWS);
        let mean_in_hundredths = |rows: &[usize]| rows.iter().sum::<usize>() * 100 / rows.len();
        boxes.sort_by_cached_key(|_, client| mean_in_hundredths(&client.linked_rows));
        Self { boxes, is_cut }
    }

    /// `None` if the client is left out.
    fn y(&self, name: &str, scale: &Scale) -> Option<usize> {
        Some(scale.y(self.boxes.get_index_of(name)?, self.boxes.len()))
    }

    fn nodes(&self, x: usize, scale: &Scale) -> Vec<Node> {
        let labels = ShortNames::new(MAX_LABEL, self.boxes.keys().copied());
        let nodes = self.boxes.iter().enumerate().map(|(row, (&name, client))| Node {
            x,
            y: scale.y(row, self.boxes.len()),
            label: labels.get(name).into_owned(),
            title: name.to_owned(),
            is_marked: client.is_marked,
        });
        nodes.collect()
    }
}

impl Scale {
    /// The middle of a row, if the height is divided into `rows`.
    fn y(&self, row: usize, rows: usize) -> usize {
        TOP_MARGIN + (2 * row + 1) * self.height / (2 * rows)
    }

    /// The square root keeps small flows visible beside large ones.
    #[expect(clippy::cast_precision_loss, reason = "it is only drawn")]
    fn line_width(&self, volume: u64) -> f64 {
        THINNEST_LINE + LINE_RANGE * (volume as f64 / self.largest_volume as f64).sqrt()
    }
}
