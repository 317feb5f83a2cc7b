/** Runs the command line of a version in this process, and catches the runs that it submits. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { createServer, request as forward, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Readable, Writable } from 'node:stream';
import { text as textOf } from 'node:stream/consumers';
import type { main as Main } from '../../../../src/cli/main.ts';
import type { RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { createNode } from '../../../../src/start/create-node.ts';
import { TerminalOutput } from '../../../../src/terminal/output.ts';
import { commitAll } from '../released-pipelines/checkout.ts';
import { SHARED_FILES } from '../released-pipelines/surroundings.ts';
import type { Request } from './requests.ts';

const TOKEN = 'the-token-of-released-requests';
const MODIFIED = new Date('2020-01-01T00:00:00Z');

/** The files that `PARAMS` expects in /tmp. They move to a temporary directory. */
const OUTSIDE_FILES = {
  'packages/left/package.json': '{}',
  'videos/day/clip.mov': 'This is not a video.\n',
  ...Object.fromEntries(Object.entries(SHARED_FILES).map(([name, text]) => [`lab/${name}`, text])),
};

export interface Submission {
  /** The run, and its older forms that the command line sends if the key is taken. */
  readonly specs: readonly RunSpec[];
  /** The output of the command line, which says why if it has submitted nothing. */
  readonly said: string;
}

/** Returns the submission of each request by its name. */
export async function compileRequests(
  main: typeof Main,
  requests: readonly Request[],
): Promise<Map<string, Submission>> {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'skein-requests-')));
  const startedIn = process.cwd();
  writeFiles(root, OUTSIDE_FILES);
  const anyPort = { port: 0, fixed: true };
  const node = await createNode({
    dataDir: join(root, 'node'),
    keyFile: join(root, 'key'),
    mdns: false,
    slots: 0,
    p2pHost: ['127.0.0.1'],
    p2pPort: anyPort,
    httpPort: anyPort,
    httpToken: TOKEN,
    shares: { lab: join(root, 'lab') },
  });
  const submitted: RunSpec[] = [];
  const proxy = await catchRuns(node.httpUrl, (body) => {
    const portable = body.replaceAll(process.cwd(), '/tmp/project').replaceAll(root, '/tmp');
    const { spec } = JSON.parse(portable) as { spec: RunSpec };
    submitted.push(withShortBundles(spec));
  });
  const api = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const env = { HOME: join(root, 'home'), SKEIN_API: api, SKEIN_HTTP_TOKEN: TOKEN };
  const results = new Map<string, Submission>();
  try {
    for (const [index, { name, args, files, stdin = '' }] of requests.entries()) {
      const cwd = join(root, String(index), 'project');
      writeFiles(cwd, files);
      // An example brings the files of its share.
      writeFiles(root, Object.fromEntries(Object.entries(files).filter(isOnShare)));
      if (/\bgit\.\w/.test(files[args[1]!] ?? '')) commitAll(cwd);
      // A TypeScript pipeline may resolve paths itself.
      process.chdir(cwd);
      let said = '';
      const output = new TerminalOutput(
        new Writable({
          write(chunk: Buffer, _encoding, done) {
            said += chunk.toString();
            done();
          },
        }),
      );
      await main({
        argv: args
          .map((arg) => arg.replace('=/tmp/', `=${root}/`))
          .toSpliced(1, 0, '--request-key', 'key'),
        io: {
          stdout: output,
          stderr: output,
          stdin: Readable.from([stdin]),
          env,
          cwd,
          now: Date.now,
          onSignal: () => () => undefined,
          ignoresHangup: false,
        },
        startNode: () => Promise.reject(new Error('a submission starts no node')),
      });
      results.set(name, { specs: submitted.splice(0), said });
    }
    return results;
  } finally {
    process.chdir(startedIn);
    proxy.close().closeAllConnections();
    await node.stop('now');
    rmSync(root, { recursive: true, force: true });
  }
}

function isOnShare([name]: readonly [string, string]): boolean {
  return name.startsWith('lab/');
}

function writeFiles(directory: string, files: Request['files']): void {
  for (const [name, text] of Object.entries(files)) {
    const path = join(directory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
    chmodSync(path, text.startsWith('#!') ? 0o755 : 0o644);
    utimesSync(path, MODIFIED, MODIFIED);
  }
}

/** Starts a proxy for a node, which reports each submitted run and says that its key is taken. */
async function catchRuns(nodeUrl: string, onRun: (body: string) => void): Promise<Server> {
  const proxy = createServer((request, response) => {
    const { method, url = '', headers } = request;
    if (method === 'POST' && url === '/api/v1/runs')
      return void textOf(request).then((body) => {
        onRun(body);
        response.writeHead(422, { 'content-type': 'application/problem+json' });
        response.end(JSON.stringify({ code: 'REQUEST_KEY_USED', detail: 'caught' }));
      });
    request.pipe(
      forward(nodeUrl + url, { method, headers }, (answer) =>
        answer.pipe(response.writeHead(answer.statusCode!, answer.headers)),
      ),
    );
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  return proxy;
}

/** Replaces the text of each bundle with its digest, which keeps the recordings small. */
function withShortBundles(spec: RunSpec): RunSpec {
  const bundles = Object.entries(spec.bundles).map(([name, bundle]) => [
    name,
    typeof bundle === 'string' ? createHash('sha256').update(bundle).digest('base64') : bundle,
  ]);
  return { ...spec, bundles: Object.fromEntries(bundles) as RunSpec['bundles'] };
}
