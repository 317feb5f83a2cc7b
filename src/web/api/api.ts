/** What the page asks of the node that serves it. The types are those of the node's own answers. */
import type { BlobFilesJson } from '../../io/http/views/blobs.ts';
import type {
  ActivityJson,
  JoinJson,
  NodeHistoryJson,
  NodeListJson,
  NodeLossJson,
  NodeWorkJson,
  StatusJson,
} from '../../io/http/views/cluster.ts';
import type { RunProgressJson } from '../../io/http/views/events.ts';
import type { ModuleJson, RunTableJson } from '../../io/http/views/runs.ts';
import type { ModuleToldJson, RunPipelineJson } from '../../io/http/views/specs.ts';
import type { ProblemJson } from '../../io/http/views/common.ts';
import type { RunListJson } from '../../io/http/views/run-lists.ts';
import type {
  ModuleExplanationJson,
  QueueExplanationJson,
  QueueJson,
  RunExplanationJson,
} from '../../io/http/views/queue.ts';

/** Paths, by the answer that they give. */
export interface Answers {
  readonly status: StatusJson;
  readonly nodes: NodeListJson;
  readonly work: NodeWorkJson;
  readonly history: NodeHistoryJson;
  readonly activity: ActivityJson;
  readonly loss: NodeLossJson;
  readonly join: JoinJson;
  readonly runs: RunListJson;
  readonly table: RunTableJson;
  readonly progress: RunProgressJson;
  readonly module: ModuleJson;
  readonly explanation: ModuleExplanationJson;
  readonly kept: RunExplanationJson;
  readonly queue: QueueJson;
  readonly waits: QueueExplanationJson;
  readonly files: BlobFilesJson;
  readonly told: ModuleToldJson;
  readonly pipeline: RunPipelineJson;
}

export const paths = {
  status: () => 'status',
  nodes: () => 'nodes',
  work: (node: string) => `nodes/${encodeURIComponent(node)}/modules`,
  history: (node: string) => `nodes/${encodeURIComponent(node)}/history`,
  activity: () => 'activity',
  loss: (node: string) => `nodes/${encodeURIComponent(node)}/loss`,
  join: () => 'join',
  runs: () => 'runs?limit=50',
  table: (run: string) => `runs/${encodeURIComponent(run)}/table`,
  progress: (run: string) => `runs/${encodeURIComponent(run)}/progress`,
  module: (run: string, module: string) =>
    `runs/${encodeURIComponent(run)}/modules/${encodeURIComponent(module)}`,
  explanation: (run: string, module: string) =>
    `runs/${encodeURIComponent(run)}/modules/${encodeURIComponent(module)}/explain`,
  kept: (run: string) => `runs/${encodeURIComponent(run)}/explain`,
  queue: () => 'queue',
  waits: () => 'queue/explain',
  files: (cid: string) => `blobs/${cid}/files`,
  told: (run: string, module: string) =>
    `runs/${encodeURIComponent(run)}/modules/${encodeURIComponent(module)}/spec`,
  pipeline: (run: string) => `runs/${encodeURIComponent(run)}/pipeline`,
} as const satisfies { readonly [name in keyof Answers]: (...names: string[]) => string };

/** A node that does not tell its own status for so long is taken for gone: better said early than old news shown as new. */
const SILENT_MS = 1500;
/** Some answers come from the leader, after an election if need be. */
const ANSWER_MS = 20_000;

/** An answer that says no, in the words of the node. */
export class Refusal extends Error {
  readonly status: number;
  readonly hint: string;
  /** Places in what was sent, where they can be named. */
  readonly problems: readonly unknown[];

  constructor({ status, detail, hint = '', problems = [] }: RefusalInit) {
    super(detail);
    this.status = status;
    this.hint = hint;
    this.problems = problems;
  }
}

type RefusalInit = Pick<ProblemJson, 'status' | 'detail' | 'hint' | 'problems'>;

/** @param problem undefined or null when the answer was none of the node's. */
export function refusalOf(
  status: number,
  problem: RefusalInit | null | undefined,
  text = 'The node rejected the request without giving a reason',
): Refusal {
  return new Refusal(problem ?? { status, detail: text });
}

/** By how much the clock of the node is ahead of this browser's, ms: ages are told by the node's. */
let ahead = 0;

export function nodeNow(): number {
  return Date.now() + ahead;
}

/** @throws Refusal when the node says no, TypeError when it does not answer. */
export async function ask(path: string, init: RequestInit = {}): Promise<Response> {
  const response = await fetch(`/api/v1/${path}`, init);
  const date = Date.parse(response.headers.get('date') ?? '');
  // The header has whole seconds: a difference below that is none.
  if (Math.abs(date - Date.now() - ahead) > 1500) ahead = date + 500 - Date.now();
  if (response.ok) return response;
  const problem = (await response.json().catch(() => undefined)) as ProblemJson | undefined;
  throw refusalOf(response.status, problem, response.statusText);
}

export async function get<Name extends keyof Answers>(
  name: Name,
  ...names: Parameters<(typeof paths)[Name]>
): Promise<Answers[Name]> {
  const pathOf: (...parts: string[]) => string = paths[name];
  const response = await ask(pathOf(...names), {
    signal: AbortSignal.timeout(name === 'status' ? SILENT_MS : ANSWER_MS),
  });
  return (await response.json()) as Answers[Name];
}

/** Verbs such as `runs/RUN:cancel`. */
export async function tell(
  path: string,
  body?: unknown,
  headers: Readonly<Record<string, string>> = {},
): Promise<unknown> {
  const response = await ask(path, {
    method: 'POST',
    ...(body === undefined
      ? { headers }
      : {
          headers: { 'content-type': 'application/json', ...headers },
          body: JSON.stringify(body),
        }),
  });
  return response.json();
}
