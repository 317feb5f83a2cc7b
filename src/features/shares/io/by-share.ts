/** Splits a list of queries into requests that each concern one share. */
import { inParallel } from '../../../io/in-parallel.ts';
import { SHARE_QUERIES_MAX } from './limits.ts';

const REQUESTS_IN_FLIGHT = 4;

/** Returns the results in the order of the queries. */
export async function byShare<Query, Result>(
  queries: readonly Query[],
  nameOf: (query: Query) => string,
  ask: (name: string, batch: Query[]) => Promise<readonly Result[]>,
): Promise<Result[]> {
  const batches: [name: string, positions: number[]][] = [];
  for (const [name, positions] of Map.groupBy(queries.keys(), (at) => nameOf(queries[at]!)))
    for (let at = 0; at < positions.length; at += SHARE_QUERIES_MAX)
      batches.push([name, positions.slice(at, at + SHARE_QUERIES_MAX)]);
  const results = Array.from<Result>({ length: queries.length });
  const send = async ([name, positions]: (typeof batches)[number]): Promise<void> => {
    const batch = positions.map((at) => queries[at]!);
    const answers = await ask(name, batch);
    for (const [index, at] of positions.entries()) results[at] = answers[index]!;
  };
  await inParallel(batches, send, REQUESTS_IN_FLIGHT);
  return results;
}
