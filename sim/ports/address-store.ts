/** The address book on a simulated machine's disk. */
import type { AddressStore, SavedPeer } from '../../src/ports/address-store.ts';

export class SimAddressStore implements AddressStore {
  #peers: readonly SavedPeer[] = [];
  /** The error with which every write fails. */
  failure: Error | undefined;
  writes = 0;

  load(): readonly SavedPeer[] {
    return this.#peers;
  }

  save(peers: readonly SavedPeer[], done: (error?: Error) => void): void {
    this.writes += 1;
    if (this.failure === undefined) this.#peers = peers;
    done(this.failure);
  }
}
