/**
 * Goal: the log of a cell that was partitioned or merged under a released version replays to that
 * version's state. `node test/protocol/cells.test.ts --record COMMIT`, in a checkout of that
 * commit, creates `released/COMMIT.cells.gz`.
 */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import test from 'node:test';
import { gunzipSync, gzipSync } from 'node:zlib';
import { imageReader } from '../../sim/ports/disk.ts';
import { scenarios } from '../../sim/scenarios/list.ts';
import { playScenario } from '../../sim/scenarios/play.ts';
import { toSections } from '../../src/core/cell/snapshot/snapshot.ts';
import { runToCompletion } from '../../src/core/lib/slice.ts';
import { commandType } from '../../src/protocol/command-codec.ts';
import { decodeSnapshotValue } from '../../src/protocol/snapshot-value-codec.ts';
import { replayLog } from '../../src/runtime/member/replay-log.ts';
import type { DiskReader } from '../../src/runtime/storage/names.ts';
import { recoverLog, type StoredLog } from '../../src/runtime/storage/recover.ts';
import { isOldLog } from '../../src/upgrade/replay/old-data.ts';
import { OldLog } from '../../src/upgrade/replay/old-log.ts';
import { imageOf } from '../upgrade/recorded-disks.ts';

interface Recorded {
  readonly story: string;
  /** In base64, by name. */
  readonly files: Readonly<Record<string, string>>;
  readonly state: unknown;
}

const STORIES = [
  'either-of-two',
  'done-apart',
  'work-goes-along',
  'minority-works',
  'cells-meet',
  'twin-comes-late',
  'twins-move-on',
  'cancel-on-the-way',
  'two-apart',
];
const folder = new URL('released/', import.meta.url);

function logOf(files: Recorded['files']): StoredLog & { readonly disk: DiskReader } {
  const disk = imageReader(imageOf(files));
  const { snapshot, entries, damage } = recoverLog(disk);
  assert.equal(damage, undefined);
  return { snapshot, entries, disk };
}

/** The recorded states have no terms. */
function replay(files: Recorded['files']): unknown {
  const { disk, ...log } = logOf(files);
  const { state } = runToCompletion((slice) => replayLog(log, { disk, hasGaps: true }, slice));
  const { header, runs } = toSections(state);
  return JSON.parse(JSON.stringify([header, runs.map((run) => run.encode())]));
}

/** Returns the state at the log's own level. */
function replayAsOld(files: Recorded['files']): unknown {
  const { disk, snapshot, entries } = logOf(files);
  const log = new OldLog({ sections: snapshot?.sections, level: 0 }, disk);
  for (const entry of entries.filter(({ index }) => index > (snapshot?.meta.index ?? 0)))
    runToCompletion((slice) => log.apply(entry, undefined, slice));
  const [header, ...runs] = runToCompletion((slice) => log.encode(slice)).map(decodeSnapshotValue);
  return JSON.parse(JSON.stringify([header, runs]));
}

function record(story: string): Recorded {
  const scenario = scenarios.find(({ name }) => name === story)!;
  const { cluster, violation } = playScenario(scenario, { seed: '1', mutants: new Set() });
  assert.equal(violation, undefined);
  const files = Object.fromEntries(
    [...cluster.leader()!.disk.syncedImage()].map(([name, bytes]) => [
      name,
      Buffer.from(bytes).toString('base64'),
    ]),
  );
  return { story, files, state: replay(files) };
}

const [flag, commit] = process.argv.slice(2);
if (flag === '--record')
  writeFileSync(
    new URL(`${commit}.cells.gz`, folder),
    gzipSync(JSON.stringify(STORIES.map(record))),
  );

for (const file of readdirSync(folder).filter((name) => name.endsWith('.cells.gz')))
  test(`replaying the logs in ${file} produces the recorded state`, () => {
    const all = JSON.parse(
      gunzipSync(readFileSync(new URL(file, folder))).toString(),
    ) as Recorded[];
    const seen = new Set<string | undefined>();
    for (const { story, files, state } of all) {
      const log = logOf(files);
      for (const { kind, data } of log.entries) if (kind === 'command') seen.add(commandType(data));
      assert.deepEqual(isOldLog(log) ? replayAsOld(files) : replay(files), state, story);
      // Today's code can read what the frozen reducer hands over, and no run is lost on the way.
      const runsOf = (one: unknown): number => (one as unknown[][])[1]!.length;
      assert.equal(runsOf(replay(files)), runsOf(state), story);
    }
    for (const type of ['adopt', 'rival', 'claimBatch']) assert.ok(seen.has(type), type);
  });
