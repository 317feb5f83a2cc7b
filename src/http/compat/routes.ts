/**
 * Serves the job queue API and the distributed orchestration API of other systems, so that their
 * scripts work with only the address changed. See docs/reference/api/job-queue.md.
 */
import type { FastifyInstance } from 'fastify';
import { hintOf } from '../../error-hints.ts';
import { SkeinError } from '../../errors.ts';
import { acceptUntypedJson } from '../server/json-body.ts';
import type { Problem } from '../server/problem.ts';
import { inScope } from '../server/operation.ts';
import { agentOperations } from './agents.ts';
import { executionOperations } from './executions.ts';
import { jobOperations } from './jobs.ts';
import { orchestrationOperations } from './orchestration.ts';

/** The routes between a .NET orchestrator and its workers, which exchange serialised modules. */
const DOTNET_PATH = /^\/api\/(?:workers\/(?:register|heartbeat)|execution\/[\w-]{1,40})$/;

export const compatOperations = [
  ...inScope(setUpJobQueue, [...agentOperations, ...jobOperations]),
  ...inScope(setUpOrchestration, [...orchestrationOperations, ...executionOperations]),
];

function setUpJobQueue(scope: FastifyInstance): void {
  acceptUntypedJson(scope);
  formatErrors(scope, 'text/plain', (problem) => `${messageOf(problem)}\n`);
}

function setUpOrchestration(scope: FastifyInstance): void {
  acceptUntypedJson(scope);
  formatErrors(scope, 'application/json', (problem) =>
    JSON.stringify({ success: false, error: messageOf(problem), code: problem.code }),
  );
}

export function explainDotnetRoutes(app: FastifyInstance): void {
  app.addHook('onRequest', async ({ is404, url }) => {
    const [path = ''] = url.split('?');
    if (is404 && DOTNET_PATH.test(path))
      throw new SkeinError(
        'REQUEST_INVALID',
        `No such route: ${path}. To add a worker, start a node with \`skein --bootstrap HOST:9000\``,
        { status: 404, hint: 'Other programs register with POST /api/v1/workers.' },
      );
  });
}

/** Converts problem documents to the errors of an API. Their status and headers stay. */
function formatErrors(
  scope: FastifyInstance,
  type: string,
  format: (problem: Problem) => string,
): void {
  scope.addHook('onSend', async (_request, reply, payload) => {
    if (reply.statusCode < 400 || typeof payload !== 'string') return payload;
    reply.type(`${type}; charset=utf-8`);
    return format(JSON.parse(payload) as Problem);
  });
}

function messageOf({ code, detail, hint }: Problem): string {
  // The general hint names a flag of the command line.
  if (code === 'PARAM_INVALID' && hint === hintOf(code))
    return `${detail}\nA job's \`parameters\` or \`config\` must match the \`params\` of its registered pipeline.`;
  return hint === undefined ? detail : `${detail}\n${hint}`;
}
