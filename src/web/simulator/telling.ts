/** What somebody sees, in words that need no others: how it stands, why, and what could be tried next. */
import type { Action } from '../../../sim/browser/story.ts';
import type { SessionView } from '../../../sim/browser/view.ts';
import { amount } from '../ui/format.ts';
import { islandsOf } from './looks.ts';

export interface Telling {
  readonly tone: 'good' | 'warn' | 'bad';
  readonly text: string;
  readonly why: string;
}

export function tellingOf(view: SessionView): Telling {
  const { machines, leader, spare, violation } = view;
  if (violation !== undefined)
    return {
      tone: 'bad',
      text: 'Skein broke a promise, so nothing goes on.',
      why: `This is a bug: please report it with the address of this page. ${violation.invariant}: ${violation.message}`,
    };
  const parted = partedText(view);
  if (leader === -1)
    return spare < 0
      ? {
          tone: 'bad',
          text: 'Nobody can lead.',
          why: `A leader needs the votes of more than half of all voters, and nowhere do so many reach each other. Nothing new begins and nothing is lost: work goes on when enough of them are back.${parted}`,
        }
      : {
          tone: 'warn',
          text: 'Nobody leads at the moment.',
          why: `Machines that have heard nothing from their leader for a second ask the others for their votes. Whoever gets more than half leads.${parted}`,
        };
  const { name } = machines[leader]!;
  const others = machines.filter(
    ({ role, state }, at) => role === 'leader' && state === 'up' && at !== leader,
  );
  const old =
    others.length === 0
      ? ''
      : ` ${others.map((one) => one.name).join(' and ')} led before and does not know yet: without the others it can decide nothing, and it lets go within a second.`;
  return {
    tone: spare > 0 ? 'good' : 'warn',
    text: `${name} leads; ${spare > 0 ? `any ${spare === 1 ? 'one' : spare === 2 ? 'two' : spare} of those that vote may be lost` : 'none of those that vote may be lost now'}.`,
    why: `It hands out the work and writes down every result; the voters keep copies of what it writes.${old}${parted}`,
  };
}

function partedText(view: SessionView): string {
  const islands = islandsOf(view);
  if (view.cuts.length === 0 || islands.length < 2) return '';
  const sides = islands.map((island) => island.map((at) => view.machines[at]!.name).join(', '));
  return ` The network is parted: ${sides.join(' | ')}.`;
}

export interface Idea {
  readonly text: string;
  readonly action: Action;
}

/** What is worth a try, in the order in which one learns most. */
export function ideasFor(view: SessionView): Idea[] {
  const { machines, leader, cuts } = view;
  const down = machines.flatMap(({ state }, at) => (state === 'down' ? [at] : []));
  const ideas: Idea[] = [];
  if (cuts.length > 0)
    ideas.push({ text: 'Mend the network', action: { type: 'heal', groups: [] } });
  if (down.length > 0)
    ideas.push({
      text:
        down.length === 1
          ? `Start ${machines[down[0]!]!.name} again`
          : `Start ${amount(down.length, 'machine')} again`,
      action: { type: 'start', nodes: down },
    });
  else if (leader !== -1)
    ideas.push({
      text: `Kill ${machines[leader]!.name}, which leads`,
      action: { type: 'kill', nodes: [leader] },
    });
  return ideas;
}
