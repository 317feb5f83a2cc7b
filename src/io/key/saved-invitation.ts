/**
 * Records in a data directory that `skein join` has invited its node, and follows that invitation
 * at the first start with its key. The state of one cluster never enters another.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { savedPeersBefore } from '../data-dir/address-file.ts';
import { setClusterAside } from '../data-dir/previous-cluster.ts';
import { acceptKey, clearAcceptedKey, isKeyAccepted } from './accepted-key.ts';
import { fingerprintOf } from './cluster-key.ts';
import { Keyring } from './keyring.ts';
import { replaceSecretFile } from './secret-file.ts';

const INVITATION_FILE = 'invitation.json';

const invitationSchema = z.object({
  keyFingerprint: z.string(),
  /** The IDs of the nodes that responded at the invitation's addresses. */
  inviters: z.array(z.string()),
  /** When it was saved, in ms since the epoch. */
  savedAt: z.number(),
});

type SavedInvitation = z.output<typeof invitationSchema>;

/** Replaces any earlier invitation or acceptance. Throws file system errors. */
export function saveInvitationIn(dataDir: string, key: string, inviters: readonly string[]): void {
  const path = join(dataDir, INVITATION_FILE);
  clearAcceptedKey(dataDir);
  // An unused invitation would let the node return to this key after a rotation.
  if (Keyring.read(dataDir)?.hasConfirmed(key) === true) return rmSync(path, { force: true });
  const invitation = { keyFingerprint: fingerprintOf(key), inviters, savedAt: Date.now() };
  replaceSecretFile(path, JSON.stringify(invitation));
}

/** Whether the next start with this key sets the directory's state aside. */
export function leavesItsCluster(dataDir: string, keyFingerprint: string): boolean {
  const invitation = invitationTo(dataDir, keyFingerprint);
  const keyring = invitation && Keyring.read(dataDir);
  if (invitation === undefined || keyring?.hasMetPeers !== true) return false;
  const ownKeys = [keyring.confirmedKey, keyring.pending?.key ?? keyring.confirmedKey];
  if (ownKeys.some((key) => fingerprintOf(key) === keyFingerprint)) return false;
  // A node gets a new ID when it leaves a cluster, so a former peer still belongs to the same one.
  const peers = savedPeersBefore(dataDir, keyFingerprint);
  return !invitation.inviters.some((inviter) => peers.includes(inviter));
}

/**
 * Prepares a directory for a start with `key`. The caller holds its lock.
 * @returns Where the state of the previous cluster now is, or '' if the directory keeps its state.
 */
export function followInvitation(dataDir: string, key: string): string {
  const invitation = invitationTo(dataDir, fingerprintOf(key));
  if (invitation === undefined) return '';
  const isLeaving =
    !isKeyAccepted(dataDir, key) && leavesItsCluster(dataDir, invitation.keyFingerprint);
  const aside = isLeaving ? setClusterAside(dataDir, invitation.savedAt) : '';
  acceptKey(dataDir, key);
  rmSync(join(dataDir, INVITATION_FILE));
  return aside;
}

function invitationTo(dataDir: string, keyFingerprint: string): SavedInvitation | undefined {
  const path = join(dataDir, INVITATION_FILE);
  if (!existsSync(path)) return undefined;
  const invitation = invitationSchema.parse(JSON.parse(readFileSync(path, 'utf8')));
  return invitation.keyFingerprint === keyFingerprint ? invitation : undefined;
}
