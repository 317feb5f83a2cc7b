/** Checks the name in `skein exec --node`, so that a mistake does not leave the command waiting. */
import { nodeNameHint } from '../../../core/plan/explain/named-node.ts';
import { SkeinError } from '../../../errors.ts';
import type { NodeJson } from '../../../http/views/cluster.ts';
import { nodesNamed } from '../../../core/lib/node-lookup.ts';

/**
 * Returns the name of the only node that the text names, or else the text itself. A mere prefix does
 * not count, because a command for `web1`, which has left, must not run on `web10`.
 */
export function fullNodeName(
  text: string,
  nodes: readonly Pick<NodeJson, 'name' | 'nodeId'>[],
): string {
  const [only, another] = nodesNamed(nodes, text);
  return only !== undefined && another === undefined ? only.name : text;
}

/**
 * An offline or drained node is accepted, and the command waits for it.
 * @throws SkeinError NODE_NOT_FOUND, OPTION_INVALID
 */
export function checkNodeName(
  name: string,
  nodes: readonly Pick<NodeJson, 'name' | 'state'>[],
): void {
  const named = nodes.filter((node) => node.name === name);
  if (named.length === 0) {
    const hint = nodeNameHint(
      name,
      nodes.map((node) => node.name),
    );
    throw new SkeinError('NODE_NOT_FOUND', `no node is named ${JSON.stringify(name)} (${hint})`);
  }
  const online = named.filter(({ state }) => state !== 'dead');
  if (online.length > 1)
    throw new SkeinError('OPTION_INVALID', `${online.length} online nodes are named ${name}`, {
      hint: 'Run `skein config set name NAME` on one of them, and restart its node.',
    });
}
