/** A batch as `skein exec` submits it, and what a cluster reports about it. */
import type { ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';
import { commandOf } from '../workload/behaviour.ts';
import type { SimBlob } from '../workload/files.ts';
import type { BatchItem } from './cases.ts';

export const BATCH_MS_MAX = 30 * 60_000;

export interface BatchResult {
  /** The time from the submission until the run has succeeded. */
  readonly ms: number;
  /** The executions in the order of their starts, with times since the submission. */
  readonly timeline: readonly { item: number; host: number; startMs: number }[];
}

export interface BatchRunner {
  run(items: readonly BatchItem[]): BatchResult;
}

/** Items without any bytes are values. */
export function batchSpec(
  { cid }: SimBlob,
  items: readonly BatchItem[],
  readerNode: string,
): RunSpec {
  const size = items.reduce((sum, { bytes }) => sum + bytes, 0);
  const values = items.map((_, at) => String(at));
  const source =
    size === 0 ? ({ type: 'list', values } as const) : ({ type: 'param', param: 'files' } as const);
  const each: ModuleSpec = {
    name: 'crunch',
    needs: [],
    action: { type: 'run', command: commandOf({ kind: 'ok', durationMs: 1 }) },
    env: {},
    requires: { cpu: 1, memory: 0, labels: [], tools: {}, os: [], arch: [] },
    retry: { attempts: 1, backoffMs: 0, factor: 1, jitter: false, capMs: 0 },
    effectful: false,
    durationMs: 0,
    timeoutMs: 0,
    foreach: { source, failFast: true, parallelMax: 0 },
    files: { inputs: [], outputs: [{ name: 'result', pattern: 'result' }] },
    invocation: {
      words: [{ pieces: ['crunch'] }],
      isShell: false,
      env: [],
      directory: '',
      directories: [],
      stdin: '',
      stdout: '',
      isNumbered: false,
      omitsUnchanged: false,
    },
  };
  const files = { kind: 'tree', cid, name: '', size, count: items.length };
  const params = size === 0 ? {} : { files };
  return {
    name: 'exec',
    params,
    env: {},
    bundles: {},
    modules: [each],
    readerNode,
    isReaderLocal: true,
  };
}
