//! `mixed-brokers`: two servers with the same cluster id offer different highest versions of an API that both have.
//!
//! Each server is compared with the first one of its cluster, and only the first difference in a cluster is reported.

use std::net::SocketAddr;

use crate::prelude::*;

figures! {
    /// Two servers, and the highest versions of an API that they offer.
    #[fills("Summary")]
    struct Difference { api: ApiKey, one: SocketAddr, version: i64, other: SocketAddr, other_version: i64 }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let mut first_servers = HashMap::default();
    let mut reported = HashSet::default();
    for (address, server) in cx.nodes.servers().filter(|(_, server)| server.has_offered_versions()) {
        let cluster = server.cluster();
        // Servers without a cluster id may be of several clusters.
        if cx.names.cluster_id(cluster).is_none() || reported.contains(&cluster) {
            continue;
        }
        let (first_address, first) = *first_servers.entry(cluster).or_insert((address, server));
        let difference = server.offered_versions().iter().find_map(|&(api, other_version)| {
            let version = first.max_version(api).filter(|version| *version != other_version)?;
            Some(Difference { api, one: first_address, version, other: address, other_version })
        });
        if let Some(difference) = difference {
            let mut offers = first.offer().clone();
            offers.append(server.offer());
            cases.add(Subject::ALL, &offers, difference).filter("api=ApiVersions type=response");
            reported.insert(cluster);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::tests::{check_file, summaries};

    #[test]
    fn compares_api_versions() {
        let findings = check_file("mixed-brokers.pcap");
        let expected = "brokers 127.0.0.1:9092 and 127.0.0.1:9093 support different API versions. Broker \
                        127.0.0.1:9092 supports ListOffsets up to v10, and broker 127.0.0.1:9093 up to v11.";
        assert_eq!(summaries(&findings, "mixed-brokers"), [expected]);
        assert_eq!(summaries(&check_file("mixed-brokers.near.pcap"), "mixed-brokers"), [""; 0]);
    }
}
