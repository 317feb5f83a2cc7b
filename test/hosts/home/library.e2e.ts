/** Real ffmpeg converts a library on three hosts whose disks each hold a tenth of it. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { until } from '../../e2e/support/until.ts';
import { TEST_MS_MAX } from '../../support/time-limits.ts';
import {
  ENCODE,
  libraryProblem,
  START_NODE,
  withLibrary,
  type FilmLibrary,
} from '../support/film-library.ts';
import type { HomeHost } from '../support/home-host.ts';

function libraryTest(title: string, body: (library: FilmLibrary) => Promise<void>): void {
  test(title, { skip: libraryProblem(), timeout: TEST_MS_MAX }, (t) =>
    withLibrary(t, 10, { options: ENCODE }, body),
  );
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
