//! What a tree says about a row of a container, besides its value.

use kafkascope_base::units;

use super::field::{BitField, ContainerRow, FieldShape, Remark};
use super::zstd;

impl ContainerRow {
    /// What its number stands for, or whether it is right. It may be empty.
    pub fn label(self) -> String {
        match (self.field.shape, self.remark) {
            _ if *self.field == zstd::WINDOW => units::text(units::bytes, zstd::window_size(self.number)),
            (FieldShape::Flags(bits), _) => {
                bits.iter().filter_map(|bits| bits.label(self.number)).collect::<Vec<_>>().join(", ")
            }
            (FieldShape::Code(names), _) => {
                names.iter().find(|(code, _)| *code == self.number).map_or("", |(_, name)| name).to_owned()
            }
            (_, Some(Remark::Valid)) => "valid".to_owned(),
            (_, Some(Remark::Wrong | Remark::ShouldBe(_))) => "wrong".to_owned(),
            (_, Some(Remark::CoversMagic)) => "valid in format 0".to_owned(),
            _ => String::new(),
        }
    }

    /// A clause that says why some clients refuse the field, although Kafka's brokers read it. `size` is that of the field.
    pub fn objection(self, size: u32) -> Option<String> {
        let title = || self.field.title();
        let text = |number| self.field.number_text(number, size);
        Some(match self.remark? {
            Remark::Valid | Remark::Wrong | Remark::CoversMagic => return None,
            Remark::ShouldBe(right) => format!(
                "the {} is {} instead of {}; Kafka doesn't check it, but other clients may refuse it",
                title(),
                text(self.number),
                text(right.into())
            ),
            Remark::Unusual => {
                format!("Kafka accepts {} as the {}, but other clients may refuse it", text(self.number), title())
            }
            Remark::Repeated => "the header is repeated; Kafka reads that, but other clients may refuse it".to_owned(),
            Remark::Ignored => {
                format!("Kafka ignores the last {}, but other clients may refuse the batch", units::byte_count(size))
            }
            Remark::Incomplete => {
                "the last frame is incomplete; Kafka doesn't notice that, but other clients may refuse it".to_owned()
            }
            Remark::Empty => "a block has no data; Kafka's brokers read it, but its consumer may stop there".to_owned(),
            Remark::LateMatch => {
                "a block ends with fewer than 5 literal bytes; Kafka reads this one, but other clients may refuse it"
                    .to_owned()
            }
        })
    }
}

impl BitField {
    /// What it adds to the label of its field. A flag that isn't set adds nothing.
    fn label(&self, number: u64) -> Option<String> {
        if self.values.is_empty() && !self.is_set(number) {
            None
        } else if self.values.is_empty() && self.mask.is_power_of_two() {
            Some(self.name.to_owned())
        } else {
            Some(format!("{} {}", self.name, self.text(number)))
        }
    }
}
