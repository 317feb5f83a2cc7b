/** Specifications with every kind of field, whose bytes commit 64ead81 wrote (`released-64ead81.json`). */
import { spec } from '../protocol/samples.ts';
import type { ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';

const plain: ModuleSpec = {
  name: 'plain',
  needs: [],
  action: { type: 'run', command: 'echo "ü"' },
  env: { B: '2', A: '1' },
  requires: { cpu: 1, memory: 0, labels: [], tools: {}, os: [], arch: [] },
  timeoutMs: 1_800_000,
  retry: { attempts: 1, backoffMs: 5000, factor: 2, jitter: true, capMs: 300_000 },
  effectful: false,
  durationMs: 0,
};

function run(modules: readonly ModuleSpec[]): RunSpec {
  return { name: 'released', params: {}, env: {}, bundles: {}, modules };
}

export const specs: Readonly<Record<string, RunSpec>> = {
  sample: spec,
  plain: run([plain]),
  cached: run([{ ...plain, cache: true }]),
  checkpoint: run([{ ...plain, checkpoint: { folder: 'state/a', everyMs: 30_000 } }]),
  hedged: run([{ ...plain, policy: { priority: 0, limits: [], hedgeFactor: 2.5 } }]),
  'list of values': run([
    {
      ...plain,
      foreach: {
        source: { type: 'list', values: [{ b: 1, a: [null, 'x'] }, 3.1, true] },
        failFast: false,
        parallelMax: 4,
      },
    },
  ]),
  'over outputs': run([
    plain,
    {
      ...plain,
      name: 'files',
      needs: [0],
      foreach: {
        source: { type: 'files', module: 0, output: 'parts' },
        failFast: true,
        parallelMax: 0,
      },
    },
    {
      ...plain,
      name: 'value',
      needs: [0],
      foreach: {
        source: { type: 'value', module: 0, output: 'list' },
        failFast: true,
        parallelMax: 0,
      },
    },
    {
      ...plain,
      name: 'param',
      foreach: { source: { type: 'param', param: 'films' }, failFast: true, parallelMax: 1 },
      cache: true,
    },
  ]),
};
