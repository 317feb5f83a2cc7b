/**
 * Edits a project several times. After each edit, a node that has all earlier runs must give the
 * same results as a node that has none.
 */
import { mkdirSync, mkdtempSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { Prng } from '../../sim/kernel/prng.ts';
import type { ModuleJson } from '../../src/http/views/runs.ts';
import { reversed } from './observers.ts';
import { edits, parameterFlags, pipelineText, randomProject, type Project } from './project.ts';
import { Runner, type Result } from './runner.ts';

const EDITS_PER_SEQUENCE = 3;
/** File times are exempt, so every file has the same one. */
const FILE_TIME = new Date('2020-01-01');

export interface Verdict {
  readonly seed: number;
  /** The number of reused results that were compared. */
  readonly reused: number;
  /** The edits and the differences that they led to, or '' if there were none. */
  readonly fault: string;
  readonly pipeline: string;
}

export async function* compareSeeds(
  seeds: readonly number[],
  program: string,
  hasStrict = true,
): AsyncGenerator<Verdict> {
  const root = mkdtempSync(join(tmpdir(), 'skein-reuse-'));
  const runners = [new Runner(program), new Runner(program)] as const;
  try {
    await Promise.all(runners.map((runner) => runner.start()));
    for (const seed of seeds) {
      const random = new Prng(`reuse ${seed}`);
      const project = randomProject(seed, random, hasStrict);
      yield await compareSequence(project, random, join(root, `${seed}/project`), runners);
    }
  } finally {
    await Promise.all(runners.map((runner) => runner.stop()));
    rmSync(root, { recursive: true, force: true });
  }
}

async function compareSequence(
  project: Project,
  random: Prng,
  directory: string,
  [warm, fresh]: readonly [Runner, Runner],
): Promise<Verdict> {
  const history: string[] = [];
  let faults: string[] = [];
  let reused = 0;
  /** Whether results may have been made with another pipeline file, which a resume ignores. */
  let hasOldPipeline = false;
  write(project, directory);
  let result = await warm.run(directory, parameterFlags(project));
  for (let round = 1; round <= EDITS_PER_SEQUENCE && faults.length === 0; round++) {
    const [title, edit] = random.pick(Object.entries(edits));
    const wantsResume = random.chance(0.3);
    const [pipeline, sources] = [pipelineText(project), sourcesOf(project)];
    edit(project, round, random);
    // A run of another pipeline cannot be resumed.
    const resume =
      wantsResume && project.name === result.run.name ? ['--resume', result.run.runId] : [];
    hasOldPipeline ||= pipelineText(project) !== pipeline;
    if (resume.length === 0 || sourcesOf(project) !== sources) hasOldPipeline = false;
    history.push(`${title}, then ${resume.length > 0 ? 'resume' : 'run'}`);
    write(project, directory);
    result = await warm.run(directory, [...parameterFlags(project), ...resume]);
    const count = result.run.moduleList.filter(({ phase }) => phase === 'cached').length;
    if (count === 0) continue;
    reused += count;
    const expected = await fresh.run(directory, parameterFlags(project));
    await fresh.forget(expected);
    const excused = [
      ...(resume.length > 0 ? excusedBy(result.messages) : []),
      ...(hasOldPipeline && project.source === '.' ? ['source', 'sizes'] : []),
    ];
    faults = differences(project, result, expected, excused);
  }
  const fault = faults.length === 0 ? '' : [...history, ...faults, result.messages].join('\n');
  return { seed: project.seed, reused, fault, pipeline: pipelineText(project) };
}

/** Describes the source files other than the pipeline file. */
function sourcesOf({ files, executable }: Project): string {
  const inside = [...files].filter(([path]) => !path.startsWith('../'));
  return JSON.stringify(inside.map(([path, text]) => [path, text, executable.has(path)]));
}

function write(project: Project, directory: string): void {
  rmSync(dirname(directory), { recursive: true, force: true });
  for (const [path, text] of new Map(project.files).set('pipeline.yaml', pipelineText(project))) {
    const file = join(directory, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text, { mode: project.executable.has(path) ? 0o755 : 0o644 });
    for (const each of [file, dirname(file)]) utimesSync(each, statSync(each).atime, FILE_TIME);
  }
}

/** Returns the observations whose changes `--resume` has said that it ignores. */
function excusedBy(report: string): string[] {
  const says = (pattern: string): boolean => RegExp(pattern).test(report);
  return [
    ...(says('ignore any change to: .*parameter') ? ['params'] : []),
    ...(says('ignore any change to: .*requires') ? ['env'] : []),
  ];
}

function differences(
  project: Project,
  actual: Result,
  expected: Result,
  ignored: readonly string[],
): string[] {
  const faults: string[] = [];
  const differing = new Set<string | undefined>();
  for (const { name, need, list } of project.modules) {
    const resultsIn = ({ run }: Result): ModuleJson[] =>
      run.moduleList.filter((each) => each.name.startsWith(list === 'none' ? name : `${name}[`));
    const [got, wanted] = [resultsIn(actual), resultsIn(expected)];
    if (got.length === 0 || got.length !== wanted.length)
      return [`${name} has ${got.length} results, and ${wanted.length} in a fresh run`];
    const excused = [...ignored];
    // A dependency's difference has already been reported or excused.
    if (differing.has(need))
      excused.push('needs', 'inputs', ...(list === 'upstream' ? ['item'] : []));
    for (const [at, { values, files, phase, name: item }] of got.entries()) {
      const other = wanted[at]!;
      if (other.phase !== 'succeeded') faults.push(`${item} is ${other.phase} in the fresh run`);
      const changed = Object.keys({ ...values, ...other.values }).filter(
        (key) => key !== 'digest' && !isDeepStrictEqual(values[key], other.values[key]),
      );
      if (changed.length > 0) differing.add(name);
      else if (files['seen']!.cid !== other.files['seen']!.cid)
        faults.push(`${item} has another artifact`);
      for (const key of changed.filter((each) => !excused.includes(reversed(each))))
        faults.push(
          `${item} (${phase}) differs in ${reversed(key)}:`,
          `  got   ${JSON.stringify(values[key])}`,
          `  fresh ${JSON.stringify(other.values[key])}`,
        );
    }
  }
  return faults;
}
