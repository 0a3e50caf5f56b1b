//! The palettes: a color for each role, in each depth, on dark and on light.
//!
//! With 16 colors, only blue, red and magenta can be read on white, and blue can't on black. Of the 256 colors, none is
//! dark enough to tint bytes on black, so their digits are colored instead. `tests/looks.rs` computes the contrasts.

use kafkascope_config::screen::{Background, ColorDepth};
use ratatui::style::Color::{
    self, Black, Blue, Cyan, DarkGray, Gray, Green, Indexed, LightCyan, LightGreen, LightMagenta, LightRed,
    LightYellow, Magenta, Red, Reset, White, Yellow,
};

/// What a color is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    /// The background, if that of the terminal is unknown or doesn't suit the theme.
    Page,
    /// Text on one of our backgrounds.
    Text,
    Faint,
    Accent,
    Error,
    SelectedError,
    SelectedRow,
    UnfocusedRow,
    RelatedRow,
    DifferentRow,
    Bar,
    SelectedBytes,
    OnSelectedBytes,
    Cursor,
    Match,
    Changed,
    /// Text on the cursor, a match or a change.
    OnMark,
    Frame,
    Header,
    Request,
    Response,
    Batch,
    Record,
    Tags,
    FrameBytes,
    HeaderBytes,
    RequestBytes,
    ResponseBytes,
    BatchBytes,
    RecordBytes,
    /// Every second record, so that one can be told from the next.
    OtherRecordBytes,
    TagBytes,
}

/// One of the 16 colors, one of the 256, and red, green and blue. `Reset` is the terminal's own color.
type Shade = (Color, Color, u32);

/// The shades on dark and on light, in the order of the roles.
#[rustfmt::skip]
static PALETTES: [(Role, Shade, Shade); 32] = [
    (Role::Page,             (Black, Indexed(234), 0x14_18_1d),        (White, Indexed(231), 0xff_ff_ff)),
    (Role::Text,             (Gray, Indexed(254), 0xe3_e7_ec),         (Black, Indexed(234), 0x1c_20_26)),
    (Role::Faint,            (DarkGray, Indexed(247), 0x9a_a1_ab),     (DarkGray, Indexed(241), 0x5c_62_6b)),
    (Role::Accent,           (LightCyan, Indexed(111), 0x82_aa_ff),    (Blue, Indexed(25), 0x1b_55_c4)),
    (Role::Error,            (LightRed, Indexed(210), 0xff_85_85),     (Red, Indexed(124), 0xb0_1b_1b)),
    (Role::SelectedError,    (LightRed, Indexed(224), 0xff_c4_bd),     (Red, Indexed(124), 0x9c_14_14)),
    (Role::SelectedRow,      (Reset, Indexed(24), 0x1f_4e_79),         (Reset, Indexed(153), 0xbb_d9_f7)),
    (Role::UnfocusedRow,     (Reset, Indexed(238), 0x3a_41_4b),        (Reset, Indexed(253), 0xdd_e1_e6)),
    (Role::RelatedRow,       (Reset, Indexed(236), 0x25_2b_33),        (Reset, Indexed(255), 0xee_f0_f3)),
    (Role::DifferentRow,     (Reset, Indexed(53), 0x4d_26_52),         (Reset, Indexed(229), 0xff_f1_a8)),
    (Role::Bar,              (Reset, Indexed(236), 0x25_2b_33),        (Reset, Indexed(255), 0xe4_e8_ec)),
    (Role::SelectedBytes,    (Reset, Indexed(25), 0x28_62_a3),         (Reset, Indexed(25), 0x1f_5f_bf)),
    (Role::OnSelectedBytes,  (Reset, Indexed(231), 0xff_ff_ff),        (Reset, Indexed(231), 0xff_ff_ff)),
    (Role::Cursor,           (LightCyan, Indexed(214), 0xff_a5_3b),    (LightCyan, Indexed(214), 0xff_a5_3b)),
    (Role::Match,            (LightYellow, Indexed(227), 0xff_e7_66),  (LightYellow, Indexed(226), 0xff_e2_3d)),
    (Role::Changed,          (LightGreen, Indexed(120), 0x7e_e7_87),   (LightGreen, Indexed(77), 0x56_d6_72)),
    (Role::OnMark,           (Black, Indexed(16), 0x10_10_10),         (Black, Indexed(16), 0x10_10_10)),
    (Role::Frame,            (LightMagenta, Indexed(176), 0xd9_9a_de), (Magenta, Indexed(90), 0x86_22_8c)),
    (Role::Header,           (LightCyan, Indexed(111), 0x8f_b3_ff),    (Reset, Indexed(25), 0x1b_55_c4)),
    (Role::Request,          (Green, Indexed(114), 0x8f_d0_7e),        (Blue, Indexed(22), 0x1a_6b_26)),
    (Role::Response,         (Cyan, Indexed(80), 0x66_cf_d6),          (Blue, Indexed(23), 0x0a_68_70)),
    (Role::Batch,            (Yellow, Indexed(215), 0xee_b0_6a),       (Magenta, Indexed(94), 0x93_4a_00)),
    (Role::Record,           (Reset, Indexed(187), 0xeb_e0_a6),        (Reset, Indexed(58), 0x6b_59_00)),
    (Role::Tags,             (LightMagenta, Indexed(211), 0xf2_96_bc), (Magenta, Indexed(125), 0x9b_18_50)),
    (Role::FrameBytes,       (Reset, Reset, 0x35_20_4a),               (Reset, Indexed(225), 0xe6_ce_f8)),
    (Role::HeaderBytes,      (Reset, Reset, 0x1c_2c_48),               (Reset, Indexed(189), 0xce_dd_f8)),
    (Role::RequestBytes,     (Reset, Reset, 0x18_34_20),               (Reset, Indexed(194), 0xce_f8_d5)),
    (Role::ResponseBytes,    (Reset, Reset, 0x15_34_38),               (Reset, Indexed(195), 0xce_f7_f8)),
    (Role::BatchBytes,       (Reset, Reset, 0x3a_28_19),               (Reset, Indexed(223), 0xf8_e0_ce)),
    (Role::RecordBytes,      (Reset, Reset, 0x24_24_1c),               (Reset, Indexed(230), 0xfc_f8_e0)),
    (Role::OtherRecordBytes, (Reset, Indexed(237), 0x39_36_1f),        (Reset, Indexed(187), 0xf0_e6_b0)),
    (Role::TagBytes,         (Reset, Reset, 0x45_1c_30),               (Reset, Indexed(218), 0xf8_ce_df)),
];

impl Role {
    /// What stands for the role in a style until the frame is finished. Tables keep their styled rows, and those have to
    /// follow a switch of the theme.
    pub(super) const fn placeholder(self) -> Color {
        Indexed(self as u8)
    }
}

/// The real color for a [placeholder](Role::placeholder).
pub(super) fn resolve(placeholder: Color, depth: ColorDepth, background: Background) -> Color {
    let Indexed(role) = placeholder else { return Reset };
    let Some((_, dark, light)) = PALETTES.get(usize::from(role)) else { return Reset };
    let (named, indexed, rgb) = if background == Background::Dark { *dark } else { *light };
    match depth {
        ColorDepth::None => Reset,
        ColorDepth::Named => named,
        ColorDepth::Palette => indexed,
        ColorDepth::True => Color::from_u32(rgb),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn palettes_are_in_the_order_of_the_roles() {
        for (position, (role, ..)) in PALETTES.iter().enumerate() {
            assert_eq!(*role as usize, position, "{role:?}");
        }
    }
}
