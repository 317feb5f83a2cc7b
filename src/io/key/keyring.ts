/**
 * The keys of a data directory: the one that its log runs under, the one that a rotation is about
 * to introduce, and the earlier ones. Every change is synced to disk before it takes effect.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { SkeinError } from '../../errors.ts';
import { replaceSecretFile } from './secret-file.ts';

const KEYRING_FILE = 'keyring.json';

export const keySchema = z.string().regex(/^[\w-]{43}$/);

/** What a repeated request needs to know about a finished rotation. */
const outcomeSchema = z.object({
  requestKey: z.string(),
  nodeCount: z.number(),
  /** The names of the nodes that did not get the new key. */
  leftOut: z.array(z.string()),
  /** When they were left out, in ms since the epoch. A stored keyring may lack it. */
  leftOutAt: z.number().optional(),
});

export const rotationSchema = z.object({
  /** The new key. Secret. */
  key: keySchema,
  requestKey: z.string(),
  /** The ID of the node that decides whether the rotation takes effect. */
  coordinator: z.string(),
  /** The IDs of all nodes that get the new key. */
  nodes: z.array(z.string()),
  leftOut: z.array(z.string()),
});

const stateSchema = z.looseObject({
  key: keySchema,
  /** The key file that last held `key`, or '' if the key came from elsewhere. */
  keyFile: z.string(),
  /** Whether the node has ever been connected to another node. */
  hasMetPeers: z.boolean(),
  /** A rotation that this node has stored, but whose outcome it does not know yet. */
  pending: rotationSchema.optional(),
  /**
   * Set while the node is waiting for a member that has `key`. It holds the state from before the
   * key was replaced, so that a mistake can be undone.
   */
  replaced: z
    .object({ key: keySchema, keyFile: z.string(), pending: rotationSchema.optional() })
    .optional(),
  /** The earlier keys, oldest first. `rotation` is set if a rotation retired the key. */
  earlier: z.array(z.object({ key: keySchema, rotation: outcomeSchema.optional() })),
});

export type Rotation = z.output<typeof rotationSchema>;
export type RotationOutcome = z.output<typeof outcomeSchema>;
type KeyringState = z.output<typeof stateSchema>;

/** Only the process that holds the directory's lock may change it. Changes throw disk errors. */
export class Keyring {
  readonly dataDir: string;
  #state: KeyringState;

  private constructor(dataDir: string, state: KeyringState) {
    this.dataDir = dataDir;
    this.#state = state;
  }

  /**
   * @returns Undefined if the directory is new, or was written by a version without keyrings.
   * @throws SkeinError OPTION_INVALID if the file is unreadable or damaged.
   */
  static read(dataDir: string): Keyring | undefined {
    const path = join(dataDir, KEYRING_FILE);
    try {
      return new Keyring(dataDir, stateSchema.parse(JSON.parse(readFileSync(path, 'utf8'))));
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'ENOENT') return undefined;
      // A parser's message could quote a key, so it is not passed on.
      throw new SkeinError('OPTION_INVALID', `${path} cannot be read: ${code ?? 'it is damaged'}`, {
        path,
        hint: 'Restore the file, or move it away and start the node with the key of its cluster.',
      });
    }
  }

  static create(dataDir: string, key: string, keyFile: string): Keyring {
    const keyring = new Keyring(dataDir, { key, keyFile, hasMetPeers: false, earlier: [] });
    keyring.#update({});
    return keyring;
  }

  get path(): string {
    return join(this.dataDir, KEYRING_FILE);
  }

  /** The current key as text. Secret. */
  get key(): string {
    return this.#state.key;
  }

  get keyFile(): string {
    return this.#state.keyFile;
  }

  /** False while the node has to wait for a member that has the current key. */
  get isConfirmed(): boolean {
    return this.#state.replaced === undefined;
  }

  /** The last key that the cluster is known to have had. Secret. */
  get confirmedKey(): string {
    return this.#state.replaced?.key ?? this.key;
  }

  get hasMetPeers(): boolean {
    return this.#state.hasMetPeers;
  }

  get pending(): Rotation | undefined {
    return this.#state.pending;
  }

  /** The keys used before, oldest first. They admit no node, and serve to read old data. Secret. */
  get earlierKeys(): string[] {
    return this.#state.earlier.map(({ key }) => key);
  }

  /** The current key and those that led to it by rotation. Others may be of another cluster. Secret. */
  get keysOfCluster(): string[] {
    const lastReplaced = this.#state.earlier.findLastIndex(
      ({ rotation }) => rotation === undefined,
    );
    return [...this.earlierKeys.slice(lastReplaced + 1), this.key];
  }

  hasConfirmed(key: string): boolean {
    return this.isConfirmed && this.key === key;
  }

  wasRotatedOut(key: string): boolean {
    return this.#state.earlier.some((old) => old.key === key && old.rotation !== undefined);
  }

  outcomeOf(requestKey: string): RotationOutcome | undefined {
    return this.#state.earlier.find(({ rotation }) => rotation?.requestKey === requestKey)
      ?.rotation;
  }

  /** Returns when a rotation last left out the named node, in ms since the epoch. */
  leftOutAt(name: string): number | undefined {
    return this.#state.earlier.findLast(({ rotation }) => rotation?.leftOut.includes(name))
      ?.rotation?.leftOutAt;
  }

  /** Returns the key that a finished rotation replaced. Secret. */
  retiredBy(requestKey: string): string | undefined {
    return this.#state.earlier.find(({ rotation }) => rotation?.requestKey === requestKey)?.key;
  }

  /** Adds keys with which the data of a restored backup may be encrypted. */
  addEarlier(keys: readonly string[]): void {
    const known = new Set([this.key, ...this.earlierKeys]);
    const added = keys.filter((key) => !known.has(key)).map((key) => ({ key }));
    if (added.length > 0) this.#update({ earlier: [...added, ...this.#state.earlier] });
  }

  setKeyFile(keyFile: string): void {
    if (keyFile !== this.keyFile) this.#update({ keyFile });
  }

  notePeer(): void {
    if (!this.hasMetPeers) this.#update({ hasMetPeers: true });
  }

  /** Switches to a key that the user has given. */
  replace(key: string, keyFile: string): void {
    this.#switchTo(key, { keyFile, pending: undefined, replaced: undefined });
  }

  /** Like `replace`, for a key that may be a mistake. `confirm` or `revert` follows. */
  replaceUnconfirmed(key: string, keyFile: string): void {
    const { replaced = { key: this.key, keyFile: this.keyFile, pending: this.pending } } =
      this.#state;
    this.#switchTo(key, { keyFile, pending: undefined, replaced });
  }

  confirm(): void {
    if (!this.isConfirmed) this.#update({ replaced: undefined });
  }

  /** Returns to the last confirmed key. The wait continues, as the cluster may have switched. */
  revert(): void {
    const { replaced } = this.#state;
    if (replaced !== undefined && replaced.key !== this.key)
      this.#switchTo(replaced.key, { keyFile: replaced.keyFile, pending: replaced.pending });
  }

  prepare(pending: Rotation): void {
    this.#update({ pending });
  }

  abort(): void {
    this.#update({ pending: undefined });
  }

  commit({ key, requestKey, nodes, leftOut }: Rotation): void {
    const retired = {
      key: this.key,
      rotation: {
        requestKey,
        nodeCount: nodes.length,
        leftOut,
        ...(leftOut.length > 0 && { leftOutAt: Date.now() }),
      },
    };
    this.#update({ key, earlier: [...this.#state.earlier, retired], pending: undefined });
  }

  #switchTo(key: string, change: Partial<KeyringState>): void {
    const earlier = [...this.#state.earlier.filter((old) => old.key !== key), { key: this.key }];
    this.#update({ ...change, key, earlier });
  }

  #update(change: Partial<KeyringState>): void {
    const state = { ...this.#state, ...change };
    replaceSecretFile(this.path, JSON.stringify(state));
    this.#state = state;
  }
}
