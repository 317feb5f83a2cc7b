/** Limits and timeouts of the transport. */
import type { Channel } from '../../ports/transport.ts';
import { MESSAGE_BYTES_MAX } from '../../protocol/limits.ts';

/** The wire protocol version, which appears in the protocol names and in every hello. */
export const WIRE_VERSION = 6;

/**
 * The length prefix of a frame and of each message in it: an unsigned 32-bit big-endian integer.
 */
export const LENGTH_BYTES = 4;
/** The maximum payload of a frame, which fits one message of maximum size. */
export const FRAME_BYTES_MAX = MESSAGE_BYTES_MAX + LENGTH_BYTES;
/** Messages are batched into a frame up to this size. A larger message gets its own frame. */
export const FRAME_BATCH_BYTES = 64 * 1024;
/**
 * The size of one write to a stream. libp2p lets each stream write once for every 64 KiB that the
 * socket drains. At half that size, two busy streams cannot build up a backlog, so a heartbeat
 * waits behind only a few writes.
 */
export const WRITE_BYTES = 32 * 1024;
/**
 * The number of bytes by which a frame's last write may exceed WRITE_BYTES. Without it, a blob
 * piece's headers would need an extra write.
 */
export const WRITE_SLACK_BYTES = 64;
/**
 * The largest write that takes the fast path (fast-path.ts). It must fit in one Noise record and in
 * CIPHER_CHUNK_BYTES.
 */
export const FAST_PATH_BYTES_MAX = WRITE_BYTES + WRITE_SLACK_BYTES;
/**
 * The maximum number of messages in a frame, so that a frame of empty messages cannot cause
 * millions of callbacks.
 */
export const FRAME_MESSAGES_MAX = 65_536;
/** The maximum size of a hello, the first frame of a stream. */
export const HELLO_BYTES_MAX = 2048;

/**
 * The size of the send queue for one peer, per channel. Each fits at least one message of maximum
 * size.
 */
export const QUEUE_BYTES_MAX: Readonly<Record<Channel, number>> = {
  raft: 16 * 1024 * 1024,
  work: 16 * 1024 * 1024,
  bulk: 16 * 1024 * 1024,
  blob: 16 * 1024 * 1024,
};
export const QUEUE_MESSAGES_MAX = 65_536;

/**
 * The receive window of a stream. It bounds the data in flight, and therefore how long a heartbeat
 * can be delayed. It allows 25 MB/s at a round-trip time of 20 ms. At 5 ms, it is not the
 * bottleneck.
 */
export const STREAM_WINDOW_BYTES = 512 * 1024;
/**
 * The maximum number of open streams per channel and connection: one in use, and others that are
 * closing.
 */
export const STREAMS_PER_CHANNEL_MAX = 4;

/**
 * The maximum number of connections. Each connection uses some of the fixed memory of the private
 * network's cipher (protector.ts), which must suffice for this number plus INBOUND_PENDING_MAX.
 */
export const CONNECTIONS_MAX = 4000;
/** The maximum number of bytes passed to the private network's cipher in one call. */
export const CIPHER_CHUNK_BYTES = 64 * 1024;
/**
 * The maximum rate of new connections from one remote host. It allows a hundred nodes on that host
 * to start together.
 */
export const INBOUND_CONNECTIONS_PER_SECOND_MAX = 1000;
export const INBOUND_PENDING_MAX = 512;
export const DIALS_PARALLEL_MAX = 64;
export const KNOWN_PEERS_MAX = 16_384;
export const ADDRESSES_PER_PEER_MAX = 16;
/** The maximum number of addresses used for one DNS name. */
export const RESOLVED_MAX = 32;
/** The number of further ports to try if the default port is in use. */
export const PORT_TRIES_MAX = 100;

/** The timeout of one connection attempt, including the handshake. */
export const DIAL_TIMEOUT_MS = 3000;
/** A closing WebSocket is destroyed if the peer does not confirm the close within this time. */
export const WEBSOCKET_CLOSE_MS = 500;
/** A connection is closed if no hello arrives within this time. */
export const HELLO_TIMEOUT_MS = 5000;
/**
 * The longest that a refused connection stays open, so that the peer receives our hello and can log
 * the reason.
 */
export const REFUSAL_LINGER_MS = 1000;
/** The time to wait for libp2p to identify the protocols of a new peer. */
export const IDENTIFIED_MS = REFUSAL_LINGER_MS / 2;
export const REDIAL_BACKOFF_MS = 250;
export const REDIAL_BACKOFF_MS_MAX = 10_000;
/**
 * The delay before redialling a peer with a different protocol version or cluster name. A quick
 * retry would not help.
 */
export const REFUSED_BACKOFF_MS = 60_000;
/**
 * Of two peers, the one with the higher ID delays dialling by this long, so that they do not dial
 * each other simultaneously.
 */
export const DIAL_TIE_BREAK_MS = 100;
/**
 * A peer that is known only from mDNS or an inbound connection is forgotten after dials have failed
 * for this long.
 */
export const SEEN_FORGET_MS = 10 * 60_000;
/**
 * The number of earlier boot IDs that are remembered per peer. If an earlier boot ID reappears, two
 * processes share a node key.
 */
export const BOOTS_REMEMBERED_MAX = 8;
/** The mean interval at which a better path is sought to a peer that is not connected by LAN. */
export const BETTER_PATH_MS = 30_000;
/** The most by which one such interval differs from the mean. */
export const BETTER_PATH_JITTER_MS = 5000;
/** The timeout of the ping that confirms that a connection is alive. */
export const CONFIRM_TIMEOUT_MS = 200;
/**
 * The total timeout for the dials of `redial`. It excludes the initial ping on an existing
 * connection.
 */
export const REDIAL_TIMEOUT_MS = 500;
/**
 * The timeout for checking whether a peer's TCP port is open. The peer's kernel accepts the
 * connection even if the process is busy.
 */
export const LISTENS_TIMEOUT_MS = 1000;
/**
 * The delay before `redial` retries a dial that did not show whether the peer is alive. It doubles
 * with each retry.
 */
export const REDIAL_RETRY_MS = 5;
/** The delay before reopening a stream that closed while its connection is still alive. */
export const STREAM_REOPEN_MS = 100;
/** How long this node's own addresses are cached. */
export const ADDRESS_CACHE_MS = 2000;
/**
 * A connection is pinged after this much silence, and closed if there is no response in time. The
 * end that dialled pings first, so the other end normally does not have to.
 */
export const PING_AFTER_MS = { outbound: 4000, inbound: 5000 } as const;
/** A TCP socket is closed if nothing is sent or received for this long. */
export const SOCKET_IDLE_MS = 20_000;
/**
 * The maximum number of concurrent pings on a connection. With libp2p's default of one, a second
 * ping to a busy peer fails and the connection is treated as dead.
 */
export const PINGS_PARALLEL_MAX = 32;
export const PING_TIMEOUT_MS = 5000;
/** The minimum interval between identical warnings about the same peer or address. */
export const WARN_INTERVAL_MS = 60_000;
export const WARN_KEYS_MAX = 1024;

/**
 * Up to this many subscribers, a beacon is sent directly to each one. Above it, only gossipsub's
 * mesh is used.
 */
export const GOSSIP_FLOOD_PEERS_MAX = 32;
/**
 * The size of gossipsub's mesh, which is half of the default. Each mesh peer sends a copy of every
 * beacon, and nearly all nodes are connected to each other anyway. The upper limit and the repair
 * of missed beacons keep their defaults, for a node that is the only neighbour of many others.
 */
export const GOSSIP_MESH = { D: 3, Dlo: 2, Dscore: 2, Dout: 1 } as const;
/** Gossip with a peer is restarted once it has failed this many checks, which are a second apart. */
export const GOSSIP_REPAIR_CHECKS = 2;
/** The most checks between two restarts. */
export const GOSSIP_REPAIR_CHECKS_MAX = 16;

export const MDNS_PORT = 5353;
/** The first interval between mDNS queries, after a start or a change of network interfaces. */
export const MDNS_QUERY_INTERVAL_MS_MIN = 1000;
/**
 * The longest interval between mDNS queries. Two clusters that do not know each other may take this
 * long to meet after a repair that changes no host's interfaces, such as that of a switch.
 */
export const MDNS_QUERY_INTERVAL_MS_MAX = 16_000;
/**
 * The period of the timer in `@libp2p/mdns`, set to the longest possible. That timer neither backs
 * off nor counts other nodes' queries, so `QuerySchedule` decides when the library queries.
 */
export const MDNS_LIBRARY_INTERVAL_MS = 2 ** 31 - 1;
/** The number of addresses that fit in one packet of `@libp2p/mdns`, which has a record for each. */
export const MDNS_LIBRARY_ADDRESSES_MAX = 6;
/** The interval between checks for changed network interfaces. */
export const MDNS_INTERFACE_POLL_MS = 2000;
/** The minimum delay of a response, so that the IPv4 and IPv6 copies of a query share one. */
export const MDNS_RESPONSE_DELAY_MS = 20;
/** The minimum interval between a node's rounds of mDNS responses (RFC 6762, section 6). */
export const MDNS_RESPONSE_INTERVAL_MS = 1000;
/** The number of packets that are kept while the node's code loads. */
export const MDNS_EARLY_PACKETS_MAX = 256;
export const MDNS_TTL_S = 120;
/** The maximum size of the addresses in a response, which must fit in one packet on any network. */
export const MDNS_TEXT_BYTES_MAX = 1000;
/**
 * The maximum number of interfaces on which queries are sent. A host with many containers has
 * hundreds.
 */
export const MDNS_INTERFACES_MAX = 32;
/** The maximum number of interfaces to try for a link-local address whose zone is unknown. */
export const ZONES_TRIED_MAX = 8;

/** The timeout for receiving the boot ID of a process that has this node's key (clone-check.ts). */
export const CLONE_CHECK_MS = 2000;
/**
 * The minimum interval between two checks of the same address for a clone (another process with
 * this node's key), unless the first reached no verdict.
 */
export const CLONE_PROBE_INTERVAL_MS = 60_000;
/** The first pause before a check that has reached no verdict is repeated. */
export const CLONE_PROBE_RETRY_MS = 2000;
/** The maximum number of addresses that are checked for a clone per `CLONE_PROBE_INTERVAL_MS`. */
export const CLONE_PROBES_MAX = 64;

/** A peer is also sought through relays if no socket to it has connected within this time. */
export const RELAY_AFTER_MS = 500;
/** The maximum number of peers that one attempt asks to be the relay. */
export const RELAYS_TRIED_MAX = 8;
/** The maximum number of relayed connections within one direct connection, per direction. */
export const RELAYED_PER_CONNECTION_MAX = 256;
/**
 * A relay closes a connection if it has to buffer more than this. The windows of the connection's
 * streams keep it well below.
 */
export const RELAY_BUFFER_BYTES_MAX = 16 * STREAM_WINDOW_BYTES;
/** The maximum number of connections that one node relays: enough for all pairs of 128 nodes. */
export const RELAY_CIRCUITS_MAX = 8192;
/**
 * The limit on the buffers of all connections that one node relays. It is checked after every
 * `RELAY_BUFFER_BYTES_MAX` of traffic, so it can be exceeded by that much.
 */
export const RELAY_TOTAL_BUFFER_BYTES_MAX = 256 * 1024 * 1024;

/** For this long after a peer was connected, a failed handshake is not blamed on its cluster key. */
export const KEY_PROVEN_MS = 60_000;

/** The time for one request of a key rotation, including a dial. A rotation makes four in a row. */
export const KEY_REQUEST_TIMEOUT_MS = 7000;
/** The largest message of a key rotation, which lists the IDs of all nodes. */
export const KEY_MESSAGE_BYTES_MAX = 1024 * 1024;
/** A peer that takes longer to accept a connection and send its nonce may be overloaded. */
export const PROMPT_NONCE_MS = 100;

/** How long a rejected handshake is remembered if the address is not dialled again. */
export const REJECTION_KEPT_MS = 2 * REFUSED_BACKOFF_MS;

/** How long a node with another cluster key is listed. While it runs, it is redialled far sooner. */
export const NEIGHBOUR_KEPT_MS = 60_000;
/** The number of such nodes that the status lists. */
export const NEIGHBOURS_MAX = 8;
/** The number of their addresses that are remembered, for each direction of dialling. */
export const NEIGHBOUR_ADDRESSES_MAX = 64;
