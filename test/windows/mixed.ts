/**
 * Tests dist/ in a cluster of a Windows node under Wine and the Linux node of an ordinary user, since
 * root ignores wrong permissions. It runs on Linux; test/windows/wine.sh starts it.
 */
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { dirname, join } from 'node:path';
import { until } from '../e2e/support/until.ts';

const WAIT_MS = 90_000;
const NOBODY = 65_534;
const NODE_FLAGS = '--no-mdns --p2p-host 127.0.0.1 --http-port 0 --slots 1'.split(' ');
const [windowsNode = '', root = ''] = process.argv.slice(2);
const program = join(import.meta.dirname, '../../dist/node.js');
const home = join(root, 'home');
const project = join(root, 'project');

type System = 'linux' | 'win32';

interface Started {
  readonly child: ChildProcess;
  readonly exited: Promise<unknown>;
  readonly output: () => string;
}

const started: Started[] = [];

function start(system: System, ...args: string[]): Started {
  // Node.js under Wine cannot write to a Unix pipe.
  const file = join(root, `${started.length}.log`);
  const log = fs.openSync(file, 'a');
  const options = { cwd: project, stdio: ['ignore' as const, log, log] };
  const env = { PATH: '/usr/bin:/bin', HOME: home, DOCKER_HOST: `unix://${root}/none.sock` };
  const child =
    system === 'win32'
      ? spawn('wine', [windowsNode, `Z:${program}`, ...args], options)
      : spawn(process.execPath, [program, ...args], { ...options, env, uid: NOBODY, gid: NOBODY });
  fs.closeSync(log);
  started.push({ child, exited: once(child, 'exit'), output: () => fs.readFileSync(file, 'utf8') });
  return started.at(-1)!;
}

async function outputOf({ child, output }: Started, exitCode = 0): Promise<string> {
  await until('the command exits', () => child.exitCode !== null, WAIT_MS);
  assert.equal(child.exitCode, exitCode, output());
  return output();
}

function skein(system: System, ...args: string[]): Promise<string> {
  return outputOf(start(system, ...args));
}

async function prints({ output }: Started, text: string): Promise<void> {
  await until(`"${text}" is printed`, () => output().includes(text), WAIT_MS);
}

function write(name: string, text: string): void {
  fs.mkdirSync(dirname(join(project, name)), { recursive: true });
  fs.writeFileSync(join(project, name), text);
}

function run(system: System, pipeline: object, ...args: string[]): Started {
  const file = `pipeline-${started.length}.json`;
  write(file, JSON.stringify(pipeline));
  return start(system, 'run', file, '--logs', ...args);
}

/** The Windows node runs functions, because bash cannot start `mkdir` under Wine 8. */
const FUNCTIONS = `import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';

function fill(directory) {
  mkdirSync(directory + '/bin', { recursive: true });
  writeFileSync(directory + '/bin/tool', '#!/bin/sh\\necho made on ' + process.platform + '\\n');
  writeFileSync(directory + '/data.txt', 'a\\r\\n');
}

export function build() {
  fill('dist');
}

export async function train({ signal }) {
  if (process.platform === 'linux') return console.log(String(execFileSync('state/bin/tool')));
  fill('state');
  console.log('state written');
  await once(signal, 'abort');
}`;

const onLinux = { requires: { os: 'linux' } };

const checks: Readonly<Record<string, () => Promise<void>>> = {
  'a Windows node joins a Linux node, and is not advised to install a service': async () => {
    const linux = start('linux', '--name', 'linux', '--profile', 'wifi', ...NODE_FLAGS);
    await prints(linux, 'leader-elected');
    const [invitation] = /skein1_\S+/.exec(await skein('linux', 'invite'))!;
    const advice = await skein('win32', 'join', invitation);
    assert.match(advice, /Start a node with/);
    assert.doesNotMatch(advice, /service/);
    const flags = ['--name', 'windows', '--no-vote', '--p2p-port', '0', ...NODE_FLAGS];
    await prints(start('win32', ...flags), 'session-opened');
  },
  'Linux can use the outputs of a Windows module, where source files keep their modes':
    async () => {
      write('dist/sent', '#!/bin/sh\n');
      const modules = {
        build: {
          requires: { os: 'win32' },
          uses: './functions.ts#build',
          outputs: { dist: 'dist' },
        },
        use: {
          ...onLinux,
          needs: 'build',
          inputs: { IN: '${{ needs.build.outputs.dist }}' },
          run: 'cd "$IN/dist"; stat -c "%n %a %s" data.txt sent; bin/tool',
        },
      };
      const text = await outputOf(run('linux', { source: 'dist', modules }));
      assert.match(text, /data.txt 644 3.*sent 644.*made on win32/s);
    },
  'Linux runs scripts that were submitted from Windows, and data keeps its CRLF': async () => {
    write('code/go', '#!/usr/bin/env bash\r\n. code/name.sh\r\necho "[$name]"\r\n');
    write('code/name.sh', 'name=source\r\n');
    write('code/data.csv', 'a\r\n');
    write('tools/bin/tool', '#!/bin/sh\necho "[parameter]"\n');
    const use = {
      ...onLinux,
      inputs: { IN: '${{ params.tools }}' },
      run: 'code/go; "$IN/bin/tool"; wc -c code/data.csv',
    };
    const pipeline = { source: 'code', params: { tools: { type: 'files' } }, modules: { use } };
    const text = await outputOf(run('win32', pipeline, '--param', 'tools=tools'));
    assert.match(text, /\[source\].*\[parameter\].*3 code\/data.csv/s);
    assert.match(text, /receive with LF: `code\/go`, `code\/name.sh`;/);
  },
  '`skein exec` on Windows runs a script on Linux, and names CRLF as the reason if it cannot':
    async () => {
      const exec = (script: string): Started =>
        start('win32', 'exec', '--node', 'linux', '--in', script, '--', script);
      assert.match(await outputOf(exec('tools/bin/tool')), /\[parameter\]/);
      assert.match(await outputOf(exec('code/go'), 127), /has Windows line endings/);
    },
  'Linux continues from the checkpoint of a Windows node': async () => {
    // This takes the only slot of the Linux node, so that the training starts on Windows.
    const wait = `echo slot taken; until [ -e '${project}/gate' ]; do sleep 0.2; done`;
    await prints(run('linux', { modules: { block: { ...onLinux, run: wait } } }), 'slot taken');
    const train = { uses: './functions.ts#train', checkpoint: 'state every 1s' };
    const training = run('linux', { modules: { train } });
    await prints(training, 'state written');
    await skein('win32', 'stop');
    write('gate', '');
    assert.match(await outputOf(training), /made on win32/);
  },
};

assert.ok(root !== '' && process.getuid?.() === 0, 'run test/windows/wine.sh as root');
for (const directory of [home, project]) {
  fs.mkdirSync(directory, { recursive: true });
  fs.chownSync(directory, NOBODY, NOBODY);
}
write('functions.ts', FUNCTIONS);
try {
  for (const [name, check] of Object.entries(checks)) {
    await check();
    console.log(`ok: ${name}`);
  }
} catch (error) {
  for (const { child, output } of started)
    if (child.exitCode === null) console.error(`${child.spawnargs.join(' ')}:\n${output()}`);
  console.error(error);
  process.exitCode = 1;
} finally {
  for (const { child } of started) child.kill('SIGKILL');
  await Promise.all(started.map(({ exited }) => exited));
}
