/**
 * Divides the full tier into named parts. CI runs the part `gate` for every change, and the others nightly and before a
 * release. CONTRIBUTING.md says which source directories each part covers. The part `soak` is not in a tier, and has
 * its own runner in test/soak.
 */
import { nameOf } from './files.ts';

/**
 * The files of each part, as prefixes of their paths below test/. The longest prefix that matches decides, so a file is
 * in exactly one part. A file that matches none is in the gate.
 */
export const PREFIXES = {
  gate: [
    // What a new user does first.
    'hosts/home/readme.',
    'e2e/cli/first-steps.',
    'e2e/cli/exec.',
    'e2e/cluster/network.',
    'e2e/web/page.e2e.',
    // Failures of real nodes.
    'e2e/cluster/crash.',
    // Compatibility with releases.
    'e2e/releases/released.',
    'e2e/releases/released-requests.',
    'e2e/releases/upgrade.',
    'exported-types.',
    'protocol/',
  ],
  cluster: ['core/', 'runtime/', 'io/', 'features/', 'e2e/cluster/', 'e2e/files/'],
  pipelines: ['pipeline/', 'executor/', 'e2e/runs/'],
  interfaces: [
    'cli/',
    'http/',
    'features/http-workers/http/',
    'features/http-workers/cli/',
    'features/repositories/cli/',
    'features/triggers/cli/',
    'docs/',
    'e2e/cli/',
    'e2e/api/',
    'e2e/tasks/',
  ],
  // This test needs the whole machine to end within its time limit.
  backlog: ['e2e/tasks/newsletter.'],
  automation: [
    'features/triggers/io/',
    'features/repositories/io/',
    'features/notifications/io/',
    'e2e/automation/',
  ],
  web: ['web/', 'e2e/web/', 'e2e/site/'],
  python: ['executor/drivers/python/', 'e2e/python/'],
  importers: ['import/', 'differential/', 'e2e/import/', 'e2e/runs/workflows.'],
  simulator: ['sim/'],
  mutants: ['sim/mutants.', 'sim/scenario-mutants.'],
  hosts: ['hosts/'],
  engines: ['hosts/container', 'hosts/image', 'e2e/releases/compose.'],
  vm: ['hosts/vm/'],
  platforms: ['hosts/platforms/'],
  packaging: [
    'build/',
    'docker/',
    'e2e/releases/executable.',
    'e2e/releases/install.',
    'e2e/releases/mac.',
  ],
  'next-app': ['e2e/releases/next-app/'],
  'old-releases': ['e2e/releases/', 'upgrade/'],
  bench: ['bench.', 'e2e/cli/work-benchmark.'],
} as const satisfies Record<string, readonly string[]>;

export type Part = keyof typeof PREFIXES;
export const PARTS = Object.keys(PREFIXES) as readonly Part[];

export function partOf(file: string): Part {
  const name = nameOf(file);
  const [longest] = PARTS.flatMap((part) => PREFIXES[part].map((prefix) => ({ part, prefix })))
    .filter(({ prefix }) => name.startsWith(`test/${prefix}`))
    .toSorted((a, b) => b.prefix.length - a.prefix.length);
  return longest?.part ?? 'gate';
}

/** Validates the values of `--part`. */
export function parseParts(values: readonly string[]): Part[] {
  return values.map((value) => {
    if (value === 'soak') throw new Error('--part soak: use `npm run soak` instead');
    const part = PARTS.find((known) => known === value);
    if (part === undefined) throw new Error(`--part ${value}: expected one of ${PARTS.join(', ')}`);
    return part;
  });
}

/** Returns the files that belong to these parts, or all files if no part is named. */
export function filesOfParts(files: readonly string[], parts: readonly Part[]): string[] {
  return files.filter((file) => parts.length === 0 || parts.includes(partOf(file)));
}
