/** Real ffmpeg converts a library on three hosts whose disks each hold a tenth or a hundredth of it. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import test, { type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../e2e/support/until.ts';
import { TEST_MS_MAX } from '../../support/time-limits.ts';
import {
  ENCODE,
  FilmLibrary,
  MIB,
  REMUX,
  START_NODE,
  type LibrarySetup,
} from '../support/film-library.ts';
import { homeProblem } from '../support/home-cluster.ts';
import type { HomeHost } from '../support/home-host.ts';

const DISK_BYTES = 48 * MIB;
const skip = homeProblem || (spawnSync('ffmpeg', ['-version']).error && 'ffmpeg is not installed');

function libraryTest(
  title: string,
  disks: number,
  film: Pick<LibrarySetup, 'options' | 'frames'>,
  body: (library: FilmLibrary, t: TestContext) => Promise<void>,
): void {
  test(title, { skip, timeout: disks > 10 ? 4 * TEST_MS_MAX : TEST_MS_MAX }, async (t) => {
    const setup = { diskBytes: DISK_BYTES, libraryBytes: disks * DISK_BYTES, ...film };
    const library = await FilmLibrary.create((cleanup) => t.after(cleanup), setup);
    try {
      await library.home.form(undefined, START_NODE);
      await body(library, t);
    } catch (error) {
      for (const { name, log } of library.home.hosts)
        process.stderr.write(`${name}:\n${log.slice(-6000)}\n`);
      throw error;
    }
  });
}

/** Kills a worker and then the leader, each after a quarter of the films. Returns the leader. */
async function killOnTheWay(library: FilmLibrary): Promise<HomeHost> {
  const { home } = library;
  const leader = async (): Promise<HomeHost> => {
    await home.ready();
    const { leaderId } = await home.desk.api.call('GET /api/v1/status');
    const { nodes } = await home.desk.api.call('GET /api/v1/nodes');
    return home.hosts.find(({ name }) =>
      nodes.find(({ nodeId }) => nodeId === leaderId)!.name.startsWith(name),
    )!;
  };
  const restartAt = async (
    share: number,
    choose: (leader: HomeHost) => HomeHost,
  ): Promise<HomeHost> => {
    const hasReached = (): boolean => library.converted.length >= share * library.films;
    await until(`${share} of the films are converted`, hasReached, TEST_MS_MAX / 3);
    const host = choose(await leader());
    assert.ok(library.converted.length < library.films, 'the batch has ended too early');
    await host.kill();
    await host.start(START_NODE);
    return host;
  };
  await restartAt(0.25, (current) => (current === home.tower ? home.mini : home.tower));
  return restartAt(0.5, (current) => current);
}

libraryTest(
  '`skein exec` converts a library while a worker and the leader are killed',
  10,
  { options: ENCODE },
  async (library) => {
    const { desk } = library.home;
    const [first, leader] = await Promise.all([
      desk.attempt(library.execCommand),
      killOnTheWay(library),
    ]);
    assert.equal(first.text.match(/does not fit on the nodes/g)?.length, 1, first.text);
    // The command has died with its host.
    if (leader === desk) await desk.run('cd /opt/nas/converted && skein exec --resume');
    else assert.equal(first.code, 0, first.text);
    library.assertConverted();
  },
);

libraryTest(
  'the NAS example converts a library despite kills, and later only new films',
  10,
  { options: ENCODE },
  async (library) => {
    const { desk } = library.home;
    await desk.run(`${library.pipelineCommand} --detach`);
    await killOnTheWay(library);
    assert.match(await desk.run('skein runs watch latest 2>&1'), /published as they finish/);
    library.assertConverted();

    const encodedBy = async (command: string): Promise<number> =>
      (await desk.run(command)).match(/convert \(.*\) succeeded/g)?.length ?? 0;
    assert.equal(await encodedBy(library.pipelineCommand), 0);
    library.addFilm(library.films + 1);
    assert.equal(await encodedBy(library.pipelineCommand), 1);
    library.assertConverted(library.films + 1);
  },
);

for (const command of ['execCommand', 'pipelineCommand'] as const)
  libraryTest(
    `a library ten times as large fits the same disks (${command})`,
    100,
    // Longer films save starts of ffmpeg, which would take most of the time.
    { options: REMUX, frames: 64 },
    async (library, t) => {
      const progress = { hasEnded: false };
      const conversion = library.home.desk.attempt(library[command]).finally(() => {
        progress.hasEnded = true;
      });
      // The runner stops if no test ends for a while, so each tenth is a test.
      for (let tenths = 1; tenths < 10; tenths++)
        await t.test(`converts ${10 * tenths} %`, async () => {
          const wanted = (tenths * library.films) / 10;
          while (!progress.hasEnded && library.converted.length < wanted) await sleep(1000);
          assert.ok(library.converted.length >= wanted, 'the command has ended early');
        });
      const { code, text } = await conversion;
      assert.equal(code, 0, text);
      library.assertConverted();
      // Only `skein run` reports requeues.
      const wasted = text.match(/convert \(.*\) requeued because its node lacks/g)?.length ?? 0;
      assert.ok(wasted < library.films / 10, `${wasted} executions ran out of space`);
    },
  );
