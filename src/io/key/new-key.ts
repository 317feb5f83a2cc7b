/** Connects the runtime's wait for a member to the files of the data directory. */
import type { NewKey } from '../../ports/new-key.ts';
import type { Observer } from '../../ports/observer.ts';
import { clearAcceptedKey, isKeyAccepted } from './accepted-key.ts';
import type { Keyring } from './keyring.ts';

export function newKeyOf(keyring: Keyring, observer: Observer): NewKey {
  const isAccepted = (): boolean => isKeyAccepted(keyring.dataDir, keyring.key);
  return {
    isAccepted,
    confirm: () => {
      try {
        keyring.confirm();
        if (isAccepted()) clearAcceptedKey(keyring.dataDir);
      } catch (error) {
        const message = `cannot record that the cluster key is confirmed, so the next start may wait again: ${(error as Error).message}`;
        observer.notify({ level: 'warn', event: 'cluster-key', message });
      }
    },
  };
}
