/**
 * A node's part in key rotations, which use a two-phase commit. After `prepare`, the node has the
 * new key on disk and accepts both keys. After `commit`, it accepts only the new one. A node that
 * misses the outcome, for example in a crash, keeps accepting both and polls its peers for it.
 */
import { realpathSync } from 'node:fs';
import { nodeId, type NodeId } from '../../core/lib/ids.ts';
import type { Observer } from '../../ports/observer.ts';
import type { KeyChannel } from '../libp2p/key-channel.ts';
import { clearAcceptedKey, isKeyAccepted } from './accepted-key.ts';
import type { ChosenKey } from './choose-key.ts';
import { fingerprintOf, pskOf } from './cluster-key.ts';
import type { Keyring, Rotation } from './keyring.ts';
import {
  answerSchema,
  requestSchema,
  type RotationAnswer,
  type RotationRequest,
} from './rotation-messages.ts';
import { keepRetiredKey, retiredKeyFile } from './retired-keys.ts';
import { replaceSecretFile } from './secret-file.ts';
import { readSecretFile } from './read-secret-file.ts';

const POLL_EVERY_MS = 1000;

export interface RotationMemberInit extends ChosenKey {
  readonly self: NodeId;
  readonly channel: KeyChannel;
  readonly observer: Observer;
  /** A node that serves no HTTP has no token. */
  readonly httpToken?: { readonly tokenFile: string; replaceToken(): boolean } | undefined;
}

export class RotationMember {
  /** The fingerprint of the new key of the rotation that this node is coordinating, or ''. */
  coordinating = '';
  readonly #init: RotationMemberInit;
  readonly #keyring: Keyring;
  /** Runs while a rotation is pending. */
  #timer: NodeJS.Timeout | undefined;
  #staleSource = '';
  #keptToken = '';
  #isPolling = false;
  #isStopped = false;

  constructor(init: RotationMemberInit) {
    this.#init = init;
    this.#keyring = init.keyring;
    this.#admitKeys();
    init.channel.serve({
      answer: (request) => this.#answer(requestSchema.parse(request)),
      peerUp: () => this.#tryTo('record that the node has joined', () => init.keyring.notePeer()),
    });
  }

  /** After this, the keyring is not written, because the data directory may have a new owner. */
  stop(): void {
    this.#isStopped = true;
    clearInterval(this.#timer);
  }

  /** Sends a request to a node, which may be this one. */
  async ask(
    node: NodeId,
    request: RotationRequest,
    addresses: readonly string[] = [],
  ): Promise<RotationAnswer | 'unreachable'> {
    if (node === this.#init.self) return this.#answer(request);
    const result = await this.#init.channel.request(node, addresses, request);
    if (typeof result === 'string') return result;
    return answerSchema.safeParse(result.answer).data ?? 'unreachable';
  }

  #answer(request: RotationRequest): RotationAnswer {
    let problem: string;
    try {
      problem = this.#isStopped ? 'it is stopping' : this.#apply(request);
    } catch (error) {
      problem = `it cannot store the key: ${(error as Error).message}`;
    }
    return {
      problem,
      current: fingerprintOf(this.#keyring.key),
      coordinating: this.coordinating,
      staleSource: this.#staleSource,
      keptToken: this.#keptToken,
    };
  }

  /** Returns why the request is refused, or ''. */
  #apply(request: RotationRequest): string {
    const { pending } = this.#keyring;
    switch (request.type) {
      case 'state':
        return '';
      case 'prepare':
        if (request.from !== fingerprintOf(this.#keyring.key) || this.#blocks(request.rotation))
          return 'another rotation is in progress';
        this.#keyring.prepare(request.rotation);
        this.#admitKeys();
        return '';
      case 'commit':
        if (pending !== undefined && fingerprintOf(pending.key) === request.to)
          this.#commit(pending);
        return fingerprintOf(this.#keyring.key) === request.to ? '' : 'it lacks the new key';
      case 'abort':
        if (pending !== undefined && fingerprintOf(pending.key) === request.to) this.#abort();
        return '';
    }
  }

  /** A pending rotation blocks others, unless its coordinator is gone and is being left out. */
  #blocks({ key, nodes }: Rotation): boolean {
    const { pending } = this.#keyring;
    if (pending === undefined || pending.key === key) return false;
    const { coordinator } = pending;
    return nodes.includes(coordinator) || this.#init.channel.peers().includes(nodeId(coordinator));
  }

  #commit(rotation: Rotation): void {
    const { channel, observer } = this.#init;
    const { dataDir, key: old } = this.#keyring;
    if (isKeyAccepted(dataDir, old)) clearAcceptedKey(dataDir);
    this.#keepRetired(old);
    // This comes first, so that a node that crashes here repeats it.
    this.#keptToken = this.#replaceToken();
    this.#keyring.commit(rotation);
    this.#admitKeys();
    channel.disconnectAllBut(rotation.nodes);
    this.#staleSource = this.#updateKeyFile();
    observer.notify({
      level: 'info',
      event: 'key-rotated',
      message: 'the cluster key was rotated',
      data: { fingerprint: fingerprintOf(rotation.key) },
    });
  }

  #abort(): void {
    this.#keyring.abort();
    this.#admitKeys();
  }

  #admitKeys(): void {
    const { key, pending } = this.#keyring;
    this.#init.channel.setKeys(pskOf(key), pending && pskOf(pending.key));
    clearInterval(this.#timer);
    if (pending !== undefined)
      this.#timer = setInterval(() => void this.#poll(), POLL_EVERY_MS).unref();
  }

  #keepRetired(old: string): void {
    const { path } = this.#init.key;
    const retired = retiredKeyFile(path, old);
    this.#tryTo(`keep the old key in ${retired}`, () => keepRetiredKey(path, old));
  }

  /**
   * Writes the current key to the key file, if that holds a key that was rotated out.
   * @returns The variable or file that still holds such a key, or ''.
   */
  #updateKeyFile(): string {
    const { path } = this.#init.key;
    if (path === '') return 'SKEIN_KEY';
    const isDone = this.#tryTo(`write the new key to ${path}`, () => {
      if (this.#keyring.wasRotatedOut(readSecretFile(path)))
        replaceSecretFile(realpathSync(path), this.#keyring.key);
    });
    return isDone ? '' : path;
  }

  /**
   * Replaces a generated HTTP token, because whoever could read the key could read that too.
   * @returns The variable or file whose token stays valid, or ''.
   */
  #replaceToken(): string {
    const { httpToken } = this.#init;
    if (httpToken === undefined) return '';
    const path = httpToken.tokenFile;
    let isReplaced = false;
    this.#tryTo(`replace the HTTP token in ${path}`, () => {
      isReplaced = httpToken.replaceToken();
    });
    return isReplaced ? '' : path || 'SKEIN_HTTP_TOKEN';
  }

  /** Finds out the outcome of the pending rotation, if there is one. */
  async #poll(): Promise<void> {
    const { pending } = this.#keyring;
    if (pending === undefined || this.#isPolling) return;
    const to = fingerprintOf(pending.key);
    this.#isPolling = true;
    await Promise.all(
      [this.#init.self, ...this.#init.channel.peers()].map(async (node) => {
        const state = await this.ask(node, { type: 'state' });
        if (typeof state === 'string' || this.#keyring.pending !== pending) return;
        // The coordinator commits first. If it has not, and is no longer trying, nobody has.
        const isAbandoned = node === pending.coordinator && state.coordinating !== to;
        this.#tryTo('finish the key rotation', () => {
          if (state.current === to) this.#commit(pending);
          else if (isAbandoned) this.#abort();
        });
      }),
    );
    this.#isPolling = false;
  }

  /** Runs a step that writes to disk, and logs its failure. Returns whether it succeeded. */
  #tryTo(what: string, step: () => void): boolean {
    if (this.#isStopped) return false;
    try {
      step();
      return true;
    } catch (error) {
      const message = `cannot ${what}: ${(error as Error).message}`;
      this.#init.observer.notify({ level: 'warn', event: 'cluster-key', message });
      return false;
    }
  }
}
