/** An executor with a blob store, and builders for the files of its executions. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { SOURCE_VARIABLE } from '../../../src/core/cell/spec/files/source.ts';
import { executorFileStore } from '../../../src/executor/node/executor-file-store.ts';
import type { BlobFileStore } from '../../../src/executor/node/files.ts';
import type { ExecutionInput } from '../../../src/ports/executor.ts';
import { testBlobs } from '../../support/node-blobs.ts';
import { temporaryFolder } from '../harness.ts';

export function blobStore(t: TestContext): BlobFileStore {
  return executorFileStore(testBlobs(join(temporaryFolder(t), 'blobs')).store);
}

/** Stores the texts as files that were last modified in 2001. */
export async function inputOf(
  store: BlobFileStore,
  texts: Readonly<Record<string, string>>,
  variable = SOURCE_VARIABLE,
): Promise<ExecutionInput> {
  const blobs = new Map<string, Awaited<ReturnType<BlobFileStore['takeBytes']>>>();
  for (const text of new Set(Object.values(texts)))
    blobs.set(text, await store.takeBytes(Buffer.from(text)));
  const files = Object.entries(texts).map(([path, text]) => ({
    path,
    ...blobs.get(text)!,
    executable: false,
    marks: { mode: 0o644, changedUs: 1e15 },
  }));
  return { variable, single: false, files };
}

/** Returns a reason to skip a test if the command fails, or else false. */
export function without(program: string, ...args: readonly string[]): string | false {
  return spawnSync(program, args).status !== 0 && `\`${program} ${args.join(' ')}\` does not work`;
}
