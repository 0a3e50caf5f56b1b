//! Reads the input as JSON, and encodes its messages.

use kafkascope_formats::encoded_capture::EncodedCapture;
use kafkascope_formats::json_input::JsonInput;
use kafkascope_protocol::dissect::{NullVisitor, dissect, fit_request, fit_response};
use kafkascope_protocol::encode::EncodedMessage;
use kafkascope_protocol::protocol::Side;

/// The input is that of `kafkascope encode`.
pub fn run(data: &[u8]) {
    let catalog = super::catalog();
    let mut input = JsonInput::new(data).expect("a slice can be read");
    let mut packets = Vec::new();
    let mut capture = EncodedCapture::new(catalog, &mut packets);
    while let Ok(Some(mut source)) = input.read() {
        let result = source.take_encoded(catalog).and_then(|mut messages| {
            input.add_times(&source, &mut messages);
            messages.into_iter().try_for_each(|mut placed| {
                check_decodes(&placed.message);
                capture.write(&mut packets, &mut placed).map_err(|error| source.locate(&error))
            })
        });
        if let Err(error) = result {
            assert!(error.to_string().starts_with("line "));
        }
    }
}

fn check_decodes(message: &EncodedMessage) {
    let (size, rest) = message.frame.split_first_chunk().expect("a size");
    assert_eq!(u32::from_be_bytes(*size) as usize, rest.len());
    let Some((key, version)) = message.api else { return };
    let fit = if message.side == Side::Request { fit_request } else { fit_response };
    let layout = fit(super::catalog(), key, version, &message.frame, true, 0).layout;
    if layout.body.is_some() {
        assert_eq!(dissect(&layout, &message.frame, &mut NullVisitor).faults, 0, "{message:?}");
    }
}
