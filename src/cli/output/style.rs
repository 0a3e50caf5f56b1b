//! What results look like: colors, widths and times.

use kafkascope_formats::colors::Colors;
use kafkascope_formats::format::FormatOptions;
use kafkascope_formats::list::TimeFormat;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::zone::Zone;
use kafkascope_render::tree_text::TreeOptions;

use crate::cli::args::Color;
use crate::cli::terminal::Device;

/// The options for display, and the device that they apply to.
#[derive(Debug)]
pub(crate) struct Style {
    /// Where results go. The file of `-o` counts as a file even if it is a terminal.
    pub(in crate::cli) device: Device,
    /// A terminal gets the results, as standard output or by a name such as `/dev/tty`.
    pub(crate) reaches_terminal: bool,
    pub(crate) color: Color,
    pub(crate) is_verbose: bool,
    /// None leaves the choice to the settings, or to the format.
    pub(crate) time: Option<TimeFormat>,
    pub(crate) zone: Zone,
    /// The closing summary is written for programs.
    pub(crate) has_json_summary: bool,
}

impl Style {
    pub(crate) fn colors(&self) -> Colors {
        let enabled = match self.color {
            Color::Always => true,
            Color::Never => false,
            Color::Auto => {
                self.device == Device::FullTerminal && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
            }
        };
        Colors { enabled }
    }

    /// The width for wrapping text: that of the terminal, or 100 columns for files and pipes.
    pub(crate) fn text_width(&self) -> usize {
        self.device.width().unwrap_or(100).clamp(40, 200)
    }

    /// How trees are printed: on a terminal, notes are wrapped to fit its width.
    pub(crate) fn tree_options(&self) -> TreeOptions {
        TreeOptions { verbose: self.is_verbose, width: self.device.width().map(|width| width.max(40)) }
    }

    /// The options for the writers of messages and packets.
    pub(crate) fn format_options<'p>(&self, decoding: DecodeOptions<'p>) -> FormatOptions<'p> {
        FormatOptions {
            decoding,
            zone: self.zone.clone(),
            time: self.time.unwrap_or_default(),
            width: self.device.width(),
            reaches_terminal: self.reaches_terminal,
            color: self.colors().enabled,
            verbose: self.is_verbose,
            is_live: false,
        }
    }
}
