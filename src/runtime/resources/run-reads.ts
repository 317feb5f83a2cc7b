/** Lists, shows and explains runs and their modules. */
import { requireValues } from '../../core/cell/state/packs/unavailable.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import type {
  ModuleExplanation,
  ReadOptions,
  RunListOptions,
  RunList,
  RunSummary,
  RunView,
} from '../api.ts';
import { STRONG, type ClusterClient, type Resource } from '../client/cluster-client.ts';
import { promised } from '../client/promised.ts';
import { withChangedFiles } from '../client/views/changed-files.ts';
import { withGossip, withoutLeader } from '../client/views/explanations.ts';
import { nodeViews } from '../client/views/node-views.ts';
import { listOfViews } from '../client/views/run-list.ts';
import type { NodeRuntime } from '../node-runtime.ts';
import type { AnswerOf, RowAnswerOf } from '../client/queries.ts';
import { LazyAnswer, type Lazy } from '../client/views/lazy-answer.ts';
import type { LazyRunResults } from '../client/views/results.ts';
import type { LazyRunView } from '../client/views/views.ts';
import { withListedFiles } from './reproduction.ts';

/** A run with more modules than this is read from the local replica, even if that means waiting. */
const LARGE_RUN_MODULES = 1000;

type Use<View, T> = (view: View) => T | PromiseLike<T>;

export function runReadsApi(client: ClusterClient, runtime: NodeRuntime) {
  /** Only the lookup needs the requested consistency, because no later read sees an older state. */
  async function readLazily<Name extends 'run' | 'results'>(
    name: Name,
    run: string,
    options: ReadOptions,
  ): Promise<AnswerOf<Name> | RowAnswerOf<Name>> {
    const { runId, modules } = await client.summary(run, options);
    const isLarge = modules.total > LARGE_RUN_MODULES;
    try {
      // The read is not aborted, because nobody would close its answer.
      return await promised(undefined, (done) => runtime.readLazily(name, runId, isLarge, done));
    } catch (error) {
      if (!isSkeinError(error, 'RUN_NOT_FOUND')) throw error;
      // After a merge, the replica of the new cell may not have the run yet.
      return client.read(name, runId, { ...STRONG, signal: options.signal });
    }
  }

  return {
    summary: (run, options) => client.summary(run, options),
    spec: (run, options) => client.read('spec', run, options),
    table: (run, options) => client.read('table', run, options),
    progress: async (run, signal) => (await client.readFromLeader('progress', run, signal)).answer,
    executions: async (run, module, signal) =>
      (await client.readFromLeader('executions', { run, module }, signal)).answer,

    async runs({ limit = 0, phase, ...options } = {}) {
      return (await client.read('runs', { limit, phase: phase ?? '' }, options)) as RunSummary[];
    },

    async runList({ signal, consistency, git, ...list }) {
      const options = { signal, consistency };
      if (git === undefined) {
        const found = (await client.read(
          'runs',
          { limit: 0, phase: '', list },
          options,
        )) as RunList;
        // A node of level 10 ignores `triggers` and `state`, and its answer has no `states`.
        if ((list.triggers ?? list.state) === undefined || found.states !== undefined) return found;
      }
      // The query has no filter for Git facts, so this node applies the filters.
      const all = (await client.read('runs', { limit: 0, phase: '' }, options)) as RunSummary[];
      return listOfViews(git === undefined ? all : all.filter((run) => hasGit(run, git)), list);
    },

    run: (run, options) => readRun(client, run, options),

    /** Like `run`, but the modules may be built on demand until the result of `use` has settled. */
    async withRun<T>(run: string, options: ReadOptions, use: Use<LazyRunView, T>): Promise<T> {
      const view = await readLazily('run', run, options);
      if (view instanceof LazyAnswer) return useOnce(view, options, use);
      if (options.partial !== true) requireValues(view.moduleList);
      return use(view);
    },

    /** The same for `results`. */
    async withResults<T>(
      run: string,
      options: ReadOptions,
      use: Use<LazyRunResults, T>,
    ): Promise<T> {
      const results = await readLazily('results', run, options);
      if (results instanceof LazyAnswer) return useOnce(results, options, use);
      if (options.partial !== true) requireValues(results.rows);
      return use(results);
    },

    async moduleOf(run, module, options = {}) {
      const { skipsAdvice = false } = options;
      const view = await client.read('module', { run, module, skipsAdvice }, options);
      if (options.partial !== true) requireValues([view]);
      return view;
    },

    /** Describes what a module's node gave it, apart from secrets. */
    async reproduction(run: string, module: string, signal?: AbortSignal) {
      const claim = await client.read('pastClaim', { run, module }, { signal });
      if ('refusal' in claim) throw new SkeinError('REQUEST_INVALID', claim.refusal);
      return withListedFiles(runtime, claim, signal);
    },

    async results(run, options = {}) {
      const { runId } = await client.summary(run, options);
      const results = await client.read('results', runId, options);
      if (options.partial !== true) requireValues(results.rows);
      return results;
    },

    async explain(run, module, signal) {
      const { answer: found, led } = await client.readFromLeader(
        'explainModule',
        { run, module },
        signal,
      );
      const { context, blobs } = runtime;
      const named = await promised<ModuleExplanation>(signal, (done) =>
        withChangedFiles(context, blobs, found, (result) => done(undefined, result)),
      );
      const whole = withGossip(named, nodeViews(runtime));
      return led ? whole : withoutLeader(whole);
    },

    async explainRun(run, signal) {
      const { answer: explained, led } = await client.readFromLeader('explainRun', run, signal);
      const nodes = nodeViews(runtime);
      const groups = explained.groups.map((group) => withGossip(group, nodes));
      return { ...explained, groups: led ? groups : groups.map(withoutLeader) };
    },
  } satisfies Resource;
}

async function useOnce<Whole, Key extends keyof Whole, T>(
  answer: LazyAnswer<Whole, Key>,
  { partial }: ReadOptions,
  use: Use<Lazy<Whole, Key>, T>,
): Promise<T> {
  try {
    if (partial !== true) requireValues(answer.lackingValues);
    return await use(answer.value);
  } finally {
    answer.close();
  }
}

function hasGit({ git }: RunSummary, wanted: NonNullable<RunListOptions['git']>): boolean {
  if (git === undefined) return false;
  const { branch = git.branch, tag = git.tag, commit = '' } = wanted;
  return branch === git.branch && tag === git.tag && git.commit.startsWith(commit.toLowerCase());
}

export async function readRun(
  client: ClusterClient,
  run: string,
  options: ReadOptions = {},
): Promise<RunView> {
  const view = await client.read('run', run, options);
  if (options.partial !== true) requireValues(view.moduleList);
  return view;
}
