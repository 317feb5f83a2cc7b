/**
 * The worker thread that parses submissions one at a time, so that large or malformed ones cannot
 * block the node.
 */
import { parentPort } from 'node:worker_threads';
import type { OfferedNode } from '../../core/plan/explain/unplaceable.ts';
import {
  compileCommit,
  type CommitTask,
} from '../../features/repositories/io/git/compile-commit.ts';
import { checkPipelineText } from './check.ts';
import { compileTextWith, type SubmissionStore } from '../../io/submissions/compile-text.ts';
import { compileTriggerText } from './compile-trigger.ts';
import {
  failed,
  valueOf,
  type FromThread,
  type StoreMethod,
  type Result,
  type ToThread,
} from './messages.ts';
import { encodedSubmission, parseSubmission, specOfSubmission } from './read.ts';

const port = parentPort!;
const asked = new Map<number, (result: Result<unknown>) => void>();
let lastId = 0;

function ask<T>(method: StoreMethod, argument: unknown): Promise<T> {
  const id = ++lastId;
  tell({ type: 'place', id, method, argument });
  return new Promise<Result<unknown>>((resolve) => asked.set(id, resolve)).then((result) =>
    valueOf(result as Result<T>),
  );
}

const place: SubmissionStore = {
  shares: {
    list: (queries) => ask('listShares', queries),
    read: (file, bytesMax) => ask('readShare', { file, bytesMax }),
    mounts: () => ask('shareMounts', undefined),
  },
  putFiles: (files) => ask('putFiles', files),
  putTree: (files) => ask('putTree', files),
  putDetails: (tree) => ask('putDetails', tree),
  putBytes: (bytes) => ask('putBytes', bytes),
  fetch: (cid) => ask('fetch', cid),
  files: (cid) => ask('files', cid),
  bytes: (cid) => ask('bytes', cid),
  beside: (run) => ask('beside', run),
};

async function read(body: Uint8Array): Promise<void> {
  const parsed = parseSubmission(body);
  const warnings = new Set<string>();
  const compile = compileTextWith(place, (warning) => void warnings.add(warning));
  const encoded = encodedSubmission(parsed, await specOfSubmission(parsed, compile));
  const value = { ...encoded, ...(warnings.size > 0 && { warnings: [...warnings] }) };
  tell({ type: 'done', result: { ok: true, value } }, [value.bytes.buffer as ArrayBuffer]);
}

async function check(body: Uint8Array, nodes: readonly OfferedNode[]): Promise<void> {
  tell({ type: 'done', result: { ok: true, value: await checkPipelineText(body, nodes, place) } });
}

async function compileTrigger(body: Uint8Array): Promise<void> {
  tell({ type: 'done', result: { ok: true, value: await compileTriggerText(body, place) } });
}

async function commit(body: Uint8Array): Promise<void> {
  const task = JSON.parse(new TextDecoder().decode(body)) as CommitTask;
  tell({ type: 'done', result: { ok: true, value: await compileCommit(task, place) } });
}

function tell(message: FromThread, transfer: readonly ArrayBuffer[] = []): void {
  port.postMessage(message, transfer);
}

port.on('message', (message: ToThread) => {
  if (message.type === 'placed') {
    asked.get(message.id)?.(message.result);
    asked.delete(message.id);
    return;
  }
  const done =
    message.type === 'check'
      ? check(message.body, message.nodes)
      : { read, commit, trigger: compileTrigger }[message.type](message.body);
  done.catch((error: unknown) => tell({ type: 'done', result: failed(error) }));
});
