# kafkascope with live capture, for `kubectl debug` (see docs/capture.md).
FROM rust:1.95-slim-bookworm AS build
RUN apt-get update && apt-get install -y --no-install-recommends libpcap-dev
WORKDIR /kafkascope
COPY . .
RUN .ci/notices && cargo build --release --locked

FROM debian:bookworm-slim
# The root certificates are for schema registries with HTTPS, and brokers behind the proxy.
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates libpcap0.8 && rm -rf /var/lib/apt/lists/*
COPY --from=build /kafkascope/target/release/kafkascope /kafkascope/target/release/kafkascope-capture /usr/local/bin/
COPY --from=build /kafkascope/LICENSE-* /usr/share/doc/kafkascope/
ENTRYPOINT ["kafkascope"]
CMD ["live", "any"]
