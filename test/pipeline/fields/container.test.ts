/** The `container` key of modules and services: what it compiles to, and what is refused. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { expectedDurations } from '../../../src/core/plan/durations.ts';
import { runWarnings } from '../../../src/pipeline/check/warnings.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { pipelineToJson } from '../../../src/pipeline/print/to-json.ts';

const load = (modules: object) =>
  loadPipeline({ text: JSON.stringify({ modules }), file: 'p.json' });
const compile = async (module: object) => compileRun(await load({ a: module }));

const whole = {
  strategy: { matrix: { image: ['a', 'b'] } },
  container: {
    image: '${{ matrix.image }}',
    options: `-u root --health-cmd "pg_isready -q" -e A='b c' -m \${{ format('{0} g', 1) }}`,
    volumes: './data:/data:ro',
  },
  services: {
    plain: { run: 'serve' },
    db: { container: 'postgres', 'container-port': 5432, env: { KEY: '${{ secrets.KEY }}' } },
  },
  run: 'true',
};

test('container settings compile to engine arguments and requirements, and survive serialisation', async () => {
  const { modules } = await compile(whole);
  const { container, serviceContainers, requires, secrets } = modules[0]!;
  assert.deepEqual(container?.options.slice(0, -1), [
    '-u',
    'root',
    '--health-cmd',
    'pg_isready -q',
    '-e',
    'A=b c',
    '-m',
  ]);
  assert.deepEqual(serviceContainers, [
    { service: 1, image: 'postgres', options: [], volumes: [], port: 5432 },
  ]);
  assert.deepEqual([requires.tools['container-engine'], secrets], ['*', ['KEY']]);
  const text = JSON.stringify(pipelineToJson(await load({ a: whole })));
  const again = await compileRun(await loadPipeline({ text, file: 'p.json' }));
  assert.deepEqual(again.modules, modules);
  assert.deepEqual([...expectedDurations(modules)], [3_000]);
});

test('rejects invalid container settings', async () => {
  const options = (text: string) => ({ container: { image: 'a', options: text } });
  const service = (db: object) => ({ env: { S: '${{ secrets.S }}' }, services: { db } });
  const cases: readonly (readonly [object, RegExp])[] = [
    [options('--pid=host'), /cannot contain `--pid`/],
    [options('--pid host'), /cannot contain `--pid`/],
    [options('-Pd'), /cannot contain `--detach`/],
    [options('--unknown=1 --restart always'), /cannot contain `--restart`/],
    [options('--name x'), /cannot contain `--name`/],
    [options('--memory'), /has no value for `--memory`/],
    [options('--privileged ubuntu'), /`ubuntu`, which is not an option/],
    [options('-u1001'), /cannot contain `--user 1001`/],
    [options('-e "A'), /quote that is not closed/],
    [{ container: '--privileged' }, /not a valid image name/],
    [{ container: {} }, /has no `image`/],
    [{ container: { image: 'a', volumes: ['./..:/up'] } }, /must be SOURCE:\/TARGET/],
    [{ container: '${{ secrets.S }}' }, /`secrets` is not available/],
    [{ env: { S: '${{ secrets.S }}' }, ...options('-e A=${{ env.S }}') }, /cannot read `env.S`/],
    [service({ container: '${{ env.S }}' }), /cannot read `env.S`/],
    [service({ run: 'x', env: { A: 1 } }), /`env` can only be used with `container`/],
    [{ container: 'a', run: undefined, call: 'f' }, /can only be used with `run` or `steps`/],
  ];
  for (const [module, message] of cases)
    await assert.rejects(compile({ run: 'true', ...module }), message);
});

test('warns about `docker run` in a command or a service', async () => {
  const warns = async (module: object): Promise<boolean> =>
    runWarnings(await compile(module)).some((text) => text.includes('use `container: IMAGE`'));
  assert.ok(await warns({ run: 'make\n  docker run --rm a' }));
  assert.ok(await warns({ steps: [{ run: 'cd a && podman run a' }] }));
  assert.ok(await warns({ services: { db: { run: 'docker run a' } }, run: 'true' }));
  assert.ok(!(await warns({ run: 'docker build . # for docker run' })));
});
