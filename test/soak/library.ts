/** Real ffmpeg converts a library on three hosts whose disks each hold a hundredth of it. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  libraryProblem,
  REMUX,
  withLibrary,
  type FilmLibrary,
} from '../hosts/support/film-library.ts';
import { TEST_MS_MAX } from '../support/time-limits.ts';
import type { SoakCase } from './soak-case.ts';

/** Longer films save starts of ffmpeg, which would take most of the time. */
const FILM = { options: REMUX, frames: 64 };

async function convert(t: TestContext, library: FilmLibrary, command: string): Promise<void> {
  const progress = { hasEnded: false };
  const conversion = library.home.desk.attempt(command).finally(() => {
    progress.hasEnded = true;
  });
  for (let tenths = 1; tenths < 10; tenths++)
    await t.test(`converts ${10 * tenths} %`, async () => {
      const wanted = (tenths * library.films) / 10;
      while (!progress.hasEnded && library.converted.length < wanted) await sleep(1000);
      assert.ok(library.converted.length >= wanted, 'the command has ended early');
    });
  const { code, text } = await conversion;
  assert.equal(code, 0, text);
  library.assertConverted();
  const repeats = `${(100 * library.repeatedShare).toFixed(1)} % of the executions were repeated`;
  t.diagnostic(repeats);
  assert.ok(library.repeatedShare <= 0.02, repeats);
}

export const libraryCases: readonly SoakCase[] = (
  [
    ['exec', 'execCommand'],
    ['publish', 'pipelineCommand'],
  ] as const
).map(([route, command]) => ({
  name: `library-${route}`,
  what: `\`${route}\` converts a library that is a hundred times as large as a disk`,
  impossible: libraryProblem,
  timeoutMs: 4 * TEST_MS_MAX,
  body: (t) => withLibrary(t, 100, FILM, (library) => convert(t, library, library[command])),
}));
