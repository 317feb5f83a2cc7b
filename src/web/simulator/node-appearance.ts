/** The symbol, label and CSS class that represent each state of a simulated node. */
import type { MachineView, SessionView } from '../../../sim/browser/view.ts';

export interface NodeAppearance {
  readonly kind: 'leads' | 'votes' | 'helps' | 'asks' | 'held' | 'down';
  readonly sign: string;
  readonly word: string;
}

export function appearanceOf({ state, role }: Pick<MachineView, 'state' | 'role'>): NodeAppearance {
  if (state === 'down') return { kind: 'down', sign: '✕', word: 'off' };
  if (state === 'asleep') return { kind: 'held', sign: '☾', word: 'asleep' };
  if (state === 'paused') return { kind: 'held', sign: '⏸', word: 'frozen' };
  switch (role) {
    case 'leader':
      return { kind: 'leads', sign: '★', word: 'leader' };
    case 'candidate':
      return { kind: 'asks', sign: '?', word: 'candidate' };
    case 'voter':
      return { kind: 'votes', sign: '●', word: 'voter' };
    case 'standby':
      return { kind: 'helps', sign: '○', word: 'standby' };
    case 'worker':
      return { kind: 'helps', sign: '·', word: 'worker' };
    case 'seeking':
    case 'none':
      return { kind: 'helps', sign: '…', word: 'finding peers' };
  }
}

/**
 * Returns the groups of nodes that are connected by two-way links, directly or indirectly. Nodes
 * that are off belong to no group.
 */
export function partitionsOf({
  machines,
  cuts,
}: Pick<SessionView, 'machines' | 'cuts'>): number[][] {
  const isCut = new Set(cuts.map(([from, to]) => from * machines.length + to));
  const left = new Set(machines.flatMap(({ state }, at) => (state === 'down' ? [] : [at])));
  const islands: number[][] = [];
  for (const first of left) {
    const island = [first];
    left.delete(first);
    // This is a breadth-first search, so `island` grows during the loop.
    for (const from of island)
      for (const to of left) {
        if (isCut.has(from * machines.length + to) || isCut.has(to * machines.length + from))
          continue;
        left.delete(to);
        island.push(to);
      }
    islands.push(island.toSorted((a, b) => a - b));
  }
  return islands;
}
