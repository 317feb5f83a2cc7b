/** The parts of the container driver that need no engine. `test/hosts/containers` has the rest. */
import assert from 'node:assert/strict';
import test from 'node:test';
import {
  expandImageName,
  type Engine,
} from '../../../src/executor/capabilities/container-engine.ts';
import { ReportFilter } from '../../../src/executor/drivers/container/report-filter.ts';
import { runArguments } from '../../../src/executor/drivers/container/run-arguments.ts';
import type { GpuDevice } from '../../../src/records/gpus.ts';

test('expands short image names the same way as Docker', () => {
  for (const [name, whole] of Object.entries({
    node: 'docker.io/library/node:latest',
    'node:22': 'docker.io/library/node:22',
    'team/tool': 'docker.io/team/tool:latest',
    'index.docker.io/node@sha256:ab': 'docker.io/library/node@sha256:ab',
    'localhost/a': 'localhost/a:latest',
    'registry:5000/a/b': 'registry:5000/a/b:latest',
  }))
    assert.equal(expandImageName(name), whole);
});

test('separates status reports from container output regardless of chunk boundaries', () => {
  const long = `\u001Etoken ${'x'.repeat(200)}\n`;
  const stream = Buffer.from(`a\u001Eto\u001Etoken start 7\nb${long}\u001Etoken exit 0\n\u001Et`);
  for (const size of [1, 2, 5, 13, 100, stream.length]) {
    let output = '';
    const reports: (readonly string[])[] = [];
    const filter = new ReportFilter(
      'token',
      (bytes) => (output += Buffer.from(bytes).toString()),
      (words) => reports.push(words),
    );
    for (let at = 0; at < stream.length; at += size) filter.write(stream.subarray(at, at + size));
    filter.end();
    assert.equal(output, `a\u001Etob${long}\u001Et`);
    assert.equal(reports.join(' '), 'start,7 exit,0');
  }
});

test('builds the user, mount and GPU arguments for each container engine', () => {
  const gpus = [{ vendor: 'nvidia', id: '2', path: '' }] as GpuDevice[];
  const request = { image: 'a', reference: 'a', options: [], volumes: ['./a,b:/data:ro'] };
  const argumentsOf = (name: Engine['name'], isRootless: boolean): string[] =>
    runArguments(
      { name, path: name, isRootless },
      { request, mark: 's/b-1', sharesFiles: true, network: [], gpus },
      { path: '/x', work: '/x/work' },
      '5:6',
    ).args.filter((argument) => /^--(?:user|gpus|device|mount.*data)/.test(argument));
  const mount = '--mount=type=bind,"source=/x/work/a,b",target=/data,readonly';
  assert.deepEqual(argumentsOf('docker', false), ['--user=5:6', mount, '--gpus="device=2"']);
  assert.equal(argumentsOf('docker', true)[0], '--user=0:0');
  assert.deepEqual(argumentsOf('podman', true), [
    '--userns=keep-id',
    '--user=5:6',
    mount,
    '--device=nvidia.com/gpu=2',
  ]);
});

test('a container gets the fixed path, and the engine gets the real path of a volume in it', () => {
  const volumes = ['/skein/work/a:/a', '/skeins:/skein/work/b'];
  const request = { image: 'a', reference: 'a', options: [], volumes };
  const { args } = runArguments(
    { name: 'docker', path: 'docker', isRootless: false },
    { request, mark: 's/b-1', sharesFiles: true, network: [], gpus: undefined },
    { path: '/x', work: '/x/work', fixedRoot: '/x' },
  );
  assert.deepEqual(
    args.flatMap((argument) => /source=(.*),target=(.*)/.exec(argument)?.slice(1).join(' ') ?? []),
    ['/x /x', '/x /skein', '/x/work/a /a', '/skeins /skein/work/b'],
  );
});

function optionsOf(engine: Partial<Engine>, options: string[], gpus?: GpuDevice[]): string {
  const request = { image: 'a', reference: 'a', options, volumes: [] };
  return runArguments(
    { name: 'docker', path: 'docker', isRootless: false, ...engine },
    { request, mark: 's/b-1', sharesFiles: true, network: [], gpus },
    { path: '/x', work: '/x/work' },
    '5:6',
    [6, 44, 2 ** 32 - 2],
  )
    .args.filter((argument) => /^--(?:group-add|runtime)/.test(argument))
    .join(' ');
}

test("the OS user's groups are passed only to container engines that support them", () => {
  const rootless = { name: 'podman', isRootless: true } as const;
  assert.equal(optionsOf({}, []), '--group-add=6 --group-add=44');
  assert.equal(optionsOf(rootless, []), '--group-add=keep-groups');
  assert.equal(optionsOf(rootless, ['--group-add=7']), '--group-add=7');
  assert.equal(
    optionsOf({ name: 'podman' }, ['--group-add=keep-groups']),
    '--group-add=keep-groups',
  );
  assert.equal(optionsOf({ name: 'podman' }, ['--userns=auto']), '');
  assert.equal(optionsOf({ hasOwnGroups: true }, []), '');
});

test("a Jetson uses NVIDIA's runtime only for modules with a GPU", () => {
  const gpus = [{ vendor: 'nvidia', id: '0', path: '' }] as GpuDevice[];
  assert.match(optionsOf({ needsNvidiaRuntime: true }, [], gpus), /--runtime=nvidia/);
  assert.doesNotMatch(optionsOf({ needsNvidiaRuntime: true }, [], []), /--runtime/);
  assert.doesNotMatch(optionsOf({}, [], gpus), /--runtime/);
});
