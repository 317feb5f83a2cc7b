/**
 * Checks when effectful modules are killed and started again.
 *
 * @invariant S193 Within a run, an effectful module starts again only if it has failed or its node
 *   may have been replaced. A node fences an exclusive module only if it has lost contact with a
 *   quorum or with a working leader. The only voter does so only if another node has started, and
 *   it has hung for the quorum timeout.
 */
import type { NodeId } from '../../../src/core/lib/ids.ts';
import type { Execution } from '../../../src/ports/executor.ts';
import type { Timing } from '../../../src/runtime/init.ts';
import type { ExecutionRecord, Ledger, LedgerWatcher } from '../../ledger.ts';
import type { SimNode } from '../../sim-node.ts';
import { inputsSumOf } from '../../workload/behaviour.ts';
import type { Checker, NodeView, Report } from '../checker.ts';
import type { ClockRecord } from '../clocks.ts';
import { firstThatApplies } from '../exemptions.ts';
import type { Confirmations } from '../merge/confirmations.ts';
import { ContactRecord, type Machines } from './contact.ts';

/** The codes with which an execution is ended although the module has not failed. */
const INTERRUPTIONS = ['', 'MODULE_CANCELLED', 'NODE_STOPPING', 'SUPERVISOR_LOST'];

interface Cluster extends Machines {
  readonly init: { readonly timing: Timing };
  readonly ledger: Ledger;
  readonly clocks: ClockRecord;
  readonly report: Report;
  readonly checkers: { readonly confirmations: Confirmations };
}

interface Earlier {
  readonly record: ExecutionRecord;
  readonly boot: number;
  readonly inputs: number;
}

export class RestartChecker implements Checker, LedgerWatcher {
  readonly #cluster: Cluster;
  readonly #contact: ContactRecord;
  /** The last execution of each effectful module. */
  readonly #last = new Map<string, Earlier>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#contact = new ContactRecord(cluster);
  }

  stepped(node: NodeView): void {
    this.#contact.stepped(node as SimNode);
  }

  opened(record: ExecutionRecord, execution: Execution): void {
    const node = this.#nodeOf(record.node);
    if (record.effectful || record.limits.length > 0) this.#contact.watch(node);
    if (!record.effectful) return;
    const key = `${this.#cluster.ledger.canonicalId(record.runId)}/${record.name}`;
    const earlier = this.#last.get(key);
    const now = { record, boot: node.boot, inputs: inputsSumOf(execution) };
    this.#last.set(key, now);
    if (earlier !== undefined) this.#checkRepeat(earlier, now);
  }

  #checkRepeat({ record, boot, inputs }: Earlier, again: Earlier): void {
    const node = this.#nodeOf(record.node);
    // A fenced execution was checked when it ended, and S20 checks one that is still running.
    if (record.end === 'running' || !INTERRUPTIONS.includes(record.code)) return;
    const isRestarted =
      record.end === 'killed' ||
      record.code === 'NODE_STOPPING' ||
      node.boot !== boot ||
      node.state === 'down';
    const wasAlone = this.#cluster.nodes.every((other) => other === node || other.boot === 0);
    if (!isRestarted && !wasAlone && this.#contact.wasLostSince(node, record.startedAt)) return;
    const { confirmations } = this.#cluster.checkers;
    this.#cluster.report(
      'S193',
      `effectful module ${record.name} of ${record.runId} started again, although its execution on ${node.name} had ${record.ok ? 'succeeded' : 'not failed'} and that node stayed in contact`,
      firstThatApplies({
        'restarted-node': isRestarted,
        'changed-inputs': inputs !== again.inputs,
        'confirmed-off':
          confirmations.excusesOverlap([record, again.record]) && confirmations.isContradicted(),
      }),
    );
  }

  closed({ name, runId, node: id, code }: ExecutionRecord): void {
    if (code !== 'MODULE_FENCED') return;
    const node = this.#nodeOf(id);
    if (this.#mayBeReplaced(node)) return;
    this.#cluster.report(
      'S193',
      `${node.name} killed exclusive module ${name} of ${runId}, although no other node could have taken it over`,
    );
  }

  #mayBeReplaced(node: SimNode): boolean {
    const { kernel, init, clocks } = this.#cluster;
    const { selfFenceMs, stalledMs } = node.timing ?? init.timing;
    const { replica, runtime, incarnation } = node;
    const ago = (ms: number): number => clocks.ago(node.id, ms / node.clock.rate, kernel.now);
    if (replica === undefined || replica.cell !== runtime?.worker.lease.cell)
      return this.#contact.wasLostSince(node, ago(selfFenceMs));
    const { voters, outgoing } = replica.config;
    const isMerging = replica.state.lineage.mergingInto !== '' || replica.state.closedFor !== '';
    // A new member's log may still be empty, and then names no voter.
    const hasOnlyVote =
      voters.length > 0 && [...voters, ...outgoing].every((voter) => voter === replica.self);
    if (isMerging || !hasOnlyVote) return this.#contact.wasLostSince(node, ago(selfFenceMs));
    // The only voter can be replaced only by a takeover, after it has hung for the quorum timeout.
    const { paused, pausedAt } = incarnation!.process;
    const hasOthers = this.#cluster.nodes.some((other) => other !== node && other.boot > 0);
    return hasOthers && paused && pausedAt <= ago(stalledMs);
  }

  #nodeOf(id: NodeId): SimNode {
    return this.#cluster.nodes.find((node) => node.id === id)!;
  }
}
