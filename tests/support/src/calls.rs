//! Small requests of the client `shop` and their responses, for tests of how long a broker may take.

/// What a request asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Call {
    /// Metadata v3. Its response announces a throttle time of so many milliseconds.
    Metadata { throttle: i32 },
    /// Fetch v4, which may wait for so many milliseconds.
    Fetch { max_wait: i32 },
    /// JoinGroup v0.
    Join,
}

impl Call {
    /// A request that brokers answer at once.
    pub const PLAIN: Self = Self::Metadata { throttle: 0 };

    pub fn request(self, correlation: i32) -> Vec<u8> {
        let (key, version, body) = match self {
            Self::Metadata { .. } => (3, 3, vec![0; 4]),
            Self::Fetch { max_wait } => {
                let [replica, min_bytes, max_bytes] = [-1_i32, 1, 1000].map(i32::to_be_bytes);
                (1, 4, [&replica[..], &max_wait.to_be_bytes(), &min_bytes, &max_bytes, &[0; 5]].concat())
            }
            Self::Join => (11, 0, b"\0\x01g\0\0\x27\x10\0\0\0\x01t\0\0\0\x01\0\x01p\0\0\0\0".to_vec()),
        };
        frame(&[&[0, key, 0, version], &correlation.to_be_bytes(), b"\0\x04shop", &body])
    }

    pub fn response(self, correlation: i32) -> Vec<u8> {
        let body = match self {
            Self::Metadata { throttle } => {
                [&throttle.to_be_bytes()[..], b"\0\0\0\0\xff\xff\0\0\0\x01\0\0\0\0"].concat()
            }
            Self::Fetch { .. } => vec![0; 8],
            Self::Join => b"\0\0\0\0\0\x01\0\x01p\0\x01l\0\x01m\0\0\0\0".to_vec(),
        };
        frame(&[&correlation.to_be_bytes(), &body])
    }
}

fn frame(parts: &[&[u8]]) -> Vec<u8> {
    let body = parts.concat();
    [&(body.len() as u32).to_be_bytes(), body.as_slice()].concat()
}
