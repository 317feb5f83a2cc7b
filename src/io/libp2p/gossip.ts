/** Publishes and receives status beacons over gossipsub. Delivery is best effort. */
import {
  gossipsub,
  type GossipSub,
  type GossipSubComponents,
  type Message,
} from '@chainsafe/libp2p-gossipsub';
import type { Libp2p } from '@libp2p/interface';
import type { NodeId } from '../../core/lib/ids.ts';
import { nodeId } from '../../core/lib/ids.ts';
import { BEACON_BYTES_MAX } from '../../protocol/limits.ts';
import type { TransportLog } from './transport-log.ts';
import { GOSSIP_FLOOD_PEERS_MAX, GOSSIP_MESH, WIRE_VERSION } from './limits.ts';
import { batchWindowUpdates } from './tuning.ts';

/**
 * One gossipsub RPC, including its control data, may be as large as this many maximum-size beacons.
 */
const RPC_BEACONS_MAX = 64;
const NO_SIGNATURE = new Uint8Array();

export function beaconTopic(clusterName: string): string {
  return `/skein/${clusterName}/beacon/${WIRE_VERSION}`;
}

export function gossipService(clusterName: string): (components: GossipSubComponents) => GossipSub {
  return gossipsub({
    ...GOSSIP_MESH,
    allowedTopics: [beaconTopic(clusterName)],
    allowPublishToZeroTopicPeers: true,
    // Flooding is off by default. `Gossip.publish` enables it per beacon while the cluster is
    // small.
    floodPublish: false,
    globalSignaturePolicy: 'StrictSign',
    // Without this, the signature of every duplicate is verified before it is dropped. An ID is
    // remembered only for a valid message.
    fastMsgIdFn: ({ signature = NO_SIGNATURE }) => Buffer.from(signature).toString('latin1'),
    // A beacon is too small to be worth a message that asks each peer not to send it.
    idontwantMinDataSize: Infinity,
    doPX: false,
    emitSelf: false,
    maxInboundDataLength: BEACON_BYTES_MAX * RPC_BEACONS_MAX,
    maxOutboundBufferSize: BEACON_BYTES_MAX * RPC_BEACONS_MAX,
    // Do not penalise many nodes on one IP address, because every node with the cluster key is
    // trusted.
    scoreParams: { IPColocationFactorWeight: 0 },
  });
}

/** Stops gossipsub from answering every message with a window update. */
export function batchGossipWindowUpdates(node: Libp2p, { protocols }: GossipSub): void {
  for (const protocol of protocols)
    node.use(protocol, (stream, connection, next) => {
      if (stream.direction === 'inbound') batchWindowUpdates(stream);
      next(stream, connection);
    });
}

/** gossipsub accepts a third argument that its published types omit. */
interface PublishWithOptions {
  publish(
    topic: string,
    data: Uint8Array,
    options: { readonly floodPublish: boolean },
  ): Promise<unknown>;
}

export class Gossip {
  readonly #service: GossipSub;
  readonly #topic: string;
  readonly #notes: TransportLog;
  #listener: ((event: CustomEvent<Message>) => void) | undefined;

  constructor(service: GossipSub, clusterName: string, notes: TransportLog) {
    this.#service = service;
    this.#topic = beaconTopic(clusterName);
    this.#notes = notes;
  }

  start(received: (from: NodeId, bytes: Uint8Array) => void): void {
    this.#listener = (event) => {
      const message = event.detail;
      if (message.topic !== this.#topic || message.type !== 'signed') return;
      if (message.data.byteLength > BEACON_BYTES_MAX) {
        this.#notes.warn(
          'beacon-too-large',
          message.from.toString(),
          `ignored a status beacon from another node: ${message.data.byteLength} bytes exceeds the limit of ${BEACON_BYTES_MAX}`,
          { peer: message.from.toString() },
        );
        return;
      }
      received(nodeId(message.from.toString()), message.data);
    };
    this.#service.addEventListener('message', this.#listener);
    this.#service.subscribe(this.#topic);
  }

  publish(bytes: Uint8Array): void {
    if (this.#listener === undefined) return;
    if (bytes.byteLength > BEACON_BYTES_MAX) {
      this.#notes.warn(
        'beacon-too-large',
        'own',
        `this node's status beacon was not sent: ${bytes.byteLength} bytes exceeds the limit of ${BEACON_BYTES_MAX}`,
      );
      return;
    }
    // Flood in a small cluster, so that a new node is known before the mesh has formed. In a large
    // cluster, flooding would make each of N nodes send N beacons per round.
    const floodPublish = this.#service.getSubscribers(this.#topic).length <= GOSSIP_FLOOD_PEERS_MAX;
    (this.#service as PublishWithOptions)
      .publish(this.#topic, bytes, { floodPublish })
      .catch((error: Error) => this.#notes.log('debug', 'publish-failed', error.message));
  }

  stop(): void {
    if (this.#listener !== undefined) this.#service.removeEventListener('message', this.#listener);
    this.#listener = undefined;
  }
}
