/** `skein run FILE --resume RUN`: reads the earlier run, and links the new run to its results. */
import { resolve } from 'node:path';
import { digestsOfFiles, filesOfParam } from '../../../core/cell/spec/files/files.ts';
import type {
  BlobFile,
  FilesRef,
  Json,
  ModuleSpec,
  RunSpec,
} from '../../../core/cell/spec/types.ts';
import { own } from '../../../core/lib/own.ts';
import { isSkeinError, SkeinError, usageError } from '../../../errors.ts';
import type { RunJson } from '../../../http/views/runs.ts';
import { paramsForRerun } from '../../../pipeline/compile/origin.ts';
import { withRenewedApprovals } from '../../../pipeline/compile/partial-runs/renewed-approvals.ts';
import { literal } from '../../../pipeline/expressions/renaming.ts';
import {
  FilesMissing,
  FilesProblem,
  findFiles,
} from '../../../pipeline/files/params/find-files.ts';
import type { Pipeline } from '../../../pipeline/model.ts';
import { withoutDefaults } from '../../../pipeline/params/computed-default.ts';
import { isFileType } from '../../../pipeline/params/given-files.ts';
import type { Client } from '../../../client/client.ts';
import { treeOf } from '../../../client/download/download.ts';
import { line, type CliIo } from '../../io.ts';
import { oneLine } from '../../output/format.ts';
import {
  planCheckpoints,
  planResume,
  staleRecord,
  staleResults,
  type ComparedRun,
  type EarlierRun,
  type Overrides,
  type Verdict,
} from '../../../pipeline/compile/partial-runs/resume-plan.ts';
import { checkEffects, checkpointLines, reportLines } from './report.ts';
import { editedSources } from './edited-sources.ts';
import { reuseLine } from './reuse-line.ts';
import { withCacheOverrides } from '../../../pipeline/compile/cache/cache-overrides.ts';
import type { DryRunJson } from '../../../http/views/dry-run.ts';
import { dryRunOf } from './dry-run.ts';
import { dependentsOf, reachable } from '../../../pipeline/compile/dependents.ts';
import { runWithFiles, reportUnavailable } from '../../client/available.ts';
import { withNamedRun } from '../../client/names/named-run.ts';
import type { HashedFiles } from '../../../io/blobs/hashed-files.ts';
import { updateTriggerCommand } from '../../../core/text/trigger-command.ts';
import { submittedTaskOf } from '../../../core/cell/spec/submitted-task.ts';
import { withJobLimits } from '../../../pipeline/jobs/with-job-options.ts';
import { largeInputOf } from '../../../core/cell/spec/input-file.ts';

export interface ResumeFlags {
  readonly resume?: string;
  readonly requestKey?: string | undefined;
  readonly rerun?: readonly string[] | undefined;
  readonly reuse?: readonly string[];
  /** The arguments of the command. */
  readonly words: readonly string[];
}

export class Resumption {
  readonly #io: CliIo;
  readonly #client: Client;
  #view: RunJson;
  #spec: RunSpec;
  readonly #overrides: Overrides;
  readonly #words: readonly string[];
  /** The current names of the earlier run's modules that had other names there. */
  readonly #renamed = new Set<string>();
  /** The lines that have been printed, because a submission may be prepared more than once. */
  readonly #printed = new Set<string>();

  /** @throws SkeinError RUN_NOT_FOUND, RUN_LIVE, RUN_SPEC_GONE */
  static async of(io: CliIo, client: Client, run: string, flags: ResumeFlags): Promise<Resumption> {
    const view = await withNamedRun({ io, client, flags }, run, 'only', (id) =>
      runWithFiles(client, id),
    );
    if (view.finishedAt === null)
      throw new SkeinError('RUN_LIVE', `--resume: run ${view.shortId} has not finished yet`, {
        hint: `Wait for it or cancel it first. To continue a paused run, use \`skein runs resume ${view.shortId}\`.`,
      });
    const spec = await client.call('GET /api/v1/runs/{run}/spec', { run: view.runId });
    reportUnavailable(io, view.moduleList, 'Those results cannot be reused.');
    return new Resumption(io, client, view, spec, flags);
  }

  private constructor(io: CliIo, client: Client, view: RunJson, spec: RunSpec, flags: ResumeFlags) {
    this.#io = io;
    this.#client = client;
    this.#view = view;
    this.#spec = spec;
    this.#words = flags.words;
    this.#overrides = { rerun: new Set(flags.rerun), reuse: new Set(flags.reuse) };
  }

  /** The trigger of the earlier run. A resumed run does the work of the same nominal time. */
  get trigger(): RunSpec['trigger'] {
    return this.#spec.trigger;
  }

  get largeInput(): FilesRef | undefined {
    return largeInputOf(this.#spec);
  }

  /** Says that the earlier run's trigger does not get the files of this run. */
  noteTriggerCopy(file: string): void {
    const { trigger, name, git } = this.#spec;
    // A followed repository has no copy.
    if (trigger === undefined || git?.event !== undefined) return;
    this.#print(
      `note: the trigger ${trigger.name} keeps its own copy of the files. If you have changed them, update it too: ${updateTriggerCommand(trigger.name, name, file)}`,
    );
  }

  /** The ref that a webhook's run fetched. It replaces the `ref` of a remote `source`. */
  get pushedRef(): string | undefined {
    const { trigger, git } = this.#spec;
    if (trigger?.kind !== 'webhook' || git === undefined) return undefined;
    if (git.branch !== '') return `refs/heads/${git.branch}`;
    return git.tag === '' ? undefined : `refs/tags/${git.tag}`;
  }

  /**
   * Returns the earlier run's values for the parameters that are not given. A file parameter gets
   * its original paths, so that the files are read again.
   */
  async params(
    { params }: Pick<Pipeline, 'params'>,
    given: Readonly<Record<string, Json>>,
  ): Promise<Readonly<Record<string, Json>>> {
    const taken: [string, Json][] = [];
    for (const [name, value] of Object.entries(paramsForRerun(this.#spec))) {
      const type = own(params, name)?.type;
      if (type === undefined || value === null || Object.hasOwn(given, name)) continue;
      if (!isFileType(type)) {
        // The pipeline provides a default again.
        if (this.#spec.given?.includes(name) !== false) taken.push([name, value]);
        continue;
      }
      const paths = own(this.#spec.paths, name)?.split('\n');
      // The earlier run used the default, which the pipeline provides again.
      if (paths?.[0] === '' && own(params, name)?.default != null) continue;
      // The compiler lists files on a share again.
      if (filesOfParam(this.#spec.params, name)?.share !== undefined) {
        taken.push([name, value]);
        continue;
      }
      const isHere = paths !== undefined && paths[0] !== '' && (await this.#exist(paths, type));
      this.#print(
        isHere
          ? `Reading parameter ${name} from ${paths.map((path) => resolve(this.#io.cwd, path)).join(', ')}`
          : `warning: parameter ${name} keeps the files of run ${this.#view.shortId}, because their local paths are ${paths === undefined ? 'unknown' : 'not found'}. Pass \`-p ${name}=PATH\` to use current files.`,
      );
      taken.push([name, !isHere ? value : type === 'file' ? paths[0]! : paths]);
    }
    const kept = Object.fromEntries(taken);
    const isRecorded = this.#spec.given !== undefined;
    return { ...(isRecorded ? kept : withoutDefaults(params, kept, this.#spec.git)), ...given };
  }

  #exist(paths: readonly string[], type: 'file' | 'files'): Promise<boolean> {
    return findFiles(paths, this.#io.cwd, type).then(
      () => true,
      (error: unknown) => {
        // Any other problem, such as an unreadable file, is reported when the files are read.
        if (error instanceof FilesProblem) return !(error instanceof FilesMissing);
        throw error;
      },
    );
  }

  /**
   * Adds the results to reuse to a compiled run, and prints them.
   * @param pipelineCid The CID of the pipeline file.
   * @param unsent The files of a dry run, which no node has.
   * @throws SkeinError OPTION_INVALID, MODULE_NOT_FOUND
   */
  async link(compiled: RunSpec, pipelineCid: string, unsent?: HashedFiles): Promise<RunSpec> {
    const spec = withJobLimits(compiled, this.#spec.jobLimits);
    const { runId, shortId } = this.#view;
    this.#useNamesOf(spec);
    this.#check(spec);
    this.#checkMap(spec);
    const filesOf = async (tree: FilesRef): Promise<readonly BlobFile[]> => {
      const { details: _details, ...plain } = tree;
      return (unsent?.treeOf(plain) ?? (await treeOf(this.#client, plain))).files as BlobFile[];
    };
    const earlier = {
      ...successesOf(this.#view),
      stale: staleResults(this.#spec, reusedIn(this.#view)),
      edited: await editedSources(spec, this.#spec, { pipelineCid, filesOf }),
      ...(await this.#compared(this.#spec)),
    };
    this.#checkUnreached(spec, earlier);
    const verdicts = this.#plan(await this.#compared(spec, unsent), earlier);
    const keeping = reuseLine(this.#words, shortId, verdicts);
    checkEffects(verdicts, shortId, this.#overrides, keeping);
    const stale = staleRecord(verdicts);
    const modules = verdicts.flatMap(({ entry }) => entry ?? []);
    const renamed = modules.some(({ module }) =>
      [module, ...spec.modules[module]!.needs].some((at) =>
        this.#renamed.has(spec.modules[at]!.name),
      ),
    );
    const continued = planCheckpoints(spec, earlier, this.#overrides);
    const checkpoints = continued.flatMap(({ entry }) => entry ?? []);
    const repeated = spec.modules.flatMap(({ name }, at) =>
      this.#overrides.rerun.has(name) ? [at] : [],
    );
    const resumes = {
      run: runId,
      modules,
      ...(stale && { stale }),
      ...(renamed && { renamed }),
      ...(checkpoints.length > 0 && { checkpoints }),
      // Without this list, the leader takes a missing entry for a request to repeat the module.
      repeated,
    };
    const rerun = [...this.#overrides.rerun, ...this.#unreplaced(spec)];
    const linked = { ...withCacheOverrides(spec, { rerun }), resumes };
    const predicted = modules.length === 0 ? [] : await this.#predict(linked);
    for (const text of reportLines(verdicts, shortId, keeping, predicted)) this.#print(text);
    for (const text of checkpointLines(continued)) this.#print(text);
    return linked;
  }

  #plan(now: ComparedRun, earlier: EarlierRun): Verdict[] {
    const verdicts = planResume(now, earlier, this.#overrides);
    const { moduleList } = this.#view;
    const renewed = withRenewedApprovals(now.spec, verdicts, moduleList, this.#overrides);
    return renewed === undefined ? verdicts : planResume(now, earlier, renewed);
  }

  /** Asks the cluster what it would reuse. Returns undefined if it cannot tell. */
  async #predict(spec: RunSpec): Promise<DryRunJson['modules'] | undefined> {
    try {
      // The run resolves its packages anyway, and should not wait for that twice.
      return (await dryRunOf(this.#client, spec, { resolve: 'false' })).modules;
    } catch (error) {
      if (!isSkeinError(error)) throw error;
      return undefined;
    }
  }

  /** Returns the modules that should have replaced their cached results, and did not succeed. */
  #unreplaced({ modules }: RunSpec): string[] {
    const { noCache, repeats = [], modules: earlier } = this.#spec;
    // Their dependents may have had to follow them.
    const behind = reachable(
      new Map(repeats.map(({ module }) => [module, true])),
      dependentsOf(earlier, ({ needs }) => needs),
    );
    const named = new Set(Array.from(behind.keys(), (at) => earlier[at]!.name));
    const unfinished = new Set(
      this.#view.moduleList
        .filter(({ phase }) => phase !== 'succeeded' && phase !== 'cached')
        .map(({ name, item }) => item?.of ?? name),
    );
    return modules
      .filter(({ name, cache }) => cache && unfinished.has(name) && (noCache ?? named.has(name)))
      .map(({ name }) => name);
  }

  /**
   * Replaces each `legacyName` in the earlier run with the module's name. A renamed module
   * would otherwise count as new, and repeat its side effects.
   */
  #useNamesOf({ modules }: RunSpec): void {
    const names = new Map(modules.map(({ name, legacyName = name }) => [legacyName, name]));
    for (const { name } of modules) names.delete(name);
    if (names.size === 0) return;
    const current = (name: string): string => names.get(name) ?? name;
    for (const { name } of this.#spec.modules)
      if (names.has(name)) this.#renamed.add(current(name));
    this.#spec = {
      ...this.#spec,
      modules: this.#spec.modules.map((module) => withNames(module, current)),
    };
    const moduleList = this.#view.moduleList.map(({ name, item, ...rest }) => ({
      ...rest,
      name: current(name),
      item: item && { ...item, of: current(item.of) },
    }));
    this.#view = { ...this.#view, moduleList };
  }

  #check({ name, modules }: RunSpec): void {
    if (name !== this.#spec.name)
      throw usageError(
        `--resume: run ${this.#view.shortId} belongs to the pipeline ${this.#spec.name}, not ${name}`,
        'Find the run with `skein runs list`.',
      );
    const { rerun, reuse } = this.#overrides;
    const names = new Set(modules.map((module) => module.name));
    for (const module of [...rerun, ...reuse]) {
      if (!names.has(module))
        throw new SkeinError('MODULE_NOT_FOUND', `The pipeline has no module ${module}`, {
          hint: '`--rerun` and `--reuse` take the name of a whole module, not of an item.',
        });
      if (rerun.has(module) && reuse.has(module))
        throw new SkeinError('OPTION_INVALID', `${module} is named in both --rerun and --reuse`);
    }
  }

  /** A file of tasks does not have the inputs of a `map`, so its task would run once without any. */
  #checkMap(spec: RunSpec): void {
    const isMap = (run: RunSpec): boolean => submittedTaskOf(run)?.foreach?.source.type === 'list';
    if (isMap(this.#spec) && !isMap(spec) && spec.given?.includes('input') !== true)
      throw usageError(
        `--resume: run ${this.#view.shortId} is a \`map\`, whose inputs are not in the file`,
        `Call \`map\` again, or repeat its failed items with \`skein runs rerun ${this.#view.shortId} --failed\`.`,
      );
  }

  /**
   * Refuses to repeat an effectful module whose success is in a still earlier run, because the
   * resumed run ended before it took that result over.
   */
  #checkUnreached({ modules }: RunSpec, { successes }: EarlierRun): void {
    const { resumes } = this.#spec;
    if (resumes?.isRerun === true) return;
    const names = new Set(modules.map(({ name }) => name));
    for (const { module, items } of resumes?.modules ?? []) {
      const { name, effectful } = this.#spec.modules[module]!;
      const expected = items?.filter((item) => item !== 0).length ?? 1;
      if (!effectful || !names.has(name) || this.#overrides.rerun.has(name)) continue;
      if ((successes.get(name)?.size ?? 0) >= expected) continue;
      const [first] = resumes!.run.split('-');
      throw usageError(
        `--resume: ${name} is effectful and succeeded in run ${first}, but run ${this.#view.shortId} does not have that result`,
        `Use \`--resume ${first}\`, or name the module in \`--rerun\` to repeat it.`,
      );
    }
  }

  async #compared(
    spec: RunSpec,
    unsent?: HashedFiles,
  ): Promise<Pick<EarlierRun, 'spec' | 'files'>> {
    const files = new Map<string, readonly string[]>();
    for (const { foreach } of spec.modules) {
      if (foreach?.source.type !== 'param' || files.has(foreach.source.param)) continue;
      const ref = filesOfParam(spec.params, foreach.source.param)!;
      // The plain list has the order of the items, and the details add the modes.
      const { details, ...plain } = ref;
      const list = (unsent?.treeOf(plain) ?? (await treeOf(this.#client, plain))).files;
      const detailed =
        details === undefined
          ? list
          : (unsent?.treeOf(ref) ?? (await treeOf(this.#client, ref))).files;
      const byPath = new Map(detailed.map((file) => [file.path, file]));
      files.set(
        foreach.source.param,
        list.map((file) => digestsOfFiles([(byPath.get(file.path) ?? file) as BlobFile]).join()),
      );
    }
    return { spec, files };
  }

  #print(text: string): void {
    if (!this.#printed.has(text)) line(this.#io.stderr, text.replace(/\S.*/s, oneLine));
    this.#printed.add(text);
  }
}

/** Renames a module, and the dependencies that its expressions read. */
function withNames(module: ModuleSpec, current: (name: string) => string): ModuleSpec {
  const reference = (_match: string, quoted: string): string =>
    `needs[${literal(current(quoted.replaceAll("''", "'")))}]`;
  const text = JSON.stringify(module, (_key, value: unknown) =>
    typeof value === 'string' ? value.replaceAll(/\bneeds\['((?:[^']|'')*)'\]/g, reference) : value,
  );
  return { ...(JSON.parse(text) as ModuleSpec), name: current(module.name) };
}

function reusedIn({ moduleList }: RunJson): ReadonlySet<string> {
  const reused = moduleList.filter(({ phase, items }) => phase === 'cached' && items === null);
  return new Set(reused.map(({ name, item }) => item?.of ?? name));
}

function successesOf({
  moduleList,
}: RunJson): Pick<EarlierRun, 'successes' | 'movable' | 'finished'> {
  const movable = new Map<string, Set<number>>();
  const successes = new Map<string, Set<number>>();
  const finished = new Set(moduleList.map(({ name, item }) => item?.of ?? name));
  for (const { name, item, items, phase, indexUnread } of moduleList) {
    const module = item?.of ?? name;
    if (item !== null && indexUnread === true)
      movable.set(module, (movable.get(module) ?? new Set()).add(item.index));
    if (phase === 'succeeded' || phase === 'cached') {
      if (items === null)
        successes.set(module, (successes.get(module) ?? new Set()).add(item?.index ?? 0));
    } else if (phase !== 'skipped') finished.delete(module);
  }
  return { successes, movable, finished };
}
