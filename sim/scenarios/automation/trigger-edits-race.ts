/**
 * Users save one trigger at the same moment, and their writes are resent, also across a partition.
 *
 * @invariant S101 Within one cell, only one edit that expects a version of a trigger replaces it,
 *   and a resent edit gets its first reply.
 */
import { encodeValue } from '../../../src/core/cell/tables/values.ts';
import { triggerValueOf } from '../../../src/core/cell/occasions/rows.ts';
import { encodeStoredRun } from '../../../src/core/cell/occasions/stored-run.ts';
import type { SimNode } from '../../sim-node.ts';
import { scheduledRun } from '../../workload/triggering.ts';
import { merge, pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

/** One user's edit of a trigger, which is sent through `node`. */
type Save = readonly [node: SimNode, user: string];

const REFUSED = 'TRIGGER_CHANGED';

export const triggerEditsRace: Scenario = {
  name: 'trigger-edits-race',
  description: 'of two simultaneous edits of a trigger one is refused, and a resent edit is not',
  proof: { mutants: ['stale-edit-accepted'], invariants: ['S101'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const versions = (name: string) =>
      scene.replica(scene.leader).state.tables.triggers.rows.get(name)![0]!.versions;
    const authors = (name: string) => versions(name).map((one) => triggerValueOf(one).by);
    const demand = (what: string, found: readonly string[], ...wanted: readonly string[]): void =>
      scene.demand('S101', found.join() === wanted.join(), `${what}: ${found.join(', ')}`);
    const race = (name: string, version: string, one: string, other: string): void => {
      const replies = save(scene, name, version, [first, one], [second, other]);
      demand('the replies to simultaneous saves', replies.toSorted(), REFUSED, 'ok');
      demand('the stored save', authors(name), replies[0] === 'ok' ? one : other);
      demand(
        'a later save',
        save(scene, name, versions(name)[0].id, [first, `${one}-again`]),
        'ok',
      );
      const resent = save(scene, name, version, [second, one], [first, other]);
      demand('the replies to resent saves', resent, ...replies);
      demand('the stored save after resending', authors(name), `${one}-again`);
    };
    scene.run(2000);
    race('resent', '', 'ada', 'bob');
    race('resent', versions('resent')[0].id, 'cy', 'dee');
    race('contested', '', 'eve', 'fay');

    const [resent, contested] = [versions('resent')[0].id, versions('contested')[0].id];
    partition(scene, second);
    const twice = save(scene, 'resent', resent, [first, 'gus'], [second, 'gus']);
    const both = save(scene, 'contested', contested, [first, 'hal'], [second, 'ivy']);
    demand('the replies during a partition', [...twice, ...both], 'ok', 'ok', 'ok', 'ok');
    merge(scene);
    demand('a save that both sides received', authors('resent'), 'gus');
    demand('the saves of both sides', authors('contested').toSorted(), 'hal', 'ivy');
    const late = save(scene, 'contested', contested, [second, 'hal'], [first, 'ivy']);
    demand('the replies to saves resent after the merge', late, 'ok', 'ok');
    const [won, lost] = versions('contested');
    demand(
      'an edit of the losing save',
      save(scene, 'contested', lost!.id, [first, 'jo']),
      REFUSED,
    );
    race('contested', won.id, 'kim', 'lee');
  },
};

/** Sends the saves at the same moment, and returns `ok` or an error code for each. */
function save(
  scene: Scene,
  name: string,
  expectedVersion: string,
  ...saves: readonly Save[]
): string[] {
  const replies = saves.map(() => '');
  for (const [at, [node, by]] of saves.entries()) {
    const on = { schedule: [], overlap: 'default', catchUpMs: 0 } as const;
    const spec = encodeStoredRun({ ...scheduledRun(10), name: by });
    const value = encodeValue('triggers', { on, spec, by });
    const { process, runtime } = node.incarnation!;
    process.run(() =>
      runtime.request(
        { type: 'trigger', action: 'put', name, row: '', value, write: by, expectedVersion },
        (error) => void (replies[at] = error?.code ?? 'ok'),
      ),
    );
  }
  scene.until('every save has a reply', () => !replies.includes(''));
  return replies;
}
