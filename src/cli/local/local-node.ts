/** `--local`: runs a command against a private node that exists only for that command. */
import type { ChildProcess } from 'node:child_process';
import { resolve } from 'node:path';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { hintOf } from '../../error-hints.ts';
import { isSkeinError, SkeinError, usageError } from '../../errors.ts';
import type { Client } from '../../client/client.ts';
import type { EndpointFlags } from '../../client/connection/endpoints.ts';
import { newRequestKey } from '../../client/request-key.ts';
import { clientFor } from '../client/connect.ts';
import { line, type CliIo } from '../io.ts';
import { prepareCacheDirectory } from './cache-directory.ts';
import type { SaveReport, SaveRequest, StartReport, StartRequest } from './private-node.ts';
import { spawnNode } from './spawn-node.ts';
import type { FlagsOf, OptionRow } from '../flags.ts';

export type LocalFlags = EndpointFlags &
  FlagsOf<ReturnType<typeof localOption>> & { readonly cacheDir?: string | undefined };

/** The run that `prepareLocalRun` has prepared each client's private node for. */
const preparedRuns = new WeakMap<Client, RunSpec>();

/** @param conflicts The command's options that need a node which outlives the command. */
export function localOption(...conflicts: string[]): Record<'--local', OptionRow> {
  const help =
    'Start a private node on this host for this command only, instead of using a cluster';
  return { '--local': { help, conflicts: ['api', 'dataDir', 'tlsFingerprint', ...conflicts] } };
}

/** Calls `work` with a client of the private node, or without `--local` of the cluster. */
export async function withClient<T>(
  io: CliIo,
  flags: LocalFlags,
  work: (client: Client) => Promise<T>,
): Promise<T> {
  if (flags.local !== true)
    return work(clientFor(io, flags)).catch((error: unknown) => {
      throw suggestingLocal(error);
    });
  const cacheDir = flags.cacheDir === undefined ? undefined : resolve(io.cwd, flags.cacheDir);
  if (cacheDir !== undefined) prepareCacheDirectory(cacheDir);
  const { child, ended } = io.takeNodeProcess?.() ?? spawnNode(io.env);
  try {
    const report = await new Promise<StartReport>((done) => {
      child.once('message', done);
      // If the request cannot be sent, the process has ended.
      if (child.connected) child.send({ env: io.env, cacheDir } satisfies StartRequest, () => {});
      void ended.then((message) => done({ code: 'API_UNREACHABLE', message }));
    });
    if ('code' in report)
      throw new SkeinError(report.code, `The node of --local did not start: ${report.message}`, {
        hint: 'It needs a writable temporary directory (TMPDIR) and the loopback interface.',
      });
    warn(io, report);
    const client = clientFor(io, { dataDir: report.dataDir });
    return await work(client).finally(async () => {
      const spec = preparedRuns.get(client);
      // A run that has failed or timed out may have results too.
      if (cacheDir !== undefined && spec !== undefined)
        warn(io, await saveCache(child, spec, ended));
    });
  } finally {
    if (child.connected) child.disconnect();
    await ended;
  }
}

function saveCache(
  child: ChildProcess,
  { modules }: RunSpec,
  ended: Promise<string>,
): Promise<SaveReport> {
  const usingSecrets = modules.flatMap(({ name, secrets = [] }) =>
    secrets.length > 0 ? [name] : [],
  );
  const lost = { warning: 'the cached results were not saved, because the node has stopped' };
  return new Promise((done) => {
    child.once('message', done);
    child.send({ usingSecrets } satisfies SaveRequest, (error) => error && done(lost));
    void ended.then(() => done(lost));
  });
}

function warn(io: CliIo, { warning }: SaveReport): void {
  if (warning !== undefined) line(io.stderr, `warning: ${warning}`);
}

function suggestingLocal(error: unknown): unknown {
  if (!isSkeinError(error, 'API_UNREACHABLE') || error.data['hint'] !== undefined) return error;
  const hint = `${hintOf(error.code)} To run on this host without a cluster, add --local.`;
  return new SkeinError(error.code, error.message, { ...error.data, hint }, { cause: error });
}

/**
 * Prepares the private node for a run. Its secrets are the environment variables of the same names.
 * @throws SkeinError if a secret is not set, or the run would wait for an answer that nobody can
 * send
 */
export async function prepareLocalRun(io: CliIo, client: Client, spec: RunSpec): Promise<void> {
  const waiting = spec.modules.find(({ wait }) => wait !== undefined && wait.kind !== 'duration');
  if (waiting !== undefined)
    throw usageError(
      `--local cannot run module ${waiting.name}, which waits for an ${waiting.wait!.kind}: no other command can reach the private node`,
      'Start a node with `skein`, or select other modules with --only.',
    );
  const remote = spec.modules.find(
    ({ action, condition }) => action.type === 'worker' && condition?.under !== 0,
  );
  if (remote !== undefined)
    throw usageError(
      `--local cannot run module ${remote.name}, because no HTTP worker can reach the private node`,
      'Start a node with `skein`, or select other modules with --only.',
    );
  // The private node inherits the variables that the key `secrets` names.
  const names = spec.modules.flatMap(({ secrets = [], variableSecrets = [] }) =>
    secrets.filter((name) => !variableSecrets.includes(name)),
  );
  for (const name of new Set(names)) {
    const value = io.env[name] ?? '';
    if (value === '')
      throw new SkeinError('SECRET_UNAVAILABLE', `The secret ${name} is not set`, {
        hint: `With --local, secrets come from the environment: export ${name}.`,
      });
    await client.call('PUT /api/v1/secrets/{secret}', {
      secret: name,
      body: { value },
      requestKey: newRequestKey(io.now()),
    });
  }
  preparedRuns.set(client, spec);
}
