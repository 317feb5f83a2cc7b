/**
 * Finds what an earlier `skein exec` has left beside the new results. A result is identified by
 * its command, item and directory. One of another command is named if they share a file, but stays.
 */
import { hash } from 'node:crypto';
import path from 'node:path';
import type {
  LeftoverAction,
  ResultIdentity,
} from '../../../../core/cell/spec/shares/result-identity.ts';
import { getOrCreate } from '../../../../core/lib/collections/get-or-create.ts';
import { DownloadLeftovers } from '../../../download/leftovers.ts';
import { isBytecode, type PlacerInit } from './placer.ts';

export interface ExecLeftovers {
  readonly action: LeftoverAction | undefined;
  /** Any text that differs between commands. */
  readonly command: string;
}

interface Group {
  readonly identity: ResultIdentity;
  readonly files: { readonly path: string; readonly cid: string }[];
}

/** @param inputs The files that were sent. They are not downloaded if they are unchanged. */
export async function sweepResults(
  { io, batch, home }: PlacerInit,
  { action, command }: ExecLeftovers,
  inputs: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const leftovers = new DownloadLeftovers(io, home);
  const key = hash('sha256', command, 'base64url');
  const groups = new Map<string, Group>();
  for (const input of inputs) leftovers.noteInput(input);
  for (const [target, { writers, placement }] of batch.results) {
    const isInput = writers.some(({ isChange }) => isChange);
    if (placement === undefined || isInput || isBytecode(target)) {
      leftovers.noteInput(target);
      continue;
    }
    if (placement.replaced === 'same') leftovers.noteReplaced(target, 'same');
    if (placement.replaced === 'other') leftovers.noteReplaced(target, { backup: placement.kept! });
    const [directory = ''] = path.relative(home, target).split(path.sep).slice(0, -1);
    for (const { argument, content } of writers) {
      const owner = JSON.stringify({ directory, argument });
      // In the current directory, a result replaces only one with which it shares a file.
      const identity = directory === '' ? { owner, name: key } : { owner, name: key, key };
      const group = getOrCreate(groups, owner, (): Group => ({ identity, files: [] }));
      group.files.push({ path: target, cid: content });
    }
  }
  for (const { identity, files } of groups.values()) leftovers.add(identity, files);
  await leftovers.finish(action, signal, 'file');
}
