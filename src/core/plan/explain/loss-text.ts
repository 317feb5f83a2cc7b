/** The loss of a node, in sentences. */
import { majorityOf } from '../../raft/quorum.ts';
import type { NodeId } from '../../lib/ids.ts';
import { sizeText } from '../../lib/size-text.ts';
import { counted, listed } from './format.ts';
import type { Affected, WorkLoss } from './loss.ts';

interface Voter {
  readonly nodeId: NodeId;
  readonly name: string;
  readonly alive: boolean;
}

/** Who leads afterwards, and how safe the queue is then. */
export interface LeadLoss {
  /** The node leads now. */
  readonly leads: boolean;
  /** Voters that are left; empty when they are no majority any more. */
  readonly successors: readonly string[];
  /** Further losses that the rest can take, before others have taken the place of the node. */
  readonly lossesTolerated: number;
}

/** @param voters all of them, also those that are gone. */
export function leadLoss(voters: readonly Voter[], node: NodeId, leader: NodeId | ''): LeadLoss {
  const left = voters
    .filter(({ nodeId, alive }) => alive && nodeId !== node)
    .map(({ name }) => name);
  const spare = left.length - majorityOf(voters.length);
  return {
    leads: node === leader,
    successors: spare < 0 ? [] : left,
    lossesTolerated: Math.max(0, spare),
  };
}

/**
 * The worst comes first within what matters now.
 * @param second the other one of two machines, which goes on alone; '' = there is none.
 */
export function lossText(node: string, lead: LeadLoss, work: WorkLoss, second = ''): string[] {
  const { restarted, effectful, remade, failing, gone, stranded } = work;
  const nobody = lead.successors.length === 0;
  const lines = [
    nobody && second !== ''
      ? `${second} goes on alone after 15 s.`
      : nobody
        ? `Nobody leads until ${node} is back: what runs elsewhere goes on, and nothing new begins.`
        : lead.leads
          ? `${listed(lead.successors)} ${lead.successors.length === 1 ? 'leads' : 'can lead: one of them does'} within moments.`
          : 'The leader stays.',
    said(restarted, (what, one) => `${what} ${one ? 'begins' : 'begin'} again on other machines`),
    said(
      effectful,
      (what, one) =>
        `${what} ${one ? 'is' : 'are'} effectful and ${one ? 'waits' : 'wait'} until ${one ? 'it has' : 'they have'} certainly stopped on ${node}`,
    ),
    said(
      remade,
      (what, one, size) =>
        `${what} ${one ? 'is' : 'are'} done and ${one ? 'runs' : 'run'} again, since only ${node} has the files (${size})`,
    ),
    said(
      failing,
      (what, one) =>
        `${what} ${one ? 'is' : 'are'} done and not repeated, since effectful, and only ${node} has the files: ${one ? 'its run fails' : 'their runs fail'}`,
    ),
    said(
      stranded,
      (what, one) =>
        `${what} ${one ? 'waits' : 'wait'}, since only ${node} has what ${one ? 'it requires' : 'they require'}`,
    ),
    said(
      gone,
      (what, _one, size) =>
        `What ${what} of finished runs left is lost: only ${node} has it (${size})`,
    ),
  ].filter((line) => line !== '');
  if (lines.length === 1 && !nobody) lines.push('No work is lost.');
  if (!nobody) lines.push(afterwards(lead));
  return lines;
}

function afterwards({ lossesTolerated }: LeadLoss): string {
  return lossesTolerated === 0
    ? 'After that no further machine that votes may be lost.'
    : `After that ${lossesTolerated === 1 ? 'one more machine' : `${lossesTolerated} more machines`} may be lost.`;
}

function said(
  { count, modules, bytes }: Affected,
  sentence: (what: string, isOne: boolean, size: string) => string,
): string {
  if (count === 0) return '';
  const what = count <= modules.length ? listed(modules) : counted(count, 'module');
  return `${sentence(what, count === 1, sizeText(bytes))}.`;
}
