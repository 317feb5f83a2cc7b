/**
 * `npm run reuse` compares cached and resumed runs of random pipelines with fresh ones.
 *
 *     --from 1 --to 500    The seeds to run.
 *     --release COMMIT     Test this release instead of dist/, without `cache: strict`.
 *     --verbose            Print the pipeline of a failing seed.
 */
import { parseArgs } from 'node:util';
import { released } from '../e2e/support/released.ts';
import { script } from '../e2e/support/test-node.ts';
import { compareSeeds } from './compare.ts';

const PROGRESS_EVERY = 25;

const { from, to, release, verbose } = parseArgs({
  options: {
    from: { type: 'string', default: '1' },
    to: { type: 'string', default: '500' },
    release: { type: 'string' },
    verbose: { type: 'boolean', default: false },
  },
}).values;
const length = Number(to) - Number(from) + 1;
if (!(length > 0)) throw new Error(`--from ${from} --to ${to}: expected ascending numbers`);
const seeds = Array.from({ length }, (_, at) => Number(from) + at);
const { program, skip } =
  release === undefined ? { program: script, skip: undefined } : released(release);
if (skip !== undefined) throw new Error(skip);

const total = { passed: 0, failed: 0, reused: 0 };
for await (const verdict of compareSeeds(seeds, program, release === undefined)) {
  const { seed, fault, reused, pipeline } = verdict;
  total[fault === '' ? 'passed' : 'failed'] += 1;
  total.reused += reused;
  if (fault !== '') console.log(`seed ${seed}:\n${fault}${verbose ? pipeline : ''}`);
  if (seed % PROGRESS_EVERY === 0 || seed === seeds.at(-1))
    console.log(`${total.passed} passed, ${total.failed} failed, ${total.reused} reused results`);
}
if (total.failed > 0) process.exitCode = 1;
