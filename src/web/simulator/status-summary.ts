/**
 * Describes the simulated cluster's status to the user, explains it, and suggests what to try next.
 */
import type { Action } from '../../../sim/browser/story.ts';
import type { SessionView } from '../../../sim/browser/view.ts';
import { groupedCount } from '../../core/text/count.ts';
import { formatDuration } from '../../core/text/duration.ts';
import { formatList } from '../../core/text/list.ts';
import { capitalized } from '../../core/text/phrase.ts';
import { toleratedFailures } from '../../core/text/tolerance.ts';
import { partitionsOf } from './node-appearance.ts';

export interface StatusSummary {
  readonly tone: 'good' | 'warn' | 'bad';
  readonly text: string;
  readonly why: string;
}

export function statusSummaryOf(view: SessionView): StatusSummary {
  const { machines, leader, spare, takeover, violation } = view;
  if (violation !== undefined)
    return {
      tone: 'bad',
      text: 'Skein violated an invariant, so the simulation has stopped.',
      why: `This is a bug. Please report it and include the URL of this page. ${violation.invariant}: ${violation.message}`,
    };
  const parted = partedText(view);
  const leaders = machines.filter(({ role, state }) => role === 'leader' && state === 'up');
  if (new Set(leaders.map(({ cell }) => cell)).size > 1)
    return {
      tone: 'warn',
      text: `${formatList(leaders.map(({ name }) => name))} each lead a side of their own.`,
      why: `One side has taken over without the other, so a module may run on both. An effectful module waits instead. The sides merge when they can reach each other again.${parted}`,
    };
  const successor =
    takeover &&
    `${machines[takeover.machine]!.name} takes over after ${formatDuration(takeover.afterMs)}`;
  if (leader === -1 && successor !== undefined)
    return {
      tone: 'warn',
      text: `No leader. ${successor} without one.`,
      why: `One of two nodes cannot tell a crash from a partition, so it waits before it continues alone.${parted}`,
    };
  if (leader === -1)
    return spare < 0
      ? {
          tone: 'bad',
          text: 'Too few nodes are connected.',
          why: `More than half of the voters must be able to reach each other. No new modules start, but nothing is lost. Runs continue when enough nodes are back.${parted}`,
        }
      : {
          tone: 'warn',
          text: 'No leader at the moment.',
          why: `After one second without a message from the leader, a voter calls an election. It becomes the leader if most voters agree.${parted}`,
        };
  const { name } = machines[leader]!;
  if (successor !== undefined)
    return {
      tone: 'good',
      text: `${name} is the leader. If it fails, ${successor}.`,
      why: `The leader assigns modules to nodes and records every result. The standby keeps a copy.${parted}`,
    };
  const others = leaders.filter((other) => other.name !== name);
  const old =
    others.length === 0
      ? ''
      : ` The previous leader (${others.map((one) => one.name).join(' and ')}) has not noticed the change yet. It cannot record anything without a majority, and will step down within a second.`;
  return {
    tone: spare > 0 ? 'good' : 'warn',
    text: `${name} is the leader. ${capitalized(toleratedFailures(spare))}.`,
    why: `The leader assigns modules to nodes and records every result. Every other voter keeps a copy and can be elected.${old}${parted}`,
  };
}

function partedText(view: SessionView): string {
  const islands = partitionsOf(view);
  if (view.cuts.length === 0 || islands.length < 2) return '';
  const sides = islands.map((island) => island.map((at) => view.machines[at]!.name).join(', '));
  return ` The network is partitioned: ${sides.join(' | ')}.`;
}

export interface Suggestion {
  readonly text: string;
  readonly action: Action;
}

/** Returns suggested actions, most instructive first. */
export function suggestionsFor(view: SessionView): Suggestion[] {
  const { machines, leader, cuts } = view;
  const down = machines.flatMap(({ state }, at) => (state === 'down' ? [at] : []));
  const ideas: Suggestion[] = [];
  if (cuts.length > 0)
    ideas.push({ text: 'Heal the network', action: { type: 'heal', groups: [] } });
  if (down.length > 0)
    ideas.push({
      text:
        down.length === 1
          ? `Restart ${machines[down[0]!]!.name}`
          : `Restart ${groupedCount(down.length, 'node')}`,
      action: { type: 'start', nodes: down },
    });
  else if (leader !== -1)
    ideas.push({
      text: `Kill ${machines[leader]!.name} (leader)`,
      action: { type: 'kill', nodes: [leader] },
    });
  return ideas;
}
