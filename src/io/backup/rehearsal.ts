/**
 * A rehearsal is a restored node that must not act for the real cluster. A file in its data
 * directory marks it, so that it stays one however it is started.
 */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { SkeinError } from '../../errors.ts';
import type { NodeOptions } from '../../options.ts';
import { replaceSecretFile } from '../key/secret-file.ts';

export const REHEARSAL_FILE = 'rehearsal';
export const REHEARSAL_TEXT =
  'this node rehearses a restore: it fires no triggers, sends no notifications and connects to no other node';

export function markRehearsal(dataDir: string): void {
  replaceSecretFile(join(dataDir, REHEARSAL_FILE), REHEARSAL_TEXT);
}

export function isRehearsalDir(dataDir: string): boolean {
  return statSync(join(dataDir, REHEARSAL_FILE), { throwIfNoEntry: false })?.isFile() === true;
}

/** Drops the options that reach other nodes, since the configuration may be the real cluster's. */
export function isolated(options: NodeOptions): NodeOptions {
  return {
    ...options,
    bootstrap: [],
    announce: [],
    mdns: false,
    p2pHost: ['127.0.0.1'],
    fence: '',
  };
}

export function rotationRefusal(): SkeinError {
  return new SkeinError(
    'KEY_ROTATION_FAILED',
    'The cluster key was not rotated, because this node rehearses a restore',
    { hint: 'Rotate the key on a node of the real cluster, which may use the same key file.' },
  );
}
