/**
 * Chooses the jobs that get `fixed-path`. Test runners record absolute paths, and lose tests from a
 * merged report unless the shards and the merge ran in the same directory, as on a hosted runner.
 * The key can break other jobs, such as deployments, so in doubt the report only suggests it.
 */
import { getOrCreate } from '../core/lib/collections/get-or-create.ts';
import type { InputNode } from '../pipeline/text/input.ts';
import { quote } from '../pipeline/text/problems.ts';
import type { Notes } from './notes.ts';
import { entriesOf, has, itemsOf, subtreeText } from './yaml-access.ts';

export interface SharingJob {
  readonly name: string;
  readonly node: InputNode;
  readonly scripts: string;
  /** The job's matrix, or GitLab's number of copies. */
  readonly matrix: InputNode | undefined;
  /** The labels that choose its runner. */
  readonly runner: InputNode | undefined;
  /** A text that says which artifacts the job is after. */
  readonly wanted: string;
}

/** A matrix job, and a job that receives its artifacts. */
export type MatrixAndReceiver = readonly [matrix: SharingJob, receiver: SharingJob];

const SHARD_KEY = /shard|split|chunk|partition|slice|group|node[_-]?index/i;
const SHARD_ARGUMENT = /--(?:shard|splits?|partition)\b|--group[= ]["']?\$/;
const REPORTS = /coverage|--cov\b|\b(?:lcov|nyc|c8)\b|blob[-_]|reporter[= ]blob|vitest-reports/i;
/** Matches the tools that merge reports, and scripts with names such as `merge-coverage`. */
const MERGES_REPORTS = new RegExp(
  [
    /\b(?:coverage|nyc|c8)(?:@\S{1,20})? +(?:report|xml|html)\b/,
    /\b(?:istanbul-merge|lcov-result-merger|genhtml|add-tracefile|SimpleCov\.collate)\b/,
    /\b(?:merge|combine)[-_: ]?(?:cov|lcov|reports?\b|blob)/,
    /\b(?:cov|coverage|reports?|nyc)(?:@\S{1,20})?[-_: ](?:merge|combine)\b/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'i',
);
const DEPLOYMENT_NAME = /deploy|publish|release|pages/i;
const NOT_LINUX = /macos|darwin|osx|windows|bsd/i;
/** A daemon does not know the fixed path, and in a user namespace `sudo` fails. */
const LEAVES_NAMESPACE = /(?<![\w.$-])(?:docker(?:-compose)?|podman|sudo|doas)(?=[ \t]|$)/m;
/** In a user namespace, `ssh` refuses configuration files that seem to belong to `nobody`. */
const CALLS_SSH = /(?<![\w.$-])(?:ssh|scp|sftp)(?=[ \t]|$)/m;
const INSTALLS_WITH_SUDO = /\bplaywright install(?:-deps| [^\n;&|]{0,100}--with-deps)/;

/** What a job's definition shows about its part in a merged report. */
interface Evidence {
  readonly isSharded: boolean;
  readonly recordsReports: boolean;
  readonly mergesReports: boolean;
  readonly wantsReports: boolean;
  readonly isLinux: boolean;
  /** A command that would not work with the fixed path. */
  readonly obstacle: string | undefined;
}

/** Returns the names of the jobs, and reports those that may need the path but do not get it. */
export function jobsWithFixedPath(pairs: readonly MatrixAndReceiver[], notes: Notes): Set<string> {
  const known = new Map<string, Evidence>();
  const evidence = (job: SharingJob): Evidence =>
    getOrCreate(known, job.name, () => evidenceOf(job));
  const chosen = new Map<string, SharingJob>();
  const doubtful = new Map<string, SharingJob>();
  for (const pair of pairs) {
    const [shards, merge] = pair;
    const need = needOf(evidence(shards), evidence(merge));
    if (need === 'possible') doubtful.set(shards.name, shards);
    if (need !== 'evident') continue;
    const unable = pair.filter((job) => evidence(job).obstacle !== undefined);
    for (const job of unable) reportObstacle(job, evidence(job).obstacle!, notes);
    if (unable.length === 0) for (const job of pair) chosen.set(job.name, job);
  }
  for (const job of doubtful.values()) if (!chosen.has(job.name)) reportDoubt(job, notes);
  for (const job of chosen.values()) reportChoice(job, notes);
  return new Set(chosen.keys());
}

function needOf(shards: Evidence, merge: Evidence): 'evident' | 'possible' | 'none' {
  const looksLikeShards = shards.isSharded || shards.recordsReports;
  if (!looksLikeShards) return merge.mergesReports && shards.isLinux ? 'possible' : 'none';
  const isMerged = merge.mergesReports || (shards.recordsReports && merge.wantsReports);
  return isMerged && shards.isLinux && merge.isLinux ? 'evident' : 'possible';
}

function evidenceOf({ name, node, scripts, matrix, runner, wanted }: SharingJob): Evidence {
  const commands = withoutComments(scripts);
  const labels = subtreeText(runner);
  const isDeployment = has(node, 'environment') || DEPLOYMENT_NAME.test(name);
  return {
    isSharded:
      (matrix?.kind === 'scalar' && typeof matrix.value === 'number') ||
      keysIn(matrix).some((key) => SHARD_KEY.test(key)) ||
      SHARD_ARGUMENT.test(commands),
    recordsReports: REPORTS.test(`${commands}\n${withoutComments(subtreeText(node))}`),
    mergesReports: MERGES_REPORTS.test(commands),
    wantsReports: !isDeployment && REPORTS.test(wanted),
    isLinux: !NOT_LINUX.test(labels.includes('$') ? `${labels}\n${subtreeText(matrix)}` : labels),
    obstacle: LEAVES_NAMESPACE.exec(commands)?.[0],
  };
}

function withoutComments(scripts: string): string {
  return scripts.replaceAll(/^[ \t]*#.*/gm, '');
}

function keysIn(node: InputNode | undefined): string[] {
  if (node?.kind === 'list') return itemsOf(node).flatMap(keysIn);
  return entriesOf(node).flatMap(({ key, value }) => [key, ...keysIn(value)]);
}

function reportObstacle({ name, node }: SharingJob, command: string, notes: Notes): void {
  notes.attention(
    node,
    `${quote(name)} calls ${quote(command)}, so it gets no \`fixed-path\`, and each shard has another working directory than the job that downloads its artifacts`,
    'a merged test report would lose tests; remove the call and set `fixed-path: true` on both jobs, or run the tests in one job',
  );
}

function reportDoubt({ name, node }: SharingJob, notes: Notes): void {
  notes.info(
    node,
    `each job of ${quote(name)} has another working directory`,
    'if a later job merges their test or coverage reports, set `fixed-path: true` on both, which needs Linux',
  );
}

function reportChoice({ name, node, scripts }: SharingJob, notes: Notes): void {
  const commands = withoutComments(scripts);
  notes.info(
    node,
    `${quote(name)} has \`fixed-path\`, so it waits for a Linux node that may create namespaces`,
    'for Ubuntu 24.04, Docker, Kubernetes and Macs, see `skein help fixed-path`',
  );
  if (CALLS_SSH.test(commands))
    notes.check(
      node,
      `${quote(name)} has \`fixed-path\`, with which \`ssh\` may refuse the system's configuration`,
      'if it does, pass `-F /dev/null` or a file of your own',
    );
  if (!INSTALLS_WITH_SUDO.test(commands)) return;
  notes.check(
    node,
    `${quote(name)} has \`fixed-path\`, with which Playwright can install system libraries only as root`,
    'on other nodes, install them once with `playwright install-deps`, and remove that from the job',
  );
}
