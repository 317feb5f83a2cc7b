/** Decides which steps `npm test` runs, and in which order. */
import { totalmem } from 'node:os';
import { isEndToEnd, type Kind } from './files.ts';
import { formatLane, halvesOf, type Lane } from './lanes.ts';
import type { Part } from './parts.ts';
import type { Step } from './step.ts';
import type { Tier } from './tiers.ts';

export const STEPS: Readonly<Record<Tier, readonly string[]>> = {
  quick: ['build', 'types', 'format:check', 'lint', 'knip', 'unit', 'e2e'],
  full: ['build', 'python', 'unit', 'check', 'e2e'],
};

/** The type checker and the linter are Go programs, which run faster with more memory. */
const GO_SETTINGS = totalmem() > 7 * 2 ** 30 ? { GOGC: '400', GOMEMLIMIT: '4GiB' } : {};

export interface Plan {
  /** The build deletes dist/, so it ends before any other step starts. */
  readonly build: Step | undefined;
  /** Steps that run alongside all stages. */
  readonly background: readonly Step[];
  /** Stages run one after another. The steps of a stage run in parallel. */
  readonly stages: readonly (readonly Step[])[];
}

function script(name: string, args: readonly string[] = [], label = name): Step {
  return { name: label, command: ['npm', 'run', '--silent', name, '--', ...args] };
}

export interface Selection {
  readonly tier: Tier;
  /** The names of the steps to run. */
  readonly names: readonly string[];
  /** The parts of the full tier to run. An empty list selects all of them. */
  readonly parts: readonly Part[];
  /** The programs that the step `check` runs. */
  readonly checks: readonly string[];
  readonly shard: Lane;
}

export function planTier({ tier, names, parts, checks, shard }: Selection): Plan {
  const filter = ['--tier', tier, ...parts.flatMap((part) => ['--part', part])];
  const ifSelected = (name: string, ...steps: Step[]): Step[] =>
    names.includes(name) ? steps : [];
  const unit = (kind: Kind, lanes: readonly Lane[]): Step[] =>
    lanes
      .map(formatLane)
      .flatMap((lane) =>
        ifSelected(
          'unit',
          script('unit', [...filter, '--kind', kind, '--lane', lane], `${kind} unit ${lane}`),
        ),
      );
  const check: Step = {
    name: 'check',
    command: ['sh', '-c', 'for p; do "$p" || failed=1; done; exit ${failed:-0}', 'sh', ...checks],
    env: { SKEIN: process.cwd() },
    detached: true,
  };
  const needsBuild = ['build', 'check', 'e2e'].some((name) => names.includes(name));
  const afterBuild = (step: Step): Step =>
    needsBuild ? { ...step, env: { TEST_BUILT: '1' } } : step;
  return {
    build: needsBuild ? script('build') : undefined,
    background: [...unit('timeless', halvesOf(shard)), ...unit('pipeline', [shard])],
    stages: [
      ...['types', 'format:check', 'lint', 'knip', 'python'].map((name) =>
        ifSelected(name, { ...script(name), env: GO_SETTINGS }),
      ),
      [
        ...unit('timed', halvesOf(shard)).map(afterBuild),
        ...(checks.length > 0 ? ifSelected('check', check) : []),
      ],
      ifSelected('e2e', afterBuild(script('e2e', [...filter, '--lane', formatLane(shard)]))),
    ],
  };
}

export function planFiles(files: readonly string[]): Plan {
  const unit = files.filter((file) => !isEndToEnd(file));
  const endToEnd = files.filter(isEndToEnd);
  return {
    build: endToEnd.length > 0 ? script('build') : undefined,
    background: [],
    stages: [
      unit.length > 0 ? [script('unit', unit)] : [],
      endToEnd.length > 0 ? [script('e2e', endToEnd)] : [],
    ],
  };
}

export function withoutBuild(plan: Plan): Plan {
  return { ...plan, build: undefined };
}
