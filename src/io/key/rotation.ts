/**
 * Coordinates a key rotation. Every node first stores the new key beside the old one. Then this
 * node switches, which decides the outcome, and tells the others. Connections between the nodes
 * stay open throughout, so runs are not disturbed.
 */
import { randomBytes, randomUUID } from 'node:crypto';
import type { NodeId } from '../../core/lib/ids.ts';
import { SkeinError } from '../../errors.ts';
import type { NodeApi, NodeView } from '../../runtime/api.ts';
import { CLUSTER_KEY_BYTES, fingerprintOf, formatKey } from './cluster-key.ts';
import type { Rotation } from './keyring.ts';
import { whereRetired } from './retired-keys.ts';
import { RotationMember, type RotationMemberInit } from './rotation-member.ts';
import type { RotationAnswer, RotationRequest } from './rotation-messages.ts';

export interface RotateOptions {
  /** Whether to go ahead without the nodes that are unreachable. */
  readonly force: boolean;
  /** An idempotency key: a request with the key of a finished rotation changes nothing. */
  readonly requestKey?: string;
}

/** Nodes are given by name. The fields are described in `src/http/views/key.ts`. */
export interface RotationResult {
  readonly fingerprint: string;
  readonly nodeCount: number;
  readonly leftOut: string[];
  readonly unconfirmed: string[];
  readonly staleSources: { readonly node: string; readonly source: string }[];
  readonly keptTokens: { readonly node: string; readonly source: string }[];
  readonly oldKey: { readonly node: string; readonly file: string };
}

export interface KeyRotatorInit extends RotationMemberInit {
  readonly api: Pick<NodeApi, 'nodes' | 'status'>;
  /** Makes a cut-off node found a cell, as any other write does. */
  readonly demandCell?: () => Promise<unknown>;
  /** Connects to every node, which a worker in a large cluster otherwise is not. */
  readonly connectAll?: () => Promise<void>;
}

type Target = Pick<NodeView, 'nodeId' | 'name' | 'addresses'>;

interface Reply extends Target {
  readonly answer: RotationAnswer | 'unreachable';
}

export class KeyRotator {
  readonly #init: KeyRotatorInit;
  readonly #member: RotationMember;
  #active: { readonly requestKey: string; readonly result: Promise<RotationResult> } | undefined;

  constructor(init: KeyRotatorInit) {
    this.#init = init;
    this.#member = new RotationMember(init);
  }

  stop(): void {
    this.#member.stop();
  }

  /** @throws SkeinError KEY_ROTATION_FAILED, in which case the key has not changed. */
  async rotate({ force, requestKey = randomUUID() }: RotateOptions): Promise<RotationResult> {
    if (this.#active?.requestKey === requestKey) return this.#active.result;
    const { keyring } = this.#init;
    const outcome = keyring.outcomeOf(requestKey);
    if (outcome !== undefined) {
      const { nodeCount, leftOut } = outcome;
      const fingerprint = fingerprintOf(keyring.key);
      const oldKey = this.#oldKey(requestKey);
      const keptTokens = sourcesOf(
        await this.#askAll(this.#knownNodes(), { type: 'state' }),
        'keptToken',
      );
      return {
        fingerprint,
        nodeCount,
        leftOut,
        unconfirmed: [],
        staleSources: [],
        keptTokens,
        oldKey,
      };
    }
    if (this.#active !== undefined) throw refusal('another rotation is in progress');
    this.#active = { requestKey, result: this.#rotate(force, requestKey) };
    try {
      return await this.#active.result;
    } finally {
      this.#active = undefined;
      this.#member.coordinating = '';
    }
  }

  async #rotate(force: boolean, requestKey: string): Promise<RotationResult> {
    const { self, keyring } = this.#init;
    const from = fingerprintOf(keyring.key);
    if (force && this.#init.api.status().cutOff === true) await this.#init.demandCell?.();
    await this.#init.connectAll?.();
    const known = this.#knownNodes();
    const { targets, leftOut } = this.#select(await this.#askAll(known, { type: 'state' }), force);
    const key = formatKey(randomBytes(CLUSTER_KEY_BYTES));
    const to = fingerprintOf(key);
    const nodes = targets.map(({ nodeId }) => nodeId);
    const rotation: Rotation = { key, requestKey, coordinator: self, nodes, leftOut };
    const own = targets.filter(({ nodeId }) => nodeId === self);
    this.#member.coordinating = to;
    try {
      // All coordinators start with the same node, so one of two concurrent rotations gets through.
      const prepare = { type: 'prepare', from, rotation } as const;
      checkAccepted(await this.#askAll(targets.slice(0, 1), prepare));
      checkAccepted(await this.#askAll(targets.slice(1), prepare));
      const seen = new Set(known.map(({ nodeId }) => nodeId));
      const joined = this.#knownNodes().filter(({ nodeId }) => !seen.has(nodeId));
      if (joined.length > 0) throw refusal(`${namesOf(joined)} joined during the rotation`);
      checkAccepted(await this.#askAll(own, { type: 'commit', to }));
    } catch (error) {
      await this.#askAll(targets, { type: 'abort', to });
      throw error;
    }
    const replies = await this.#askAll(targets, { type: 'commit', to });
    return {
      fingerprint: to,
      nodeCount: targets.length,
      leftOut,
      unconfirmed: replies.filter((reply) => problemOf(reply) !== '').map(({ name }) => name),
      staleSources: sourcesOf(replies, 'staleSource'),
      keptTokens: sourcesOf(replies, 'keptToken'),
      oldKey: this.#oldKey(requestKey),
    };
  }

  /** Returns where this node keeps the key that a finished rotation replaced. */
  #oldKey(requestKey: string): RotationResult['oldKey'] {
    const { api, key, keyring, self } = this.#init;
    return {
      node: api.nodes().find(({ nodeId }) => nodeId === self)?.name ?? self,
      file: whereRetired(keyring, key.path, keyring.retiredBy(requestKey)!),
    };
  }

  /** Returns every node that is listed, is a member of the cell or is connected, ordered by ID. */
  #knownNodes(): Target[] {
    const { api, channel } = this.#init;
    const { voters, standbys } = api.status();
    const all = [
      ...channel.peers().map((nodeId) => ({ nodeId, name: nodeId.slice(-8), addresses: [] })),
      ...[...voters, ...standbys].map((member) => ({ ...member, addresses: [] })),
      ...api.nodes(),
    ];
    const byId = new Map<NodeId, Target>(all.map((node) => [node.nodeId, node]));
    return [...byId.values()].sort((a, b) => (a.nodeId < b.nodeId ? -1 : 1));
  }

  /** Decides which nodes get the new key. @throws SkeinError KEY_ROTATION_FAILED */
  #select(replies: readonly Reply[], force: boolean): { targets: Target[]; leftOut: string[] } {
    const missing = replies.filter(({ answer }) => answer === 'unreachable');
    if (missing.length > 0 && !force)
      throw refusal(
        `${namesOf(missing)} cannot be reached`,
        'Start the missing nodes, or forget them with `skein node remove`. With --force, the key is rotated without them, and they must join again.',
      );
    const targets = replies.filter(({ answer }) => answer !== 'unreachable');
    const { quorum, voters } = this.#init.api.status();
    const reached = voters.filter((voter) => targets.some(({ nodeId }) => nodeId === voter.nodeId));
    if (!quorum || reached.length * 2 <= voters.length)
      throw refusal(
        'this node cannot reach a majority of the voters',
        'Run `skein status` to see which voters are missing.',
      );
    return { targets, leftOut: missing.map(({ name }) => name) };
  }

  #askAll(targets: readonly Target[], request: RotationRequest): Promise<Reply[]> {
    return Promise.all(
      targets.map(async ({ nodeId, name, addresses }) => ({
        nodeId,
        name,
        addresses,
        answer: await this.#member.ask(nodeId, request, addresses),
      })),
    );
  }
}

function sourcesOf(
  replies: readonly Reply[],
  field: 'staleSource' | 'keptToken',
): RotationResult['staleSources'] {
  return replies.flatMap(({ name: node, answer }) =>
    typeof answer === 'string' || answer[field] === '' ? [] : [{ node, source: answer[field] }],
  );
}

function problemOf({ answer }: Reply): string {
  return typeof answer === 'string' ? 'it did not respond' : answer.problem;
}

function checkAccepted(replies: readonly Reply[]): void {
  const failed = replies.find((reply) => problemOf(reply) !== '');
  if (failed !== undefined) throw refusal(`it failed on ${failed.name}: ${problemOf(failed)}`);
}

function namesOf(targets: readonly Target[]): string {
  return targets
    .map(({ name }) => name)
    .toSorted()
    .join(', ');
}

function refusal(reason: string, hint?: string): SkeinError {
  return new SkeinError(
    'KEY_ROTATION_FAILED',
    `The cluster key was not rotated, because ${reason}`,
    hint === undefined ? {} : { hint },
  );
}
