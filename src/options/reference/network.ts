/** The details that the generated reference gives on the options that connect nodes. */

export const bootstrapReference: readonly string[] = [
  'One address is enough. The node logs `bootstrap-unreachable` if an address does not respond after it starts.',
  'A `--bootstrap` name of the form `_SERVICE._tcp.DOMAIN`, such as `_skein._tcp.example.org`, is looked up as DNS SRV records, which give the hosts and ports. The node dials the targets in parallel, and repeats the lookup while it runs. If there are too many, it prefers the lowest priority values. Weights are ignored.',
  '#### Relays',
  'If a dial fails, or its socket has not connected within half a second, a node connects through a third node that is connected to both. This needs no option. The connection is opened when the nodes learn of each other, before any file is needed. In a cluster of more than 64 nodes, workers [connect on demand](src/runtime/cluster/DESIGN.md#connections).',
  'A relayed connection carries everything: artifacts, logs, source files, caches, images and consensus. A node without inbound connections can therefore vote and lead. The relay streams the bytes, and can neither read nor store them. The nodes try to connect directly again at once, and then about every 30 s.',
  [
    '- A path has at most one relay.',
    '- A node relays at most 8,192 connections, and buffers about 256 MiB for them. Above that, it closes those with the largest buffers, and their nodes reconnect.',
    '- Nodes that depend on one relay are partitioned from each other while it is down, which `skein status` does not count in its fault tolerance. Make two or more nodes reachable.',
  ].join('\n'),
];

export const transportReference: readonly string[] = [
  'You can switch a running cluster one node at a time, and it can stay mixed. A node that joins with `--bootstrap host:port` still connects by TCP, so write `ws://host:port` to use WebSocket.',
  'Restarting the only [relay](docs/reference/options.md#relays) disconnects the nodes that depend on it, so their running modules may be requeued. To avoid that, [drain](docs/cluster/nodes.md#stop-and-restart-nodes) them first.',
  [
    '- An address is `wss://HOST[:PORT][/PATH]`, or `ws://…` without TLS. Give each node its own path or name; do not balance one URL over several nodes.',
    '- The cluster key and Noise protect the connection from end to end, so the proxy can neither read it nor join the cluster.',
    '- Certificates are always verified. For a private certificate authority, set `NODE_EXTRA_CA_CERTS` to its certificate file on the nodes that dial.',
    '- Nodes ping a connection after at most 5 s of silence, so an idle timeout of 10 s or more never closes a connection. If the proxy restarts, they reconnect.',
  ].join('\n'),
];

export const noMdnsReference: readonly string[] = [
  'mDNS uses UDP port 5353 on every network interface, including ones that come up later. Two laptops that are connected by a cable need neither configured addresses nor a router.',
  'A node responds at most once a second on each interface and IP version, or twice if queries arrive in a burst. It queries when it starts and within 2 seconds of a change to its interfaces, then backs off to one query every 12 to 16 seconds. It skips a query that another node has just sent, so traffic at rest grows linearly with the number of nodes. In a cluster of more than 64 nodes, only the voters, the standbys and nodes without a leader respond.',
];
