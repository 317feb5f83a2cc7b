/**
 * Cache keys and request keys are derived from compiled modules, so the text that the compiler adds
 * to a command is a stored format. The expected values were computed by release 97e97275.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import test from 'node:test';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { encodeSpec } from '../../../src/protocol/spec-codec.ts';
import { TestCell } from './support/cells.ts';
import { platformText } from '../../../src/core/cell/rules/reuse/cache.ts';
import { legacyKeyOn } from '../../../src/upgrade/state/cache/legacy-key.ts';

const services = {
  db: { run: 'serve ${{ params.n }}', port: 'DB_PORT', timeout: '9s' },
  mail: { run: 'mail', ready: 'true' },
};

const released = [
  ['a plain command', { run: 'make' }, '26ed9102402165cf2ebd8ad0d5288ad3 101644f9ce07959b'],
  [
    'an expression',
    { run: 'make ${{ params.n }}' },
    'a3d4e801818c222bf19b51952cbd78f9 80ad6d9baf7cb08c',
  ],
  [
    'a working directory',
    { run: 'make', 'working-directory': 'a "b"' },
    'a6e2baffab87299d7468734d303f1647 d5917083ce363d4f',
  ],
  [
    'a #! line',
    { run: '#!/usr/bin/python3\nprint(1)\n' },
    'bebab233a5b1d8d010cf400480296fec 3bb8c386323ff4fc',
  ],
  [
    'a shell',
    { run: 'print(1)', shell: 'python' },
    '1211af362a0694af29d4670be3a857a1 b2f0e3eeab28ff5d',
  ],
  ['services', { run: 'make', services }, '2a022c5bc751b0ecf0fe86fb6afc2508 77c505d11ae5a2af'],
] as const;

for (const [what, written, expected] of released)
  test(`a module with ${what} has the same cache key and request identity as in released versions`, async () => {
    const text = JSON.stringify({
      name: 'identity',
      params: { n: { type: 'number', default: 1 } },
      modules: { a: { ...written, cache: true } },
    });
    const spec = await compileRun(await loadPipeline({ text, file: 'pipeline.json' }));
    const cell = new TestCell();
    const session = cell.open('a');
    const run = cell.submit(spec.modules);
    const record = cell.module(run, 0);
    const platform = platformText(
      cell.state.sessions.get(session)!.capabilities,
      record.requirement,
    );
    const key = legacyKeyOn(cell.state, record, platform);
    const request = createHash('sha256').update(encodeSpec(spec)).digest('hex').slice(0, 16);
    assert.equal(`${key} ${request}`, expected);
  });
