/**
 * Times the conversion of a film library on three hosts whose disks each hold a tenth of it, beside
 * the same work with ample disks.
 */
import { ENCODE, FilmLibrary, MIB, START_NODE } from '../test/hosts/support/film-library.ts';
import { homeProblem } from '../test/hosts/support/home-cluster.ts';
import { rangeText, spread, type Spread } from './figures.ts';
import { PeerMissing } from './peers/bullmq-api.ts';

const DISK_BYTES = 96 * MIB;
const LIBRARY_BYTES = 10 * DISK_BYTES;
const ROUTES = { exec: 'execCommand', publish: 'pipelineCommand' } as const;

type Route = keyof typeof ROUTES;

interface Conversion {
  readonly seconds: number;
  readonly repeatedShare: number;
}

export interface LibraryFigures {
  readonly route: string;
  readonly smallSeconds: Spread;
  readonly ampleSeconds: Spread;
  /** The time with small disks over that with ample ones, in each round. */
  readonly ratio: Spread;
  /** The percentage of the executions on small disks that had to be repeated. */
  readonly repeatedPercent: Spread;
}

/** @throws PeerMissing */
export async function measureLibrary(rounds: number): Promise<LibraryFigures[]> {
  if (homeProblem !== false) throw new PeerMissing(`library: ${homeProblem}`);
  const figures: LibraryFigures[] = [];
  for (const route of Object.keys(ROUTES) as Route[]) {
    const [small, ample]: [Conversion[], Conversion[]] = [[], []];
    for (let round = 0; round < rounds; round++)
      for (const side of round % 2 === 0 ? [small, ample] : [ample, small])
        side.push(await convert(route, side === small ? DISK_BYTES : 5 * LIBRARY_BYTES));
    figures.push({
      route,
      smallSeconds: spread(small.map(({ seconds }) => seconds)),
      ampleSeconds: spread(ample.map(({ seconds }) => seconds)),
      ratio: spread(small.map(({ seconds }, round) => seconds / ample[round]!.seconds)),
      repeatedPercent: spread(small.map(({ repeatedShare }) => 100 * repeatedShare)),
    });
  }
  return figures;
}

async function convert(route: Route, diskBytes: number): Promise<Conversion> {
  const cleanups: (() => void)[] = [];
  try {
    const setup = { diskBytes, libraryBytes: LIBRARY_BYTES, options: ENCODE };
    const library = await FilmLibrary.create((cleanup) => void cleanups.push(cleanup), setup);
    await library.home.form(undefined, START_NODE);
    const startedAt = performance.now();
    await library.home.desk.run(library[ROUTES[route]]);
    const seconds = (performance.now() - startedAt) / 1000;
    library.assertConverted();
    return { seconds, repeatedShare: library.repeatedShare };
  } finally {
    for (const cleanup of cleanups) cleanup();
  }
}

export function describeLibrary(figures: readonly LibraryFigures[]): string {
  const lines = figures.map(
    ({ route, smallSeconds, ampleSeconds, ratio, repeatedPercent }) =>
      `${route.padEnd(10)}${rangeText(smallSeconds)} s, ${rangeText(ratio)}× the time with ample disks (${rangeText(ampleSeconds)} s), ${rangeText(repeatedPercent)} % of the executions repeated`,
  );
  return ['library: ffmpeg converts ten times as much as each disk holds', ...lines].join('\n    ');
}
