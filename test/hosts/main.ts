/**
 * `npm run sim:hosts` runs built nodes in network namespaces and injects network and host faults.
 */
import { parseArgs } from 'node:util';
import { lanProblem } from '../../sim/hosts/lan.ts';
import { TEST_MS_MAX } from '../support/time-limits.ts';
import { cases } from './cases/index.ts';
import { play, type World } from './support/world.ts';

const HELP = `npm run sim:hosts -- [options]
  --list          List the cases
  --only NAMES    Run only these cases (comma-separated)
  --times N       Run each case N times
  --keep          Keep the hosts and nodes running after a case, until Ctrl-C
Needs Linux, root (or CAP_NET_ADMIN and CAP_SYS_ADMIN), the programs ip, nft and nsenter, and dist/ (npm run build).
Exit codes: 0 all passed, 1 a case failed, 2 invalid arguments, 77 cannot run on this machine.`;
const NOT_POSSIBLE = 77;

interface HostArguments {
  readonly list: boolean;
  /** The cases to run. Undefined selects all. */
  readonly names: readonly string[] | undefined;
  readonly times: number;
  readonly keep: boolean;
  readonly help: boolean;
}

/** @throws Error with a message for the user. */
function readArguments(args: readonly string[]): HostArguments {
  const yes = { type: 'boolean', default: false } as const;
  const { values } = parseArgs({
    args: [...args],
    options: {
      list: yes,
      only: { type: 'string' },
      times: { type: 'string', default: '1' },
      keep: yes,
      help: yes,
    },
  });
  const names = values.only?.split(',');
  const unknown = names?.find((name) => cases.every((one) => one.name !== name));
  if (unknown !== undefined)
    throw new Error(
      `--only ${unknown}: unknown case. Known cases: ${cases.map(({ name }) => name).join(', ')}`,
    );
  const times = Number(values.times);
  if (!Number.isInteger(times) || times < 1)
    throw new Error(`--times ${values.times}: expected a whole number from 1`);
  return { list: values.list, names, times, keep: values.keep, help: values.help };
}

/** Keeps the hosts and nodes running until Ctrl-C. */
async function stay({ lan, cluster }: World): Promise<void> {
  process.stdout.write(
    `Running until Ctrl-C. The data directories and the ledger are in ${cluster.root}\n`,
  );
  for (const host of lan.hosts)
    process.stdout.write(`  ${host.name} ${host.address}: ${host.prefix.join(' ')} sh\n`);
  for (const node of cluster.alive)
    process.stdout.write(`  ${node.name}: node dist/node.js status --data-dir ${node.dataDir}\n`);
  const nothing = setInterval(() => undefined, 60_000);
  await new Promise(() => nothing);
}

async function main(): Promise<number> {
  let values: HostArguments;
  try {
    values = readArguments(process.argv.slice(2));
  } catch (error) {
    process.stderr.write(`${(error as Error).message}\n\n${HELP}\n`);
    return 2;
  }
  if (values.help) return tell(HELP, 0);
  if (values.list)
    return tell(
      cases
        .map(({ name, what, long }) => `${name.padEnd(18)}${what}${long === true ? ' (long)' : ''}`)
        .join('\n'),
      0,
    );
  const problem = lanProblem();
  if (problem !== false) return tell(`Cannot run on this machine: ${problem}`, NOT_POSSIBLE);
  let failed = 0;
  for (const one of cases.filter(({ name }) => values.names?.includes(name) ?? true)) {
    const lacking = one.impossible?.() ?? false;
    if (lacking !== false) tell(`- ${one.name}: ${lacking}`, 0);
    for (let time = 0; time < (lacking === false ? values.times : 0); time += 1) {
      const began = performance.now();
      // Exiting removes the hosts and kills their processes, which a hanging case would not do.
      const limit = setTimeout(
        () => process.exit(tell(`✖ ${one.name} did not finish within ${TEST_MS_MAX / 1000} s`, 1)),
        TEST_MS_MAX,
      );
      const keep = (world: World): Promise<void> => {
        clearTimeout(limit);
        return stay(world);
      };
      const failure = await play(one, values.keep ? keep : undefined).then(
        () => undefined,
        (error: Error) => error,
      );
      clearTimeout(limit);
      if (failure !== undefined) failed += 1;
      const seconds = ((performance.now() - began) / 1000).toFixed(1);
      tell(
        failure === undefined
          ? `✔ ${one.name} (${seconds} s)`
          : `✖ ${one.name} (${seconds} s)\n${failure.stack}`,
        0,
      );
    }
  }
  return failed === 0 ? 0 : 1;
}

function tell(text: string, code: number): number {
  process.stdout.write(`${text}\n`);
  return code;
}

process.exitCode = await main();
