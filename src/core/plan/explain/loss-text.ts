/** Describes the impact of a node failure in sentences. */
import { majorityOf } from '../../raft/quorum.ts';
import type { NodeId } from '../../lib/ids.ts';
import { formatCount } from '../../text/count.ts';
import { formatList } from '../../text/list.ts';
import { sizeText } from '../../text/size.ts';
import { furtherFailures } from '../../text/tolerance.ts';
import type { Affected, WorkLoss } from './loss.ts';

/** A voter or a standby. */
export interface Voter {
  readonly nodeId: NodeId;
  readonly name: string;
  readonly alive: boolean;
}

/** The effect of a node failure on leadership and fault tolerance. */
export interface LeadLoss {
  /** Whether the node is the current leader. */
  readonly leads: boolean;
  /** Names of the remaining live voters, or empty if they would not form a quorum. */
  readonly successors: readonly string[];
  /**
   * How many more voters could fail before the failed node is replaced, without losing the quorum.
   */
  readonly lossesTolerated: number;
}

/**
 * Computes the effect on leadership if `node` fails.
 * @param voters All voters, including offline ones.
 */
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
 * Returns one sentence per consequence of losing `node`, starting with the effect on leadership.
 * @param takeover The standby that would take over in a two-node cluster, and after how long.
 */
export function lossText(
  node: string,
  lead: LeadLoss,
  work: WorkLoss,
  takeover?: { readonly name: string; readonly afterMs: number },
): string[] {
  const { restarted, effectful, remade, failing, gone, stranded } = work;
  const nobody = lead.successors.length === 0;
  const lines = [
    nobody && takeover !== undefined
      ? `${takeover.name} takes over after ${Math.ceil(takeover.afterMs / 1000)} s and continues alone.`
      : nobody
        ? `The cluster has no leader until ${node} returns: modules on other nodes keep running, but no new ones start.`
        : lead.leads
          ? `${lead.successors.length === 1 ? '' : 'One of '}${formatList(lead.successors)} becomes the leader within moments.`
          : 'The leader does not change.',
    said(restarted, (what, one) => `${what} ${one ? 'restarts' : 'restart'} on other nodes`),
    said(
      effectful,
      (what, one) =>
        `${what} ${one ? 'is' : 'are'} effectful and ${one ? 'waits' : 'wait'} until ${one ? 'it is' : 'they are'} known to have stopped on ${node}`,
    ),
    said(
      remade,
      (what, one, size) =>
        `${what} already finished but must run again, because only ${node} has ${one ? 'its' : 'their'} artifacts (${size})`,
    ),
    said(
      failing,
      (what, one) =>
        `${what} ${one ? 'is' : 'are'} effectful and cannot run again, and only ${node} has ${one ? 'its artifacts, so its run fails' : 'their artifacts, so their runs fail'}`,
    ),
    said(
      stranded,
      (what, one) =>
        `${what} ${one ? 'waits' : 'wait'}, because only ${node} meets ${one ? 'its' : 'their'} requirements`,
    ),
    said(
      gone,
      (what, _one, size) =>
        `The artifacts of ${what} from finished runs are lost, because only ${node} has them (${size})`,
    ),
  ].filter((line) => line !== '');
  if (lines.length === 1 && !nobody) lines.push('No work is lost.');
  if (!nobody) lines.push(`After that, ${furtherFailures(lead.lossesTolerated)}.`);
  return lines;
}

function said(
  { count, modules, bytes }: Affected,
  sentence: (what: string, isOne: boolean, size: string) => string,
): string {
  if (count === 0) return '';
  const what = count <= modules.length ? formatList(modules) : formatCount(count, 'module');
  return `${sentence(what, count === 1, sizeText(bytes))}.`;
}
