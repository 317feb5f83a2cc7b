/** The wording for nodes that have another cluster key, shared by the CLI and the web UI. */

/** A node that cannot connect to this one, because it has another cluster key. */
export interface Neighbour {
  /** `host:port` or a WebSocket URL. An `inbound` neighbour has only a host. */
  readonly address: string;
  /** Whether it is at a `--bootstrap` address, was found in another way, or only dialled this node. */
  readonly source: 'bootstrap' | 'discovered' | 'inbound';
}

interface NeighbourText {
  /** A sentence without its full stop. */
  readonly summary: string;
  /** Complete sentences, with commands in backticks. */
  readonly advice: string;
}

const ADD_IT =
  'To add it to this cluster, run `skein invite` here, and run the line that it prints there.';

export function neighbourText({ address, source }: Neighbour): NeighbourText {
  const texts: Record<Neighbour['source'], NeighbourText> = {
    bootstrap: {
      summary: `The bootstrap node at ${address} has another cluster key`,
      advice:
        'To join its cluster, run `skein invite` there, and run the line that it prints here.',
    },
    discovered: {
      summary: `A node at ${address} has another cluster key`,
      advice: `${ADD_IT} To join its cluster instead, run \`skein invite\` there. If it is meant to be separate, such as a staging cluster, ignore this, or start it with \`--no-mdns\`.`,
    },
    inbound: {
      summary: `A node tried to connect from ${address} with another cluster key`,
      advice: ADD_IT,
    },
  };
  return texts[source];
}
