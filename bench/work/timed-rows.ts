/** The workloads that `work` times, and the command with which each program runs them. */
import { FLAC, GZIP, type FileKind } from './inputs.ts';
import type { Tool } from './testbed.ts';

export type Contender = 'Skein' | 'ungrouped' | 'xargs' | 'GNU parallel' | 'Ray';

export interface Entry {
  /**
   * A shell command, which reads one item per line from standard input. It may use `skein`,
   * `rounds` (peers/work_rounds.py) and `$SLOTS`, the number of slots of all nodes.
   */
  readonly command: string;
  readonly needs?: Tool;
  /** The directory in which the output files arrive. By default they are beside the inputs. */
  readonly results?: string;
  /** Whether the command starts its workers, warms them up and prints its own seconds. */
  readonly timesItself?: boolean;
}

export interface TimedRow {
  readonly title: string;
  readonly items: number;
  /** The slots of each node. */
  readonly slots: number;
  readonly needs: readonly Tool[];
  /** The kind of each item's file. Without it, the items are numbers. */
  readonly files?: FileKind;
  /** The milliseconds for which an item sleeps, from which the share of busy slots follows. */
  readonly sleepMs?: number;
  /** Returns the files of the pipeline by name. */
  readonly project?: (items: readonly string[]) => Readonly<Record<string, string>>;
  readonly contenders: { readonly Skein: Entry } & Readonly<Partial<Record<Contender, Entry>>>;
}

const SLEEP_AND_GZIP = `sh -c 'sleep 0.1; gzip -k "$0"'`;
const ENCODE = 'flac --silent -8';

function peersOf(command: string): Readonly<Partial<Record<Contender, Entry>>> {
  return {
    xargs: { command: `xargs -P "$SLOTS" -n 1 ${command}`, needs: 'xargs' },
    'GNU parallel': {
      command: `parallel --will-cite -q -j "$SLOTS" ${command}`,
      needs: 'parallel',
    },
  };
}

function ray(words: string): Entry {
  return { command: `rounds ray ${words}`, needs: 'ray', timesItself: true };
}

const GZIP_PEERS = { ...peersOf(SLEEP_AND_GZIP), Ray: ray(`"$SLOTS" files ${SLEEP_AND_GZIP}`) };

const GZIP_PIPELINE = `params: { files: { type: files } }
modules:
  compress:
    foreach: \${{ params.files }}
    run: sleep 0.1; gzip -c "\${{ item.path }}" > "\${{ item.name }}.gz"
    outputs: { packed: "\${{ item.name }}.gz" }
`;

export const TIMED_ROWS: readonly TimedRow[] = [
  {
    title: 'exec: files of 50 KB, sleep 0.1; gzip',
    items: 480,
    slots: 4,
    needs: ['gzip'],
    files: GZIP,
    sleepMs: 100,
    contenders: { Skein: { command: `skein exec -- ${SLEEP_AND_GZIP} {}` }, ...GZIP_PEERS },
  },
  {
    title: 'foreach with --out: files of 50 KB, sleep 0.1; gzip',
    items: 480,
    slots: 4,
    needs: ['gzip'],
    files: GZIP,
    sleepMs: 100,
    project: () => ({ 'work.yaml': GZIP_PIPELINE }),
    contenders: {
      Skein: { command: 'skein run work.yaml -p files=in --out out', results: 'out' },
      ...GZIP_PEERS,
    },
  },
  {
    title: 'exec: files of 2 MB, flac -8',
    items: 150,
    slots: 2,
    needs: ['flac'],
    files: FLAC,
    contenders: { Skein: { command: `skein exec -- ${ENCODE} {}` }, ...peersOf(ENCODE) },
  },
  {
    title: 'foreach: commands of 100 ms',
    items: 480,
    slots: 4,
    needs: [],
    sleepMs: 100,
    project: (items) => ({
      'work.yaml': `modules: { nap: { run: sleep 0.1, foreach: [${items.join()}] } }\n`,
    }),
    contenders: { Skein: { command: 'skein run work.yaml' }, ...peersOf(`sh -c 'sleep 0.1'`) },
  },
  {
    title: 'foreach: Python functions of 10 ms',
    items: 2400,
    slots: 4,
    needs: ['python3'],
    sleepMs: 10,
    contenders: {
      Skein: { command: 'rounds skein "$SLOTS" nap', timesItself: true },
      Ray: ray('"$SLOTS" nap'),
    },
  },
];

export const SUBMIT_ROW: TimedRow = {
  title: 'executor.submit: separate empty calls, with group_calls',
  items: 1000,
  slots: 4,
  needs: ['cloudpickle'],
  contenders: {
    Skein: { command: 'rounds skein "$SLOTS" grouped', timesItself: true },
    ungrouped: { command: 'rounds skein "$SLOTS" empty', timesItself: true },
    // Empty calls only need CPU time, so more workers than this would slow Ray down.
    Ray: ray('4 empty'),
  },
};
