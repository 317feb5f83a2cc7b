/**
 * A real node: a `dist/node.js` process with its own data directory. Requests go through its Unix
 * socket.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { request } from 'node:http';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { httpTokenFor } from '../../../src/client/connection/http-token.ts';
import { socketPathOf } from '../../../src/io/paths.ts';
import type { StatusJson } from '../../../src/http/views/cluster.ts';
import { plainEnvironment } from '../../support/environment.ts';
import { MARK } from './processes.ts';

export const script = fileURLToPath(new URL('../../../dist/node.js', import.meta.url));
const ANSWER_MS = 10_000;
const ERRORS_LENGTH = 8000;

export interface LogLine {
  readonly time: string;
  readonly level: string;
  readonly event?: string;
  readonly msg?: string;
  readonly [key: string]: unknown;
}

export interface TestNodeInit {
  readonly name: string;
  readonly dataDir: string;
  readonly mark: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /**
   * The `node.js` to run.
   * @default script
   */
  readonly program?: string | undefined;
  /** The command that starts the node inside a network namespace. */
  readonly prefix?: readonly string[];
}

export interface Ended {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export interface Answer {
  readonly status: number;
  readonly body: unknown;
}

/**
 * These processes are killed when the test process exits. The nodes' supervisors then kill the
 * modules.
 */
const living = new Set<ChildProcess>();
process.on('exit', () => {
  for (const child of living) child.kill('SIGKILL');
});
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP'] as const)
  process.once(signal, () => process.exit(1));

/** Starts a process that is killed when this process exits. */
export function spawnTied(
  command: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv,
): ChildProcess {
  const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'], env });
  living.add(child);
  child.once('exit', () => living.delete(child));
  return child;
}

export class TestNode {
  /** Whether the node runs another program than this build, such as an earlier release. */
  readonly isOtherBuild: boolean;
  /** Whether the node may store the log, as a voter or a standby. */
  readonly mayVote: boolean;
  readonly name: string;
  readonly dataDir: string;
  readonly mark: string;
  readonly lines: LogLine[] = [];
  readonly exited: Promise<Ended>;
  ended: Ended | undefined;
  readonly #child: ChildProcess;
  readonly socketPath: string;
  readonly #env: Readonly<Record<string, string>>;
  #errors = '';

  constructor(init: TestNodeInit) {
    this.isOtherBuild = (init.program ?? script) !== script;
    this.mayVote = !init.args.some((arg) => ['--no-vote', '--exit-when-idle'].includes(arg));
    this.name = init.name;
    this.dataDir = init.dataDir;
    this.mark = init.mark;
    const env = { ...plainEnvironment(), ...init.env, SKEIN_LOG_FORMAT: 'json', [MARK]: init.mark };
    this.#env = { ...env, SKEIN_DATA_DIR: init.dataDir };
    this.socketPath = socketPathOf(init.dataDir, env);
    const [command = '', ...args] = [
      ...(init.prefix ?? []),
      process.execPath,
      init.program ?? script,
      ...init.args,
    ];
    this.#child = spawnTied(command, args, env);
    createInterface({ input: this.#child.stdout! }).on('line', (text) =>
      this.lines.push(readLine(text)),
    );
    this.#child.stderr!.on(
      'data',
      (chunk: Buffer) => (this.#errors = (this.#errors + chunk.toString()).slice(-ERRORS_LENGTH)),
    );
    this.exited = new Promise((resolve) => {
      this.#child.once('exit', (code, signal) => {
        this.ended = { code, signal };
        resolve(this.ended);
      });
    });
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  get alive(): boolean {
    return this.ended === undefined;
  }

  /** The node's stderr, which is empty unless something is badly wrong. */
  get errors(): string {
    return this.#errors;
  }

  /** The node's own token, which TCP clients need. The node must have started. */
  get token(): string {
    return httpTokenFor(this.#httpUrl, this.#env);
  }

  get #httpUrl(): URL {
    return new URL(String(this.event('node-started')!['httpUrl']));
  }

  /** Sends a request over TCP, with the node's own token. */
  fetch(path: string, init: RequestInit = {}): Promise<Response> {
    const headers = new Headers(init.headers);
    headers.set('authorization', `Bearer ${this.token}`);
    return fetch(new URL(path, this.#httpUrl), { ...init, headers });
  }

  kill(signal: NodeJS.Signals): void {
    if (this.alive) this.#child.kill(signal);
  }

  /** Returns the first log line with this event code at or after the time `from`. */
  event(name: string, from = 0): LogLine | undefined {
    return this.lines.find((line) => line.event === name && Date.parse(line.time) >= from);
  }

  status(): Promise<StatusJson> {
    return this.get<StatusJson>('/api/v1/status');
  }

  async get<T>(path: string): Promise<T> {
    const { status, body } = await this.ask('GET', path);
    if (status >= 300) throw new Error(`${this.name} ${path}: ${status} ${JSON.stringify(body)}`);
    return body as T;
  }

  /** Sends a request. Rejects if the connection breaks or the request times out. */
  ask(
    method: string,
    path: string,
    body?: unknown,
    headers: Readonly<Record<string, string>> = {},
    answerMs = ANSWER_MS,
  ): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const text =
        body === undefined ? undefined : typeof body === 'string' ? body : JSON.stringify(body);
      const sent = request(
        {
          socketPath: this.socketPath,
          host: 'localhost',
          method,
          path,
          agent: false,
          headers: {
            ...(text === undefined ? {} : { 'content-type': 'application/json' }),
            ...headers,
          },
        },
        (response) => {
          let answer = '';
          response.setEncoding('utf8');
          response.on('data', (chunk: string) => (answer += chunk));
          response.on('error', reject);
          response.on('end', () =>
            resolve({ status: response.statusCode ?? 0, body: parsed(answer) }),
          );
        },
      );
      sent.setTimeout(answerMs, () =>
        sent.destroy(new Error(`${this.name} did not answer ${path} in time`)),
      );
      sent.on('error', reject);
      sent.end(text);
    });
  }

  /** Returns the end of the node's log for a failure report. */
  story(): string {
    const lines = this.lines
      .slice(-40)
      .map((line) => `  ${line.time} ${line.level} ${line.event ?? ''} ${line.msg ?? ''}`);
    return [
      `${this.name} (pid ${this.pid}, ${this.ended === undefined ? 'alive' : JSON.stringify(this.ended)}):`,
      ...lines,
      this.#errors,
    ].join('\n');
  }
}

function readLine(text: string): LogLine {
  try {
    return JSON.parse(text) as LogLine;
  } catch {
    return { time: new Date().toISOString(), level: 'raw', msg: text };
  }
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}
