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
import { apply, skip } from '../../src/core/cell/cell.ts';
import { toSections } from '../../src/core/cell/snapshot/snapshot.ts';
import { decodeCommand } from '../../src/protocol/command-codec.ts';
import { restoreImage } from '../../src/runtime/member/snapshot-image.ts';
import { recoverLog } from '../../src/runtime/storage/recover.ts';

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

function replay(files: Recorded['files']): { state: unknown; commands: Set<string> } {
  const image = Object.entries(files).map(
    ([name, text]) => [name, Uint8Array.from(Buffer.from(text, 'base64'))] as const,
  );
  const { snapshot, entries, damage } = recoverLog(imageReader(new Map(image)));
  assert.equal(damage, undefined);
  const state = restoreImage(snapshot?.sections);
  const commands = new Set<string>();
  for (const entry of entries.filter(({ index }) => index > state.appliedIndex)) {
    if (entry.kind === 'noop' || entry.kind === 'config') skip(state, entry.index);
    else {
      const command = decodeCommand(entry.data);
      commands.add(command.type);
      apply(state, entry.index, command);
    }
  }
  const { header, runs } = toSections(state);
  return { state: JSON.parse(JSON.stringify([header, runs.map((run) => run.encode())])), commands };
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
  return { story, files, state: replay(files).state };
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
    const seen = all.flatMap(({ story, files, state }) => {
      const now = replay(files);
      assert.deepEqual(now.state, state, story);
      return [...now.commands];
    });
    for (const type of ['adopt', 'rival', 'claimBatch']) assert.ok(seen.includes(type), type);
  });
