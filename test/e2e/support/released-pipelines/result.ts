/**
 * Reads what a run has produced, through routes that every release has. Results are stored, so they
 * must not depend on chance, on the host or on the versions of its programs.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { isUtf8 } from 'node:buffer';
import { rmSync, writeFileSync } from 'node:fs';
import type { ModuleJson } from '../../../../src/http/views/runs.ts';

export const NODE_URL = 'http://127.0.0.1:8080';
export const TOKEN = 'the-token-of-the-node-in-the-sandbox';
/** Longer texts are compared by their digest. */
const SHOWN_LENGTH_MAX = 600;
/** The significant digits of Python's numbers that are compared. */
const PYTHON_DIGITS = 6;

export interface Result {
  /** The phase of the run, or `refused`. */
  readonly phase: string;
  /** The errors of the command line or the modules. Their wording is not compared. */
  readonly errors: string;
  /**
   * The phase, values, log and artifacts of each module, under keys such as `build: log`. Empty
   * values and logs are left out.
   */
  readonly facts: Readonly<Record<string, unknown>>;
}

export function request(path: string, init: RequestInit = {}, token = TOKEN): Promise<Response> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  return fetch(`${NODE_URL}/api/v1${path}`, { ...init, headers });
}

export async function getJson<T>(path: string): Promise<T> {
  return JSON.parse(String(await getBytes(path))) as T;
}

async function getBytes(path: string): Promise<Buffer> {
  const response = await request(path);
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
  return Buffer.from(await response.arrayBuffer());
}

export async function readResult(
  runId: string,
  phase: string,
  usesPython: boolean,
): Promise<Result> {
  const comparable = (text: string): string => withoutChance(usesPython ? rounded(text) : text);
  const { modules } = await getJson<{ modules: ModuleJson[] }>(`/runs/${runId}/modules`);
  const facts: Record<string, unknown> = {};
  for (const { name, values, files, ...module } of modules) {
    facts[`${name}: phase`] = module.phase;
    if (Object.keys(values).length > 0)
      facts[`${name}: values`] = JSON.parse(comparable(JSON.stringify(values)));
    const log = await request(`/runs/${runId}/modules/${encodeURIComponent(name)}/log`);
    const printed = log.ok ? shortened(comparableLog(comparable(await log.text()))) : log.status;
    if (printed !== '') facts[`${name}: log`] = printed;
    for (const [output, file] of Object.entries(files)) {
      const listed =
        file.kind === 'tree'
          ? (await getJson<{ files: { path: string; cid: string }[] }>(`/blobs/${file.cid}/files`))
              .files
          : [{ path: file.name, cid: file.cid }];
      for (const { path, cid } of listed)
        facts[`${name}: artifact ${output}/${path}`] = contentOf(
          path,
          await getBytes(`/blobs/${cid}/content`),
          comparable,
        );
    }
  }
  return { phase, facts, errors: modules.flatMap(({ error }) => error?.message ?? []).join('; ') };
}

function contentOf(path: string, stored: Buffer, comparable: (text: string) => string): string {
  // The bytes depend on the compiler. The pipelines that build programs also run them.
  if (stored.toString('latin1', 0, 4) === '\x7FELF') return 'compiled code';
  if (/\.(?:mkv|mp4)$/.test(path)) return describeVideo(stored);
  const bytes = unpacked(path, stored);
  return isUtf8(bytes) ? shortened(comparable(String(bytes))) : digestOf(bytes);
}

function shortened(text: string): string {
  return text.length <= SHOWN_LENGTH_MAX ? text : digestOf(text);
}

function digestOf(content: string | Buffer): string {
  const digest = createHash('sha256').update(content).digest('hex').slice(0, 16);
  return `${Buffer.byteLength(content)} bytes with digest ${digest}`;
}

/** Compressed bytes depend on the version of gzip, and archives record the times of their files. */
function unpacked(path: string, input: Buffer): Buffer {
  const through = (program: string, args: string): Buffer =>
    execFileSync(program, args.split(' '), { input, maxBuffer: 2 ** 26 });
  if (path.endsWith('.tgz')) return Buffer.concat([through('tar', 'tz'), through('tar', 'xzO')]);
  if (path.endsWith('.gz')) return through('gzip', '-d');
  return input;
}

/** Returns the codec and the size of the picture. The bytes depend on the encoder and the CPU. */
function describeVideo(bytes: Buffer): string {
  const file = '/tmp/probed-video';
  writeFileSync(file, bytes);
  const args =
    '-v error -select_streams v:0 -show_entries stream=codec_name,width,height -of default=nw=1:nk=1';
  const found = execFileSync('ffprobe', [...args.split(' '), file], { encoding: 'utf8' });
  rmSync(file);
  return `video ${found.trim().replaceAll('\n', ' ')}`;
}

/** The last digits depend on the C library, and on Python's `sum`, which changed in 3.12. */
function rounded(text: string): string {
  return text.replaceAll(/\d+\.\d{9,}/g, (digits) => Number(digits).toPrecision(PYTHON_DIGITS));
}

function comparableLog(text: string): string {
  return (
    text
      // An idempotency key is opaque, and belongs to one run.
      .replaceAll(/(?<=^publish --key |^deploying with the key )\S+/gm, 'KEY')
      // A module gets whichever of the two GPUs is free first.
      .replaceAll(/(?<= on GPU )[01]$/gm, '0 OR 1')
      // `ls -l` shows the user, the size of an archive with times in it, a time and a working directory.
      .replaceAll(
        /(?<=^[-rwx]{10}).* \w{3} +\d+ \d\d:\d\d \S+(?=\/in\/)/gm,
        ' USER SIZE TIME DIRECTORY',
      )
      // `wc` prints the path of a table's file, which is in a working directory.
      .replaceAll(/\S+(?=\/in\/SKEIN_COLUMN_)/g, 'DIRECTORY')
      // The releases disagree on whether a service, here a web server, prints to its module's log.
      .replaceAll(/^127\.0\.0\.1 - - .*\n/gm, '')
  );
}

/** Replaces what differs between two runs on the same build, or between two hosts. */
function withoutChance(text: string): string {
  return text
    .replaceAll(
      /\d{4}-\d\d-\d\dT[\d:.]+Z|\w{3} \w{3} +\d+ [\d:]{8} \S+ \d{4}|\d\d:\d\d:\d\d/g,
      'TIME',
    )
    .replaceAll(/("durationMs": ?)\d+/g, '$10')
    .replaceAll(/(?<="sha256":")[\da-f]{64}/g, 'DIGEST OF COMPILED CODE');
}
