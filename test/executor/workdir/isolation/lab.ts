/** An executor whose modules run as another user, beside a data directory that they must not reach. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { after, type TestContext } from 'node:test';
import { SOURCE_VARIABLE } from '../../../../src/core/cell/spec/files/source.ts';
import type { BlobFile, FilesRef, Outcome } from '../../../../src/core/cell/spec/types.ts';
import type { Cid } from '../../../../src/core/lib/ids.ts';
import { createExecutor } from '../../../../src/executor/node/executor.ts';
import type { ExecutorInit } from '../../../../src/executor/node/executor-init.ts';
import { findStarter } from '../../../../src/executor/process/module-spawner.ts';
import type { ModuleUser } from '../../../../src/executor/shared/confinement.ts';
import { executorFileStore } from '../../../../src/executor/node/executor-file-store.ts';
import { importFile } from '../../../../src/io/blobs/import-file.ts';
import type { Execution, ExecutionCache, ExecutionInput } from '../../../../src/ports/executor.ts';
import type { Note } from '../../../../src/ports/observer.ts';
import { programPath } from '../../../../src/programs.ts';
import { testBlobs } from '../../../support/node-blobs.ts';
import { supervisorProgram } from '../../../support/built.ts';
import { realClock, runOn, temporaryFolder, type ExecutionOptions } from '../../harness.ts';

/** The ID of the module user and of its group. It needs no entry in the user database. */
export const ID = 64_321;
export const SECRET = 'the-cluster-key';

function reasonToSkip(): string | false {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'needs root on Linux';
  if (typeof findStarter(process.env['PATH'] ?? '') === 'string') return 'needs Perl';
  const check = 'test -x "$0" -a -r "$1"';
  const { status } = spawnSync('/bin/sh', ['-c', check, process.execPath, programPath('host')], {
    uid: ID,
    gid: ID,
  });
  return (
    status !== 0 &&
    'needs a checkout and a Node.js that other users can read; move both out of your home directory'
  );
}

export const skip = reasonToSkip();

export interface Site {
  readonly root: string;
  readonly user: ModuleUser;
  /** A private directory with the blob store, `key` and `empty`. */
  readonly data: string;
  readonly key: string;
  readonly workDir: string;
}

export function site(t: TestContext): Site {
  const root = fs.realpathSync(temporaryFolder(t));
  const [data, home] = [join(root, 'data'), join(root, 'home')];
  fs.chmodSync(root, 0o755);
  fs.mkdirSync(data, { mode: 0o700 });
  fs.writeFileSync(join(data, 'key'), `#!${SECRET}\n`, { mode: 0o700 });
  fs.writeFileSync(join(data, 'empty'), '', { mode: 0o600 });
  fs.mkdirSync(home);
  fs.chownSync(home, ID, ID);
  const user = { name: 'job', uid: ID, gid: ID, groups: [ID], home };
  return { root, user, data, key: join(data, 'key'), workDir: join(root, 'work') };
}

export interface Lab extends Site {
  readonly executor: ReturnType<typeof createExecutor>;
  readonly notes: readonly Note[];
  readonly run: (execution: Execution) => Promise<Outcome>;
  readonly blob: (path: string, content: string | Uint8Array) => Promise<BlobFile>;
  readonly source: (files: Readonly<Record<string, string>>) => Promise<ExecutionInput>;
  readonly pathOf: (cid: Cid) => string;
  readonly filesOf: (ref: FilesRef | undefined) => Promise<readonly BlobFile[]>;
  /** Returns the content of each file of an artifact, by path. */
  readonly read: (ref: FilesRef | undefined) => Promise<Record<string, string>>;
  /** Asserts that `key` and `empty` are as they were, and that nothing was added beside them. */
  readonly assertDataIntact: () => void;
}

/** @param workDir Another place for the work directory. */
export function lab(t: TestContext, workDir?: string, more: Partial<ExecutorInit> = {}): Lab {
  // Hooks run in order, and the executor must stop before its directory is removed.
  t.after(() => new Promise<void>((resolve) => executor.stop(resolve)));
  const place = { ...site(t), ...(workDir !== undefined && { workDir }) };
  const { store, node } = testBlobs(join(place.data, 'blobs'));
  const files = executorFileStore(store, { crossesMounts: true });
  const notes: Note[] = [];
  const executor = createExecutor({
    supervisorProgram,
    workDir: place.workDir,
    nodeName: 'node-a',
    nodeId: 'peer-a',
    clock: realClock,
    observer: { notify: (note) => void (note.level !== 'debug' && notes.push(note)) },
    files,
    confinement: {
      enforcesLimits: false,
      user: place.user,
      allowedOptions: [],
      allowedVolumes: [],
    },
    ...more,
  });
  const blob: Lab['blob'] = async (path, content) => {
    const { cid, size } = await importFile(store, Readable.from([Buffer.from(content)]));
    return { path, cid, size, executable: false };
  };
  const filesOf: Lab['filesOf'] = async (ref) => {
    assert.ok(ref !== undefined, 'the artifact exists');
    const { cid, size, name: path } = ref;
    return ref.kind === 'tree' ? await node.files(cid) : [{ path, cid, size, executable: false }];
  };
  const stateOfData = (): unknown =>
    ['.', ...fs.readdirSync(place.data).filter((name) => name !== 'blobs')].map((name) => {
      const { uid, mode, size, mtimeMs } = fs.lstatSync(join(place.data, name));
      return name === '.' ? { uid, mode } : { name, uid, mode, size, mtimeMs };
    });
  const before = stateOfData();
  return {
    ...place,
    executor,
    notes,
    run: (execution) => runOn(executor, execution),
    blob,
    source: async (contents) => ({
      variable: SOURCE_VARIABLE,
      single: false,
      files: await Promise.all(Object.entries(contents).map(([path, text]) => blob(path, text))),
    }),
    pathOf: (cid) => files.pathOf(cid),
    filesOf,
    read: async (ref) =>
      Object.fromEntries(
        (await filesOf(ref)).map(({ path, cid }) => [
          path,
          fs.readFileSync(files.pathOf(cid), 'utf8'),
        ]),
      ),
    assertDataIntact: () => assert.deepEqual(stateOfData(), before),
  };
}

/** Returns a function that gives all tests of a file one lab, because a supervisor is slow to start. */
export function sharedLab(): () => Lab {
  const hooks: (() => unknown)[] = [];
  after(async () => {
    for (const hook of hooks) await hook();
  });
  const context = { after: (hook: () => unknown): void => void hooks.push(hook) };
  let one: Lab | undefined;
  return () => (one ??= lab(context as TestContext));
}

/** Declares one output, named `out`. */
export function withOutput(pattern: string, options: ExecutionOptions = {}): ExecutionOptions {
  const files = { inputs: [], outputs: [{ name: 'out', pattern }] };
  return { ...options, spec: { ...options.spec, files } };
}

/** Returns a cache that restores `archive`, or else saves one and records it. */
export function cacheOf(
  paths: readonly string[],
  archive?: Cid,
): ExecutionCache & { readonly result: { archive?: Cid; problem?: string } } {
  const result: { archive?: Cid; problem?: string } = {};
  return {
    paths,
    archive,
    hit: archive !== undefined,
    keep: 'on_success',
    kept: ({ cid }) => void (result.archive = cid),
    failed: (why) => void (result.problem = why),
    result,
  };
}

/** Returns the names of the directories that executions have left. */
export function leftovers({ workDir }: Site): string[] {
  return fs
    .readdirSync(workDir)
    .flatMap((name) => (name.startsWith('s-') ? fs.readdirSync(join(workDir, name)) : [name]))
    .filter((name) => /^(?:[xtk]\d|c-|taken)/.test(name));
}
