/**
 * Chooses the jobs that get `fixed-path`. Test runners record absolute paths, and lose tests from a
 * merged report unless the shards and the merge ran in the same directory, as on a hosted runner.
 */
import type { InputNode } from '../pipeline/text/input.ts';
import { quote } from '../pipeline/text/problems.ts';
import type { Notes } from './notes.ts';

export interface SharingJob {
  readonly name: string;
  readonly node: InputNode;
  readonly scripts: () => string;
}

/** A matrix job, and a job that downloads its artifacts. */
export type ShardsAndMerge = readonly [shards: SharingJob, merge: SharingJob];

/** A daemon does not know the fixed path, and `sudo` does not work in a user namespace. */
const LEAVES_NAMESPACE = /(?<![\w.$-])(?:docker(?:-compose)?|podman|sudo|doas)(?=[ \t]|$)/m;

/** Returns the names of the jobs, and reports those that cannot have the fixed path. */
export function jobsWithFixedPath(pairs: readonly ShardsAndMerge[], notes: Notes): Set<string> {
  const obstacles = new Map<string, string | undefined>();
  const isAble = ({ name, node, scripts }: SharingJob): boolean => {
    if (obstacles.has(name)) return obstacles.get(name) === undefined;
    const command = LEAVES_NAMESPACE.exec(scripts().replaceAll(/^[ \t]*#.*/gm, ''))?.[0];
    obstacles.set(name, command);
    if (command !== undefined)
      notes.check(
        node,
        `${quote(name)} calls ${quote(command)}, so it gets no \`fixed-path\`, and each shard has another working directory than the job that downloads its artifacts`,
        'a merged test report may lose tests; to merge one, remove the call and set `fixed-path: true` on both jobs',
      );
    return command === undefined;
  };
  const able = pairs.filter((pair) => !pair.map(isAble).includes(false));
  return new Set(able.flat().map(({ name }) => name));
}
