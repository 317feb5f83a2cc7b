/**
 * Parses the simulator's command line. Each error quotes the invalid argument and describes the
 * expected form.
 */
import type { PartingMode } from '../faults/split-brain.ts';
import { suggest } from '../../src/pipeline/text/suggest.ts';
import { parseDuration } from '../../src/pipeline/text/units.ts';
import { mutants } from '../mutants/list.ts';
import { readDurations, type Durations } from '../own-pipeline/durations.ts';

export const USAGE = `Simulate a Skein cluster in virtual time and check its invariants.

Usage:
  npm run sim -- [options]            Run random pipelines under random faults
  npm run sim -- --scenario NAME      Run a scripted failure scenario
  npm run sim -- --pipeline FILE      Run your own pipeline under faults that you choose

Random simulations:
  --seed S             Use this seed (default 1)
  --seeds A..B         Run the seeds from A to B
  --sweep-minutes M    Run fresh seeds for M minutes of wall time, starting from --seed
  --nodes N            Simulate N nodes, from 1 to 1000 (default 5)
  --minutes M          Inject faults for M virtual minutes, then heal a majority (default 1)
  --no-faults          Keep the network and all nodes healthy
  --parting[=MODE]     Let the sides of long partitions continue independently and merge later;
                       basic omits laptops, removed runs, lost nodes and upgrades;
                       restores puts back older disk images in every seed
  --http-workers       Include HTTP workers in every seed, instead of one in four
  --batches            Include long lists of short items, so that modules are claimed ahead
  --every-node         Include modules that run on every node, and deadlines of runs
  --file-lists         Include long lists of submitted files, whose copies are spread over nodes
  --rows               Add stages over a table to every run, with independent rows
  --stored-jobs        Start jobs of deployed tasks, with small windows
  --slow-cpus          Include slow CPUs, and with --stored-jobs, large batches of jobs
  --triggers           Run only triggers, with drains, hanging jobs and long outages
  --basic              Omit awkward data and other later additions, as older regression seeds need
  --mutant NAME[,…]    Disable protocol rules, to verify that the checkers notice
  --keep-going         Continue after a failing seed
  --verbose            Print all options and counters, also for every seed of a range

Scenarios:
  --scenario NAME      Run this scenario; accepts --seed, --seeds, --mutant, --keep-going
                       and the output options
  --list[=WHAT]        Describe the scenarios (default), invariants or mutants;
                       "table" shows the scenarios and their mutants in Markdown

Your own pipeline:
  --pipeline FILE      Load a .yaml, .json or .ts pipeline, or its directory
  -p, --param K=V      Set a pipeline parameter (repeatable); only the number and size of files count
  --duration D         Set the duration of modules that declare none (default 1s);
                       name=10s sets one module, and x10 multiplies declared durations;
                       separate several values with commas
  --at 'TIME FAULT'    Inject a fault at TIME after the submission (repeatable);
                       the faults are cut, heal, kill, power, start, pause, sleep, resume, slow
  --script FILE        Read faults from a file, one per line
  --slots N            Give each node N CPU slots (default 2)
  --limit D            Stop if the run has not ended after this much virtual time
                       (default: 10m after the last fault, plus four times the work)

Output:
  --trace[=all]        Print the timeline; "all" adds reads and Raft events
  --html FILE          Write an HTML report that replays the simulation
                       (with several seeds, the first one that fails)
  --lines N            Print N timeline lines before a violation (default 30)
  --live FILE          Write the interactive simulator as a standalone HTML page
  -h, --help           Show this help

Examples:
  npm run sim -- --seed 7 --trace
  npm run sim -- --scenario blackout --html blackout.html
  npm run sim -- --pipeline pipeline.yaml --at '5s cut a,b|c,d,e' --at '20s heal'

Exit codes:
   0  No violation (with --pipeline, the run also succeeded)
   1  The run failed (--pipeline)
   2  Invalid arguments or file
   8  The run did not end within the limit (--pipeline)
  10  A node crashed unexpectedly
  11  Liveness violation: the cluster made no progress
  12  Safety violation, or an enabled fault never fired although it could have`;

export type TraceDetail = 'off' | 'on' | 'all';

const LISTS = ['scenarios', 'invariants', 'mutants', 'table'] as const;
export type ListName = (typeof LISTS)[number];

export interface PipelineArguments {
  readonly file: string;
  readonly params: Readonly<Record<string, string>>;
  readonly durations: Durations;
  /** The lines of the fault script, each with its source for error messages. */
  readonly faults: readonly { readonly source: string; readonly text: string }[];
  readonly scriptFile: string | undefined;
  readonly slots: number;
  /** Time limit in virtual ms, or undefined for the default. */
  readonly limitMs: number | undefined;
}

export interface MainArguments {
  readonly seeds: readonly string[];
  readonly sweepMinutes: number | undefined;
  readonly nodes: number;
  readonly minutes: number;
  readonly faults: boolean;
  readonly parting: PartingMode;
  readonly httpWorkers: boolean;
  readonly batches: boolean;
  readonly everyNode: boolean;
  readonly fileLists: boolean;
  readonly rows: boolean;
  readonly storedJobs: boolean;
  readonly slowCpus: boolean;
  readonly basic: boolean;
  readonly triggers: boolean;
  readonly mutants: readonly string[];
  readonly trace: TraceDetail;
  readonly html: string | undefined;
  /** File to write the interactive simulator to. If set, nothing is simulated. */
  readonly live: string | undefined;
  readonly lines: number;
  readonly keepGoing: boolean;
  readonly verbose: boolean;
  readonly help: boolean;
  /** Name of the scenario to run, or ''. */
  readonly scenario: string;
  readonly list: ListName | undefined;
  /** The user's pipeline, or undefined for random pipelines under random faults. */
  readonly pipeline: PipelineArguments | undefined;
}

/**
 * The kind of value that an option takes. `words` takes all arguments up to the next option, so
 * that `--at 20s heal` needs no quotes.
 */
type Takes = 'nothing' | 'value' | 'optional' | 'words';

type Mode = 'pipeline' | 'seeds' | 'scenario';

interface OptionSpec {
  readonly takes: Takes;
  readonly repeatable?: boolean;
  /**
   * The only mode in which the option is allowed. With the prefix `not-`, the only mode in which it
   * is rejected.
   */
  readonly mode?: Mode | 'not-pipeline' | 'not-scenario';
}

/** All options. A new option needs a line here, in `USAGE` and in `parseArguments`. */
const OPTIONS: Readonly<Record<string, OptionSpec>> = {
  '--seed': { takes: 'value' },
  '--seeds': { takes: 'value', mode: 'not-pipeline' },
  '--sweep-minutes': { takes: 'value', mode: 'seeds' },
  '--nodes': { takes: 'value', mode: 'not-scenario' },
  '--minutes': { takes: 'value', mode: 'seeds' },
  '--no-faults': { takes: 'nothing', mode: 'seeds' },
  '--parting': { takes: 'optional', mode: 'seeds' },
  '--http-workers': { takes: 'nothing', mode: 'seeds' },
  '--batches': { takes: 'nothing', mode: 'seeds' },
  '--every-node': { takes: 'nothing', mode: 'seeds' },
  '--basic': { takes: 'nothing', mode: 'seeds' },
  '--rows': { takes: 'nothing', mode: 'seeds' },
  '--stored-jobs': { takes: 'nothing', mode: 'seeds' },
  '--slow-cpus': { takes: 'nothing', mode: 'seeds' },
  '--file-lists': { takes: 'nothing', mode: 'seeds' },
  '--triggers': { takes: 'nothing', mode: 'seeds' },
  '--mutant': { takes: 'value' },
  '--keep-going': { takes: 'nothing', mode: 'not-pipeline' },
  '--verbose': { takes: 'nothing', mode: 'seeds' },
  '--scenario': { takes: 'value', mode: 'scenario' },
  '--list': { takes: 'optional', mode: 'seeds' },
  '--pipeline': { takes: 'value', mode: 'pipeline' },
  '--param': { takes: 'value', repeatable: true, mode: 'pipeline' },
  '--duration': { takes: 'value', repeatable: true, mode: 'pipeline' },
  '--at': { takes: 'words', repeatable: true, mode: 'pipeline' },
  '--script': { takes: 'value', mode: 'pipeline' },
  '--slots': { takes: 'value', mode: 'pipeline' },
  '--limit': { takes: 'value', mode: 'pipeline' },
  '--trace': { takes: 'optional' },
  '--html': { takes: 'value' },
  '--live': { takes: 'value', mode: 'seeds' },
  '--lines': { takes: 'value' },
  '--help': { takes: 'nothing' },
};
const SHORT: Readonly<Record<string, string>> = { '-p': '--param', '-h': '--help' };
/** Option names from other tools, used for "did you mean" suggestions. */
const ALIASES: Readonly<Record<string, string>> = {
  '--file': '--pipeline',
  '--replay': '--html',
  '--out': '--html',
  '--count': '--seeds',
  '--time': '--minutes',
  '--mutants': '--mutant',
  '--fault': '--at',
  '--timeout': '--limit',
  '--story': '--scenario',
  '--scenarios': '--list',
};
const NOT_WITH_TRIGGERS = [
  '--no-faults',
  '--parting',
  '--http-workers',
  '--batches',
  '--every-node',
  '--file-lists',
  '--rows',
  '--stored-jobs',
  '--slow-cpus',
];
const NODES_MAX = 1000;
const MINUTES_MAX = 10_000;
const SEEDS_MAX = 1_000_000;
const SLOTS_MAX = 1000;

/** @throws Error with a message for the user if the arguments are invalid. */
export function parseArguments(argv: readonly string[]): MainArguments {
  const given = readOptions(argv);
  const one = (name: string): string | undefined => given.get(name)?.[0];
  const pipeline = readPipeline(given);
  checkMode(
    given,
    pipeline !== undefined ? 'pipeline' : given.has('--scenario') ? 'scenario' : 'seeds',
  );
  return {
    seeds: readSeeds(one('--seed'), one('--seeds')),
    sweepMinutes: given.has('--sweep-minutes')
      ? number('--sweep-minutes', one('--sweep-minutes'), 0, MINUTES_MAX)
      : undefined,
    nodes: wholeNumber('--nodes', one('--nodes') ?? '5', 1, NODES_MAX),
    minutes: number('--minutes', one('--minutes') ?? '1', 0, MINUTES_MAX),
    faults: !given.has('--no-faults'),
    parting: readParting(one('--parting')),
    httpWorkers: given.has('--http-workers'),
    batches: given.has('--batches'),
    everyNode: given.has('--every-node'),
    basic: given.has('--basic'),
    rows: given.has('--rows'),
    storedJobs: given.has('--stored-jobs'),
    slowCpus: given.has('--slow-cpus'),
    fileLists: given.has('--file-lists'),
    triggers: given.has('--triggers'),
    mutants: readMutants(one('--mutant')),
    trace: readTrace(one('--trace')),
    html: one('--html'),
    live: one('--live'),
    lines: wholeNumber('--lines', one('--lines') ?? '30', 0, 400),
    keepGoing: given.has('--keep-going'),
    verbose: given.has('--verbose'),
    help: given.has('--help'),
    scenario: one('--scenario') ?? '',
    list: readList(one('--list')),
    pipeline,
  };
}

function readOptions(argv: readonly string[]): Map<string, string[]> {
  const given = new Map<string, string[]>();
  for (let i = 0; i < argv.length; i += 1) {
    const argument = argv[i] ?? '';
    const [head = '', inline] = argument.split(/=(.*)/s, 2);
    const name = SHORT[head] ?? head;
    const spec = Object.hasOwn(OPTIONS, name) ? OPTIONS[name] : undefined;
    if (spec === undefined) throw new Error(unknown(argument, head));
    if (given.has(name) && spec.repeatable !== true)
      throw new Error(`${name} was given more than once`);
    let value = inline ?? '';
    if (spec.takes === 'nothing' && inline !== undefined)
      throw new Error(`${name} takes no value, found ${JSON.stringify(inline)}`);
    if (spec.takes === 'value' || spec.takes === 'words') {
      value = inline ?? argv[(i += 1)] ?? '';
      if (inline === undefined && (value === '' || value.startsWith('--')))
        throw new Error(`${name} needs a value`);
      while (spec.takes === 'words' && i + 1 < argv.length && !(argv[i + 1] ?? '').startsWith('-'))
        value += ` ${argv[(i += 1)]}`;
    }
    given.set(name, [...(given.get(name) ?? []), value]);
  }
  return given;
}

function unknown(argument: string, head: string): string {
  const dashed = head.startsWith('-') ? head : `--${head}`;
  const near = Object.hasOwn(OPTIONS, dashed)
    ? dashed
    : suggest(dashed, Object.keys(OPTIONS), ALIASES);
  return `unknown argument ${JSON.stringify(argument)}${near === undefined ? '' : `, did you mean ${near}?`}`;
}

function checkMode(given: ReadonlyMap<string, unknown>, mode: Mode): void {
  if (given.has('--live') && given.size > 1)
    throw new Error(
      '--live cannot be combined with other options; choose the settings on the generated page',
    );
  const other = NOT_WITH_TRIGGERS.find((name) => given.has(name));
  if (given.has('--triggers') && other !== undefined)
    throw new Error(`${other} cannot be used with --triggers, which has its own work and faults`);
  for (const name of given.keys()) {
    const wanted = OPTIONS[name]?.mode;
    if (
      wanted === undefined ||
      wanted === mode ||
      (wanted.startsWith('not-') && wanted !== `not-${mode}`)
    )
      continue;
    if (mode === 'pipeline')
      throw new Error(
        `${name} cannot be used with --pipeline, which simulates one run with the faults from --at or --script`,
      );
    throw new Error(
      mode === 'scenario'
        ? `${name} cannot be used with --scenario, which defines its own cluster and faults`
        : `${name} requires --pipeline FILE`,
    );
  }
}

function readPipeline(
  given: ReadonlyMap<string, readonly string[]>,
): PipelineArguments | undefined {
  const file = given.get('--pipeline')?.[0];
  if (file === undefined) return undefined;
  const limit = given.get('--limit')?.[0];
  const limitMs = limit === undefined ? undefined : parseDuration(limit);
  if (limit !== undefined && (limitMs === undefined || limitMs === 0))
    throw new Error(`--limit ${limit}: expected a duration, for example 10m`);
  return {
    file,
    params: readParams(given.get('--param') ?? []),
    durations: readDurations(given.get('--duration') ?? []),
    faults: (given.get('--at') ?? []).map((text) => ({ source: '--at', text })),
    scriptFile: given.get('--script')?.[0],
    slots: wholeNumber('--slots', given.get('--slots')?.[0] ?? '2', 1, SLOTS_MAX),
    limitMs,
  };
}

function readParams(texts: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    texts.map((text): [string, string] => {
      const equals = text.indexOf('=');
      if (equals < 1) throw new Error(`-p ${JSON.stringify(text)}: expected name=value`);
      return [text.slice(0, equals), text.slice(equals + 1)];
    }),
  );
}

function readMutants(text: string | undefined): string[] {
  const names = mutants.map(({ name }) => name);
  const given = text?.split(',') ?? [];
  for (const name of given) {
    if (names.includes(name)) continue;
    const near = suggest(name, names);
    throw new Error(
      `--mutant ${name}: unknown mutant${near === undefined ? '.' : `, did you mean ${near}?`} Known mutants: ${names.join(', ')}`,
    );
  }
  return given;
}

function readTrace(text: string | undefined): TraceDetail {
  if (text === undefined) return 'off';
  if (text === '' || text === 'all') return text === '' ? 'on' : 'all';
  throw new Error(`--trace=${text}: expected --trace or --trace=all`);
}

export function readParting(text: string | undefined): PartingMode {
  if (text === undefined || text === '') return text === '';
  if (text === 'basic' || text === 'restores') return text;
  throw new Error(`--parting=${text}: expected --parting, --parting=basic or --parting=restores`);
}

function readList(text: string | undefined): ListName | undefined {
  if (text === undefined) return undefined;
  const name = text === '' ? 'scenarios' : LISTS.find((each) => each === text);
  if (name === undefined) throw new Error(`--list=${text}: expected one of ${LISTS.join(', ')}`);
  return name;
}

function readSeeds(seed: string | undefined, range: string | undefined): string[] {
  if (seed !== undefined && range !== undefined)
    throw new Error('--seed and --seeds cannot be used together');
  if (seed === '') throw new Error('--seed needs a value');
  if (range === undefined) return [seed ?? '1'];
  const match = /^(\d+)\.\.(\d+)$/.exec(range);
  const [first, last] = [Number(match?.[1]), Number(match?.[2])];
  if (match === null || last < first || last - first >= SEEDS_MAX)
    throw new Error(`--seeds ${range}: expected FIRST..LAST, for example 1..100`);
  return Array.from({ length: last - first + 1 }, (_, i) => String(first + i));
}

function number(name: string, text: string | undefined, low: number, high: number): number {
  const value = Number(text);
  if (text === undefined || text.trim() === '' || !(value > low && value <= high))
    throw new Error(`${name} ${text ?? ''}: expected a number above ${low} and up to ${high}`);
  return value;
}

function wholeNumber(name: string, text: string, low: number, high: number): number {
  const value = Number(text);
  if (text.trim() === '' || !Number.isInteger(value) || value < low || value > high)
    throw new Error(`${name} ${text}: expected a whole number from ${low} to ${high}`);
  return value;
}
