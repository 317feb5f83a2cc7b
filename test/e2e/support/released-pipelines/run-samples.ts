/**
 * The program inside the sandbox. It starts a node of the given build, submits the samples on its
 * standard input with that build's command line, and prints their results.
 */
import assert from 'node:assert/strict';
import { execFile, execFileSync, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { dirname, join } from 'node:path';
import { json } from 'node:stream/consumers';
import type { AcceptedJson, RunJson } from '../../../../src/http/views/runs.ts';
import { until } from '../until.ts';
import { commitAll } from './checkout.ts';
import { getJson, NODE_URL, readResult, request, TOKEN, type Result } from './result.ts';
import type { Sample } from './samples.ts';
import { RECEIVER_URL, SECRETS, SHARE, SHARED_FILES, STAND_INS } from './surroundings.ts';

const RUN_MS_MAX = 180_000;
const EXIT_UNREACHABLE = 3;
const CONCURRENT_RUNS = 2;

assert.equal(process.execPath, '/runtime/node', 'this program must run in the sandbox');
const program = process.argv[2]!;
const samples = (await json(process.stdin)) as Sample[];
const uses = (pattern: RegExp): boolean =>
  samples.some(({ files, entry }) => pattern.test(files[entry]!));

prepareHost();
await startNode();
const results: Result[] = [];
const queue = samples.entries();
await Promise.all(
  Array.from({ length: CONCURRENT_RUNS }, async () => {
    for (const [index, sample] of queue)
      results[index] = await run(sample, `/tmp/samples/${index}/project`);
  }),
);
process.stdout.write(JSON.stringify(results), () => process.exit(0));

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, { mode: text.startsWith('#!') ? 0o755 : 0o644 });
}

function prepareHost(): void {
  process.umask(0o022);
  mkdirSync('/srv/shop', { recursive: true });
  for (const [name, text] of Object.entries(SHARED_FILES)) write(join(SHARE, name), text);
  write('/tmp/home/.gitconfig', '[user]\nname = Ada\nemail = ada@example.org\n');
  for (const [name, script] of Object.entries(STAND_INS))
    write(`/tmp/stand-ins/${name}`, `#!/bin/sh\n${script}\n`);
  for (const name of ['left', 'right']) {
    write(
      `/tmp/packages/${name}/package.json`,
      JSON.stringify({ name, version: '1.0.0', license: 'MIT' }),
    );
    write(`/tmp/packages/${name}/index.js`, `export default '${name}';\n`);
  }
  write('/tmp/videos/day/notes.txt', 'This is not a video.\n');
  const clip = '-v error -f lavfi -i testsrc=size=128x96:rate=2 -t 2 -g 2 -c:v mpeg4';
  execFileSync('ffmpeg', [...clip.split(' '), '/tmp/videos/day/clip.mov']);
  const { port, hostname } = new URL(RECEIVER_URL);
  createServer((_request, response) => response.end()).listen(Number(port), hostname);
}

async function startNode(): Promise<void> {
  const labels = ['gpu', 'ssd', 'rack=a', 'room=attic', 'shop'].flatMap((label) => [
    '--label',
    label,
  ]);
  const gpu = uses(/\bgpu: /) ? ['--gpu', 'demo:memory=48GB'] : [];
  const args = [
    '--name',
    'anser',
    '--no-mdns',
    '--slots',
    '4',
    '--tool',
    'gzip',
    ...labels,
    ...gpu,
    ...gpu,
    ...(uses(/share:/) ? ['--share', `lab=${SHARE}`] : []),
  ];
  spawn('node', [program, ...args], {
    env: {
      ...process.env,
      SKEIN_HTTP_TOKEN: TOKEN,
      PATH: `/tmp/stand-ins:${process.env['PATH']!}`,
    },
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  await until('the node is ready', async () => (await fetch(`${NODE_URL}/readyz`)).ok, RUN_MS_MAX);
  if (uses(/secrets/))
    for (const [name, value] of Object.entries(SECRETS))
      await send('PUT', `/secrets/${name}`, { value });
}

async function send(method: string, path: string, body: unknown): Promise<boolean> {
  return (await request(path, { method, body: JSON.stringify(body) })).ok;
}

async function run({ name, entry, files, params }: Sample, cwd: string): Promise<Result> {
  for (const [file, text] of Object.entries(files)) write(join(cwd, file), text);
  if (/\bgit\.\w/.test(files[entry]!)) commitAll(cwd);
  const args = [
    program,
    'run',
    entry,
    '--detach',
    '-o',
    'json',
    ...params.flatMap((param) => ['-p', param]),
  ];
  args.push('--request-key', randomUUID());
  // On a busy host, the command line may give up before the node responds.
  const [code, stdout, errors] = await until(
    `${name} is submitted`,
    () =>
      new Promise<false | [unknown, string, string]>((resolve) => {
        execFile('node', args, { cwd }, (error, out, err) =>
          resolve(error?.code !== EXIT_UNREACHABLE && [error ? error.code : 0, out, err]),
        );
      }),
    RUN_MS_MAX,
  );
  if (code !== 0)
    return { phase: 'refused', errors: stdout + errors, facts: { 'exit code': code } };
  const { runId } = JSON.parse(stdout) as AcceptedJson;
  if (/^ {2}confirm:/m.test(files[entry]!)) await approve(runId, files[entry]!);
  // The stream ends with the run. A run that takes too long is reported with its current phase.
  const events = await request(`/runs/${runId}/events`, {
    signal: AbortSignal.timeout(RUN_MS_MAX),
  });
  await events.text().catch(() => '');
  const { phase } = await getJson<RunJson>(`/runs/${runId}`);
  const usesPython = Object.keys(files).some((file) => file.endsWith('.py'));
  return readResult(runId, phase, usesPython);
}

/** Approves the module `confirm`, with a token for its first approver if it names any. */
async function approve(runId: string, pipeline: string): Promise<void> {
  const name = /approvers: \[(\w+)/.exec(pipeline)?.[1];
  let token = TOKEN;
  if (name !== undefined) {
    const body = JSON.stringify({ name, role: 'runner' });
    const created = await request('/tokens', { method: 'POST', body });
    ({ token } = (await created.json()) as { token: string });
  }
  const path = `/runs/${runId}/modules/confirm:approve`;
  await until(
    `run ${runId} is approved`,
    async () => (await request(path, { method: 'POST', body: '{}' }, token)).ok,
    RUN_MS_MAX,
  );
}
