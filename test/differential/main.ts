/**
 * `npm run differential -- SYSTEM` runs random workflows in a reference tool and, imported, in Skein.
 * SYSTEM is a directory beside this file whose `system.ts` exports a `System` named `system`.
 *
 *     --seeds 1-100,250    The seeds to run. Default: 1-100.
 *     --cache DIR          Where to keep the reference tool's traces. Default: in the temporary directory.
 *     --record             Only fill the cache.
 *     --brief              Print only the differences of a failing seed.
 *     --verbose            Print the workflow and the traces of every seed.
 */
import { globSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import type { System } from './case.ts';
import { whyUnavailable } from './offline.ts';
import { Reference } from './reference.ts';

const PROGRESS_EVERY = 50;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seeds: { type: 'string', default: '1-100' },
    cache: { type: 'string', default: join(tmpdir(), 'skein-differential') },
    record: { type: 'boolean', default: false },
    brief: { type: 'boolean', default: false },
    verbose: { type: 'boolean', default: false },
  },
});
const names = globSync('*/system.ts', { cwd: import.meta.dirname }).map(dirname);
const [name = ''] = positionals;
if (!names.includes(name)) throw new Error(`Name one of these systems: ${names.join(', ')}`);
const { system } = (await import(`./${name}/system.ts`)) as { system: System };
const problem = whyUnavailable(system.version[0]);
if (problem !== undefined) throw new Error(problem);
const seeds = values.seeds.split(',').flatMap(parseRange);
const cache = join(values.cache, name);
await (values.record ? record() : compare());

function parseRange(text: string): number[] {
  const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  const length = Number(last) - Number(first) + 1;
  if (!(length > 0)) throw new Error(`--seeds ${text}: expected a number or a range such as 1-100`);
  return Array.from({ length }, (_, at) => Number(first) + at);
}

async function record(): Promise<void> {
  const reference = new Reference(system, cache);
  for (const seed of seeds) {
    await reference.trace(system.generate(seed)).catch((error: unknown) => {
      console.log(`seed ${seed}: ${String(error)}`);
      process.exitCode = 1;
    });
    if (seed % PROGRESS_EVERY === 0) console.log(`recorded up to seed ${seed}`);
  }
}

async function compare(): Promise<void> {
  const { compareSeeds } = await import('./compare.ts');
  const counts = { same: 0, corrected: 0, explained: 0, refused: 0, different: 0 };
  for await (const { seed, kind, summary, details } of compareSeeds(system, seeds, cache)) {
    counts[kind] += 1;
    if (kind !== 'same') console.log(`seed ${seed}: ${kind}\n${summary.replaceAll(/^/gm, '  ')}`);
    if (values.verbose || (kind === 'different' && !values.brief)) console.log(details);
    if (seed % PROGRESS_EVERY === 0 || seed === seeds.at(-1))
      console.log(
        Object.entries(counts)
          .map(([word, count]) => `${count} ${word}`)
          .join(', '),
      );
  }
  if (counts.different > 0) process.exitCode = 1;
}
