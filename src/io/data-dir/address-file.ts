/** Stores the address book in the data directory, with the cluster that it belongs to. */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import type { CellId, NodeId } from '../../core/lib/ids.ts';
import { SAVED_PEERS_MAX, type AddressStore, type SavedPeer } from '../../ports/address-store.ts';
import type { Observer } from '../../ports/observer.ts';
import { syncDirectory } from '../blobs/file-operations.ts';
import { fingerprintOf } from '../key/cluster-key.ts';
import type { Keyring } from '../key/keyring.ts';

const ADDRESS_FILE = 'peers.json';
const FILE_BYTES_MAX = 1024 * 1024;

const peerSchema = z.object({
  node: z.string().transform((id) => id as NodeId),
  addresses: z.array(z.string()),
  cell: z.string().transform((id) => id as CellId),
});

const bookSchema = z.object({
  clusterName: z.string(),
  keyFingerprint: z.string(),
  peers: z.array(peerSchema).max(SAVED_PEERS_MAX),
});

export class AddressFile implements AddressStore {
  readonly #path: string;
  readonly #keyring: Keyring;
  readonly #clusterName: string;
  readonly #observer: Observer;
  #saving: Promise<void> = Promise.resolve();

  constructor(keyring: Keyring, clusterName: string, observer: Observer) {
    this.#path = join(keyring.dataDir, ADDRESS_FILE);
    this.#keyring = keyring;
    this.#clusterName = clusterName;
    this.#observer = observer;
  }

  load(): readonly SavedPeer[] {
    if (!existsSync(this.#path)) return [];
    const book = readBook(this.#path);
    if (book === undefined) {
      this.#observer.notify({
        level: 'warn',
        event: 'address-book',
        message: `ignoring ${this.#path}, which is damaged or unreadable; it is written again when this node finds another`,
      });
      return [];
    }
    const isSameCluster =
      book.clusterName === this.#clusterName &&
      this.#keyring.keysOfCluster.some((key) => fingerprintOf(key) === book.keyFingerprint);
    return isSameCluster ? book.peers : [];
  }

  save(peers: readonly SavedPeer[], done: (error?: Error) => void): void {
    this.#saving = this.#write(peers).then(() => done(), done);
  }

  /** Resolves when no write is in progress. */
  idle(): Promise<void> {
    return this.#saving;
  }

  async #write(peers: readonly SavedPeer[]): Promise<void> {
    const keyFingerprint = fingerprintOf(this.#keyring.key);
    const text = JSON.stringify({ clusterName: this.#clusterName, keyFingerprint, peers });
    const temporary = `${this.#path}.new`;
    await writeFile(temporary, `${text}\n`, { mode: 0o600, flush: true });
    await rename(temporary, this.#path);
    await syncDirectory(this.#keyring.dataDir);
  }
}

/** Returns the IDs of the peers that a node had before it used the key with this fingerprint. */
export function savedPeersBefore(dataDir: string, keyFingerprint: string): string[] {
  const book = readBook(join(dataDir, ADDRESS_FILE));
  if (book === undefined || book.keyFingerprint === keyFingerprint) return [];
  return book.peers.map(({ node }) => node);
}

function readBook(path: string): z.output<typeof bookSchema> | undefined {
  try {
    if (statSync(path).size > FILE_BYTES_MAX) return undefined;
    return bookSchema.parse(JSON.parse(readFileSync(path, 'utf8')));
  } catch {
    return undefined;
  }
}
