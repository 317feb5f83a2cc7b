/**
 * The web UI's HTTP client for the node that serves it. The response types are shared with the
 * server.
 */
import type { TriggerListJson } from '../../http/automation/trigger-views.ts';
import type { BlobFilesJson } from '../../http/views/blobs.ts';
import type {
  ActivityJson,
  JoinJson,
  NodeHistoryJson,
  NodeListJson,
  NodeLossJson,
  NodeWorkJson,
  StatusJson,
} from '../../http/views/cluster.ts';
import type { RunProgressJson } from '../../http/views/events.ts';
import type { ModuleExecutionsJson, ModuleJson, RunTableJson } from '../../http/views/runs.ts';
import type { ModuleDefinitionJson, RunPipelineJson } from '../../http/views/specs.ts';
import type { RunResultsJson } from '../../http/views/results.ts';
import type { ProblemJson } from '../../http/views/common.ts';
import type { RunListJson } from '../../http/views/run-lists.ts';
import type {
  ModuleExplanationJson,
  QueueExplanationJson,
  QueueJson,
  RunExplanationJson,
} from '../../http/views/queue.ts';

/** The response type of each endpoint in `paths`. */
export interface ApiResponses {
  readonly status: StatusJson;
  readonly nodes: NodeListJson;
  readonly work: NodeWorkJson;
  readonly history: NodeHistoryJson;
  readonly activity: ActivityJson;
  readonly loss: NodeLossJson;
  readonly join: JoinJson;
  readonly runs: RunListJson;
  readonly triggers: TriggerListJson;
  readonly table: RunTableJson;
  readonly progress: RunProgressJson;
  readonly results: RunResultsJson;
  readonly module: ModuleJson;
  readonly executions: ModuleExecutionsJson;
  readonly explanation: ModuleExplanationJson;
  readonly kept: RunExplanationJson;
  readonly queue: QueueJson;
  readonly waits: QueueExplanationJson;
  readonly files: BlobFilesJson;
  readonly told: ModuleDefinitionJson;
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
  triggers: () => 'triggers',
  runs: () => 'runs?limit=50',
  table: (run: string) => `runs/${encodeURIComponent(run)}/table`,
  results: (run: string) => `runs/${encodeURIComponent(run)}/results?partial=true`,
  progress: (run: string) => `runs/${encodeURIComponent(run)}/progress`,
  module: (run: string, module: string) =>
    `runs/${encodeURIComponent(run)}/modules/${encodeURIComponent(module)}?partial=true`,
  executions: (run: string, module: string) =>
    `runs/${encodeURIComponent(run)}/modules/${encodeURIComponent(module)}/executions`,
  explanation: (run: string, module: string) =>
    `runs/${encodeURIComponent(run)}/modules/${encodeURIComponent(module)}/explain`,
  kept: (run: string) => `runs/${encodeURIComponent(run)}/explain`,
  queue: () => 'queue',
  waits: () => 'queue/explain',
  files: (cid: string) => `blobs/${cid}/files`,
  told: (run: string, module: string) =>
    `runs/${encodeURIComponent(run)}/modules/${encodeURIComponent(module)}/spec`,
  pipeline: (run: string) => `runs/${encodeURIComponent(run)}/pipeline`,
} as const satisfies { readonly [name in keyof ApiResponses]: (...names: string[]) => string };

/**
 * The timeout for status requests. It is short, so that the web UI reports an unresponsive node
 * quickly instead of showing stale data.
 */
const SILENT_MS = 1500;
/**
 * The timeout for all requests except status requests. Some are forwarded to the leader and may
 * have to wait for an election.
 */
const ANSWER_MS = 20_000;

/** An error response from the node, with the node's message. */
export class ApiError extends Error {
  readonly status: number;
  readonly code: ProblemJson['code'];
  readonly hint: string;
  /**
   * Validation errors, each with its location in the request. The list is empty if the node
   * reported none.
   */
  readonly problems: readonly unknown[];

  constructor({ status, code, detail, hint = '', problems = [] }: RefusalInit) {
    super(detail);
    this.status = status;
    this.code = code;
    this.hint = hint;
    this.problems = problems;
  }
}

type RefusalInit = Pick<ProblemJson, 'status' | 'code' | 'detail' | 'hint' | 'problems'>;

/**
 * Converts an error response to an `ApiError`.
 * @param problem The parsed body, or undefined or null if the body was not a problem document from
 * the node.
 */
export function apiErrorOf(
  status: number,
  problem: RefusalInit | null | undefined,
  text = 'The node rejected the request without giving a reason',
): ApiError {
  return new ApiError(problem ?? { status, detail: text });
}

/**
 * How far the node's clock is ahead of the browser's, in ms. Relative times such as "5 s ago" use
 * the node's clock.
 */
let ahead = 0;

export function nodeNow(): number {
  return Date.now() + ahead;
}

/**
 * Sends a request to the node's API.
 * @throws ApiError on an error response, or TypeError if the node does not respond.
 */
export async function apiFetch(path: string, init: RequestInit = {}): Promise<Response> {
  const response = await fetch(`/api/v1/${path}`, init);
  const date = Date.parse(response.headers.get('date') ?? '');
  // The Date header has a resolution of one second, so small differences are ignored.
  if (Math.abs(date - Date.now() - ahead) > 1500) ahead = date + 500 - Date.now();
  if (response.ok) return response;
  const problem = (await response.json().catch(() => undefined)) as ProblemJson | undefined;
  throw apiErrorOf(response.status, problem, response.statusText);
}

export async function get<Name extends keyof ApiResponses>(
  name: Name,
  ...names: Parameters<(typeof paths)[Name]>
): Promise<ApiResponses[Name]> {
  const pathOf: (...parts: string[]) => string = paths[name];
  const response = await apiFetch(pathOf(...names), {
    signal: AbortSignal.timeout(name === 'status' ? SILENT_MS : ANSWER_MS),
  });
  return (await response.json()) as ApiResponses[Name];
}

/** Sends a POST request, such as `runs/RUN:cancel`, and returns the parsed response. */
export async function apiPost(
  path: string,
  body?: unknown,
  headers: Readonly<Record<string, string>> = {},
): Promise<unknown> {
  const response = await apiFetch(path, {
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
