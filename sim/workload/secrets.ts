/** Clients that set and remove secrets, name them in modules, and rotate the cluster key. */
import type { RunSpec } from '../../src/core/cell/spec/types.ts';
import { encodeValue } from '../../src/core/cell/tables/values.ts';
import type { WriteRequest } from '../../src/protocol/messages.ts';
import { keyIdsInUse } from '../../src/runtime/secrets/sealed-rows.ts';
import { sealText } from '../../src/runtime/secrets/sealed-text.ts';
import { secretValueOf } from '../checkers/automation/secrets.ts';
import type { Cluster } from '../cluster.ts';
import type { Prng } from '../kernel/prng.ts';
import type { SimNode } from '../sim-node.ts';

export interface SecretMix {
  /** Mean interval in ms between two changes. */
  readonly changeEveryMs: number;
  /** Probability that a change is a key rotation. */
  readonly rotationRate: number;
}

const NAMES = ['A', 'B', 'C'];
const REMOVAL_RATE = 0.15;
/** Probability that a write is also sent to a second node. */
const TWICE_RATE = 0.2;
/** Probability that a run has secrets, and that a module of such a run has them. */
const RUN_RATE = 0.3;
const MODULE_RATE = 0.6;
/** Time allowed for resealing once the cluster is healthy. */
const RESEALED_MS = 20_000;

/** Returns undefined for most seeds, which disables secrets. */
export function drawSecrets(random: Prng): SecretMix | undefined {
  if (random.chance(0.6)) return undefined;
  return { changeEveryMs: random.pick([1000, 3000]), rotationRate: random.pick([0, 0.1, 0.2]) };
}

/** Returns the request that sets a secret through `node`. */
export function setSecret(node: SimNode, name: string, serial: number): WriteRequest {
  const place = { table: 'secrets', key: name } as const;
  const sealed = sealText(node.sealer, place, secretValueOf(name, serial));
  const value = encodeValue('secrets', { sealed, by: 'a client', at: 0 });
  return { type: 'put', ...place, row: '', value, write: `secret:${serial}` };
}

export function removeSecret(name: string, serial: number): WriteRequest {
  return { type: 'delete', table: 'secrets', key: name, row: '', write: `secret:${serial}` };
}

/**
 * Gives all nodes a new key.
 * @param newcomer Loses its earlier keys, like a node that joins after the rotation.
 */
export function rotateKey({ nodes }: Cluster, key: string, newcomer?: SimNode): void {
  newcomer?.sealer.keys.splice(0);
  for (const { sealer } of nodes) sealer.keys.push(key);
}

/** L22: once all nodes are in one healthy cell, every secret is sealed with the current key. */
export function demandResealed(cluster: Cluster): void {
  const stale = (): string[] => {
    const leader = cluster.leader();
    const used = leader?.replica === undefined ? [] : keyIdsInUse(leader.replica.state);
    return used.filter((key) => key !== leader?.sealer.keyId());
  };
  if (stale().length > 0 && !cluster.runUntil(() => stale().length === 0, RESEALED_MS, 100))
    cluster.report('L22', `secrets are still sealed with the earlier keys ${stale().join(', ')}`);
}

export class Secrets {
  readonly #cluster: Cluster;
  readonly #mix: SecretMix;
  readonly #random: Prng;
  /** The node that keeps no earlier keys, unless it is the only one. */
  readonly #newcomer: SimNode | undefined;
  #serial = 0;
  #stopped = false;

  constructor(cluster: Cluster, mix: SecretMix, random: Prng) {
    this.#cluster = cluster;
    this.#mix = mix;
    this.#random = random;
    this.#newcomer = cluster.nodes.length > 1 ? random.pick(cluster.nodes) : undefined;
  }

  start(): void {
    for (const name of NAMES) this.#send((node, serial) => setSecret(node, name, serial));
    this.#next();
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Gives some runs modules with secrets. Such a run is refused if one of them is missing. */
  name(spec: RunSpec): RunSpec {
    if (!this.#random.chance(RUN_RATE)) return spec;
    const names = NAMES.slice(this.#random.int(0, NAMES.length - 1)).slice(0, 2);
    // As a variable, B may be missing.
    const variables = names[0] === 'B' && { variableSecrets: ['B'] };
    const modules = spec.modules.map((module) =>
      this.#random.chance(MODULE_RATE) ? { ...module, secrets: names, ...variables } : module,
    );
    return { ...spec, modules };
  }

  #next(): void {
    this.#cluster.kernel.after(this.#random.exponential(this.#mix.changeEveryMs), undefined, () => {
      if (this.#stopped) return;
      const name = this.#random.pick(NAMES);
      const newcomer = this.#cluster.remaining().length > 1 ? this.#newcomer : undefined;
      if (this.#random.chance(this.#mix.rotationRate))
        rotateKey(this.#cluster, `key${++this.#serial}`, newcomer);
      else if (this.#random.chance(REMOVAL_RATE))
        this.#send((_node, serial) => removeSecret(name, serial));
      else this.#send((node, serial) => setSecret(node, name, serial));
      this.#next();
    });
  }

  #send(request: (node: SimNode, serial: number) => WriteRequest): void {
    const serial = ++this.#serial;
    for (let copies = this.#random.chance(TWICE_RATE) ? 2 : 1; copies > 0; copies--) {
      const node = this.#random.pick(this.#cluster.nodes);
      const { incarnation } = node;
      incarnation?.process.run(() => incarnation.runtime.write(request(node, serial), () => {}));
    }
  }
}
