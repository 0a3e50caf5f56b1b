//! What happened, from the models: a profile of each client, and an account of each partition. `describe` prints
//! them, and rules judge them.

mod backlog;

use crate::model::Models;
use crate::observation::{Instance, Place};
use crate::scene::clients::settings::{self, OffsetResets};
use crate::scene::clients::{peers, time};
use crate::scene::partitions::accounts;
use crate::scene::{Account, Connectivity, Ordered, Profile, Reader, Role};

#[derive(Debug)]
pub struct Description<'m> {
    pub models: &'m Models,
    /// The clients, in the order of their first messages.
    pub clients: Ordered<Instance, Profile<'m>>,
    /// The partitions that clients use, sorted by topic and number.
    pub partitions: Ordered<Place, Account<'m>>,
    /// The account of any partition that no client uses.
    pub(super) unused: Account<'m>,
}

impl<'m> Description<'m> {
    /// Each step adds to the profiles, and needs what the steps before it have added.
    pub fn new(connectivity: &Connectivity<'m>) -> Self {
        let models = connectivity.models;
        let mut clients = profiles_with_connections(connectivity);
        let partitions = accounts::all(connectivity, &mut clients);

        let moved_clients = time::moved_clients(connectivity);
        let distances = time::Distances::new(connectivity);
        let offset_resets = OffsetResets::new(models);
        for client in clients.values_mut() {
            let situation = time::Situation {
                distances: &distances,
                may_have_moved: moved_clients.contains(&client.instance),
                is_consumer_behind: backlog::is_behind(client, &partitions),
            };
            time::divide(client, situation);
            client.settings = settings::of(client, &offset_resets, &models.names);
        }
        peers::compare(&mut clients, &models.names);
        Self { models, clients, partitions, unused: Account::default() }
    }

    pub fn producers(&self) -> impl Iterator<Item = (&Profile<'m>, &Role<'m>)> {
        self.clients.values().filter_map(|client| Some((client, client.producer.as_ref()?)))
    }

    pub fn consumers(&self) -> impl Iterator<Item = (&Profile<'m>, &Role<'m>)> {
        self.clients.values().filter_map(|client| Some((client, client.consumer.as_ref()?)))
    }

    /// The readers of all partitions.
    pub fn readers(&self) -> impl Iterator<Item = (Place, &Reader<'m>)> {
        self.partitions.iter().flat_map(|(place, account)| account.readers.iter().map(|reader| (*place, reader)))
    }

    /// What there was too much of for exact counts.
    pub fn limit(&self) -> Option<&'static str> {
        self.readers().any(|(_, reader)| reader.is_approximate).then_some("ranges of offsets")
    }
}

fn profiles_with_connections<'m>(connectivity: &Connectivity<'m>) -> Ordered<Instance, Profile<'m>> {
    let models = connectivity.models;
    let instances = models.clients.instances.rows();
    let mut clients: Ordered<Instance, Profile<'m>> =
        instances.map(|(&instance, activity)| (instance, Profile::new(instance, activity, connectivity))).collect();
    for connection in connectivity.connections().filter(|connection| connection.first.is_some()) {
        if let Some(client) = clients.get_mut(&connection.instance()) {
            client.add_connection(connection, models.coverage.messages(connection).end());
        }
    }
    clients
}
