/**
 * Checks reads of one run or trigger. A token with a scope reads only its own. The files of a
 * `skein exec` run with secrets are for its submitter and admins, because files are not masked. A
 * blob is found only by its CID, so hiding the references to a file hides the file.
 */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { hiddenFilesError } from '../../api/hidden-files.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { isLatest } from '../../core/cell/state/accessors.ts';
import { mappedLazily } from '../../core/lib/json-pieces.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import { secretNamesIn } from '../../pipeline/expressions/secret-references.ts';
import type { ModuleView, NodeApi, ReadOptions, RunSummary } from '../../runtime/api.ts';
import type { LazyRunView } from '../../runtime/client/views/views.ts';
import { callerOf } from './guard.ts';
import type { Caller } from './roles.ts';
import { mayReadTrigger, outOfScope, readableTriggers, subjectOf } from './token-scope.ts';

/** For this many runs of `skein exec`, a server remembers whether they use secrets. */
const KNOWN_RUNS_MAX = 1000;

const withHiddenFiles = new WeakSet<FastifyRequest>();

/** Adds the check. It replaces the name in the path by the ID that it has checked. */
export function checkReads(app: FastifyInstance, api: NodeApi): void {
  const known = new Map<string, boolean>();
  const mayHoldSecrets = async ({ runId, name }: RunSummary): Promise<boolean> => {
    if (name !== 'exec') return false;
    const result = known.get(runId) ?? (await isSecretExec(api, runId));
    if (known.size >= KNOWN_RUNS_MAX) known.clear();
    known.set(runId, result);
    return result;
  };
  app.addHook('preHandler', async (request) => {
    const declared = request.routeOptions.config.operationOf?.(request);
    const subject = declared && subjectOf(declared);
    if (subject === undefined) return;
    const caller = callerOf(request);
    const params = request.params as Record<typeof subject, string>;
    const checksFiles = declared!.operation.showsFiles === true && caller.role !== 'admin';
    if (caller.limits?.scope === undefined && !checksFiles) return;
    const { consistency } = request.query as { readonly consistency?: unknown };
    const options: ReadOptions = consistency === 'strong' ? { consistency } : {};
    if (subject === 'trigger') {
      params.trigger = await readableTrigger(api, caller, params.trigger);
      return;
    }
    const run = await readableRun(api, caller, params.run, options);
    params.run = run.runId;
    if (checksFiles && run.startedBy !== caller.name && (await mayHoldSecrets(run)))
      withHiddenFiles.add(request);
  });
}

/** Whether the response must not refer to the run's files. The operation must declare `showsFiles`. */
export function hidesFiles(request: FastifyRequest): boolean {
  return withHiddenFiles.has(request);
}

/** @throws SkeinError UNAUTHORISED if the run's files are hidden from the caller. */
export function requireFiles(request: FastifyRequest): void {
  if (hidesFiles(request)) throw hiddenFilesError();
}

export function moduleWithoutFiles(module: ModuleView): ModuleView {
  return { ...module, files: {} };
}

export function runWithoutFiles(run: LazyRunView): LazyRunView & { readonly filesHidden: true } {
  return {
    ...run,
    filesHidden: true,
    moduleList: mappedLazily(run.moduleList, moduleWithoutFiles),
  };
}

/** A run outside the scope gives the same error as one that does not exist. */
async function readableRun(
  api: NodeApi,
  caller: Caller,
  text: string,
  options: ReadOptions,
): Promise<RunSummary> {
  const triggers = readableTriggers(caller);
  if (triggers === undefined) return api.summary(text, options);
  const run = isLatest(text)
    ? (await api.runList({ ...options, limit: 1, triggers })).runs[0]
    : await api.summary(text, options).catch((error: unknown) => {
        if (!isSkeinError(error, 'RUN_NOT_FOUND')) throw error;
      });
  if (run && mayReadTrigger(caller, run.trigger?.name)) return run;
  throw new SkeinError(
    'RUN_NOT_FOUND',
    `No single run of ${triggers.join(', ') || 'a trigger'} matches ${JSON.stringify(text.slice(0, 100))}`,
    {
      hint: `The token ${caller.name} reads only the runs of its triggers. \`skein runs list\` shows them.`,
    },
  );
}

/** Returns the name or ID by which the handler finds the trigger. */
async function readableTrigger(api: NodeApi, caller: Caller, text: string): Promise<string> {
  const { name, id } = await api.triggers
    .get(text, { consistency: 'local' })
    .catch(() => ({ name: text, id: text }));
  if (!mayReadTrigger(caller, name)) throw outOfScope(caller.name, caller.limits!.scope!);
  return name === text ? text : id;
}

/** Without its specification, nothing shows that a command had no secrets. */
async function isSecretExec(api: NodeApi, runId: string): Promise<boolean> {
  try {
    const spec = await api.spec(runId);
    return spec.origin === undefined && readsSecrets(spec);
  } catch (error) {
    if (isSkeinError(error, 'RUN_SPEC_GONE')) return true;
    throw error;
  }
}

function readsSecrets({ modules }: RunSpec): boolean {
  return modules.some(({ env }) => secretNamesIn(Object.values(env)).length > 0);
}
