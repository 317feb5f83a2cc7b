/** The rows of the `home` benchmark. The first of the three hosts is the user's. */

export interface Row {
  readonly name: string;
  /** The speed of each host's link in both directions, in Mbit/s. */
  readonly mbit: readonly number[];
  /** The factor by which each host is slower. @default 1 */
  readonly slowness?: readonly number[];
  /** How long the command sleeps for each megabyte of its input. */
  readonly msPerMegabyte: number;
  /** The size of each input file. */
  readonly megabytes: readonly number[];
  /** Options of `skein exec`. */
  readonly flags?: string;
  /** Whether Skein first runs another batch, from which it learns the speeds of the hosts. */
  readonly isSecondBatch?: boolean;
}

function files(count: number, megabytes: number): number[] {
  return Array.from({ length: count }, () => megabytes);
}

const GIGABIT = [1000, 1000, 1000];
const WIFI = { mbit: [50, 1000, 1000], msPerMegabyte: 200, megabytes: files(50, 4) };

export const ROWS: readonly Row[] = [
  { name: 'equal', mbit: GIGABIT, msPerMegabyte: 1000, megabytes: files(60, 2) },
  { name: 'large-last', mbit: GIGABIT, msPerMegabyte: 2000, megabytes: [...files(50, 1), 10] },
  { name: 'large-files', mbit: [300, 300, 300], msPerMegabyte: 200, megabytes: files(12, 50) },
  { name: 'wifi', ...WIFI },
  { name: 'wifi-one-copy', ...WIFI, flags: '--one-copy' },
  { name: 'far-node', mbit: [1000, 1000, 10], msPerMegabyte: 400, megabytes: files(48, 4) },
  {
    name: 'slow-node',
    mbit: GIGABIT,
    slowness: [1, 1, 10],
    msPerMegabyte: 3000,
    megabytes: files(28, 1),
    isSecondBatch: true,
  },
];
