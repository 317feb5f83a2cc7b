/** Reads what a run has produced, through routes that every release has. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { isUtf8 } from 'node:buffer';
import type { ModuleJson } from '../../../../src/http/views/runs.ts';

export const NODE_URL = 'http://127.0.0.1:8080';
export const TOKEN = 'the-token-of-the-node-in-the-sandbox';
/** Longer contents are compared by their digest. */
const SHOWN_BYTES_MAX = 20_000;

export interface Result {
  /** The phase of the run, or `refused`. */
  readonly phase: string;
  /** The errors of the command line or the modules. Their wording is not compared. */
  readonly errors: string;
  /** The phase, values, log and artifacts of each module, under keys such as `build: log`. */
  readonly facts: Readonly<Record<string, unknown>>;
}

export function request(path: string, init: RequestInit = {}): Promise<Response> {
  const headers = { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/json' };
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

export async function readResult(runId: string, phase: string): Promise<Result> {
  const { modules } = await getJson<{ modules: ModuleJson[] }>(`/runs/${runId}/modules`);
  const facts: Record<string, unknown> = {};
  for (const { name, values, files, ...module } of modules) {
    facts[`${name}: phase`] = module.phase;
    facts[`${name}: values`] = JSON.parse(withoutChance(JSON.stringify(values)));
    const log = await request(`/runs/${runId}/modules/${encodeURIComponent(name)}/log`);
    facts[`${name}: log`] = log.ok ? comparableLog(await log.text()) : log.status;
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
        );
    }
  }
  return { phase, facts, errors: modules.flatMap(({ error }) => error?.message ?? []).join('; ') };
}

function contentOf(path: string, stored: Buffer): string {
  const bytes = unpacked(path, stored);
  if (bytes.length <= SHOWN_BYTES_MAX && isUtf8(bytes)) return withoutChance(String(bytes));
  return createHash('sha256').update(bytes).digest('hex');
}

/** Archives record the times of their files, and Matroska files have a random ID. */
function unpacked(path: string, input: Buffer): Buffer {
  const through = (program: string, args: string): Buffer =>
    execFileSync(program, args.split(' '), { input, maxBuffer: 2 ** 26 });
  if (path.endsWith('.tgz')) return Buffer.concat([through('tar', 'tz'), through('tar', 'xzO')]);
  if (path.endsWith('.gz')) return through('gzip', '-d');
  if (path.endsWith('.mkv')) return through('ffmpeg', '-v error -i - -c copy -f framecrc -');
  return input;
}

function comparableLog(text: string): string {
  return (
    withoutChance(text)
      // An idempotency key is opaque, and belongs to one run.
      .replaceAll(/(?<=^publish --key )\S+/gm, 'KEY')
      // A module gets whichever of the two GPUs is free first.
      .replaceAll(/(?<= on GPU )[01]$/gm, '0 OR 1')
      // `ls -l` shows the size of an archive with times in it, its own time and a working directory.
      .replaceAll(/\d+ \w{3} +\d+ \d\d:\d\d \S+(?=\/in\/)/g, 'SIZE TIME DIRECTORY')
      // The releases disagree on whether a service, here a web server, prints to its module's log.
      .replaceAll(/^127\.0\.0\.1 - - .*\n/gm, '')
  );
}

/** Replaces what differs between two runs on the same build. */
function withoutChance(text: string): string {
  return text
    .replaceAll(/\d{4}-\d\d-\d\dT[\d:.]+Z|(?:\w{3} \w{3} +\d+ )?\d\d:\d\d:\d\d/g, 'TIME')
    .replaceAll(/("durationMs": ?)\d+/g, '$10');
}
