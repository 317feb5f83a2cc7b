/** Tracks leaders for the timeline and writes a summary line at each change of leader. */
import { nodeOfMember, type CellId } from '../../src/core/lib/ids.ts';
import type { Config, Role } from '../../src/core/raft/types.ts';
import type { NodeView } from '../checkers/checker.ts';
import { readable } from './names.ts';

/** One node's period as leader. Times are in ms. */
export interface LeaderPeriod {
  readonly node: string;
  readonly term: number;
  readonly cell: CellId;
  readonly since: number;
  /** When the node stepped down or stopped; undefined while it leads. */
  until: number | undefined;
  claims: number;
  results: number;
}

type Say = (kind: 'leader' | 'detail', who: string, text: string) => void;

const roleWords: Readonly<Record<Role, string>> = {
  follower: 'follower',
  preCandidate: 'pre-candidate',
  candidate: 'candidate',
  leader: 'leader',
};

export class Leadership {
  /** All leadership periods, ordered by start time. */
  readonly reigns: LeaderPeriod[] = [];
  readonly #current = new Map<CellId, LeaderPeriod>();
  /** The cell and term of each node that considers itself leader, by node name. */
  readonly #leading = new Map<string, { readonly cell: CellId; readonly term: number }>();
  /** The last role and term reported for each node, for `--trace=all`. */
  readonly #roles = new Map<string, string>();
  readonly #say: Say;

  constructor(say: Say) {
    this.#say = say;
  }

  /** Registers a node that already leads when the timeline is attached. */
  known({ name, replica }: NodeView, now: number): void {
    if (replica?.raft.role !== 'leader') return;
    const { term } = replica.raft;
    this.#leading.set(name, { cell: replica.cell, term });
    this.#add({
      node: name,
      term,
      cell: replica.cell,
      since: now,
      until: undefined,
      claims: 0,
      results: 0,
    });
  }

  /** Called after each step of a node's Raft core. */
  stepped(node: NodeView, now: number): void {
    const { replica, name } = node;
    if (replica === undefined) return;
    const { role, term } = replica.raft;
    const known = this.#leading.get(name);
    if (role === 'leader') {
      if (known?.term === term && known.cell === replica.cell)
        this.#resumes(name, replica.cell, term, now);
      else this.#begins(name, replica.cell, term, now);
    } else if (known !== undefined) {
      this.ended(name, now);
      this.#say(
        'leader',
        name,
        `steps down (term ${known.term}${term > known.term ? `, has seen term ${term}` : ''})`,
      );
    }
    this.#detail(name, role, term);
  }

  #detail(name: string, role: Role, term: number): void {
    const text = `${roleWords[role]} in term ${term}`;
    if (this.#roles.get(name) === text) return;
    this.#roles.set(name, text);
    if (role !== 'leader') this.#say('detail', name, text);
  }

  /** Ends a node's leadership period because it died or was paused. */
  lost(name: string, now: number): void {
    for (const reign of this.#current.values()) if (reign.node === name) reign.until ??= now;
  }

  /** Records that a node has crashed, stepped down or left its cell. It cannot resume as leader. */
  ended(name: string, now: number): void {
    this.lost(name, now);
    this.#leading.delete(name);
  }

  /** Adds claims or results to the statistics of the cell's current leader. */
  count(cell: CellId, what: 'claims' | 'results', count: number): void {
    const reign = this.#current.get(cell);
    if (reign !== undefined) reign[what] += count;
  }

  #begins(name: string, cell: CellId, term: number, now: number): void {
    this.lost(name, now);
    this.#leading.set(name, { cell, term });
    const before = this.#current.get(cell);
    const story =
      before === undefined
        ? `first leader of cell ${cell.slice(0, 8)}`
        : describeBefore(before, now);
    this.#add({ node: name, term, cell, since: now, until: undefined, claims: 0, results: 0 });
    this.#say('leader', name, `becomes leader in term ${term}; ${story}`);
  }

  /** Begins a new period for a leader that has resumed from a pause without having been replaced. */
  #resumes(name: string, cell: CellId, term: number, now: number): void {
    const reign = this.#current.get(cell);
    if (reign?.node !== name || reign.term !== term || reign.until === undefined) return;
    this.#add({ node: name, term, cell, since: now, until: undefined, claims: 0, results: 0 });
  }

  #add(reign: LeaderPeriod): void {
    this.reigns.push(reign);
    const before = this.#current.get(reign.cell);
    if (before !== undefined) before.until ??= reign.since;
    this.#current.set(reign.cell, reign);
  }
}

function describeBefore(
  { node, term, since, until, claims, results }: LeaderPeriod,
  now: number,
): string {
  const gap =
    until === undefined
      ? `${node} may not have noticed yet`
      : `no leader for ${Math.round(now - until)} ms`;
  const length = (((until ?? now) - since) / 1000).toFixed(1);
  return `${gap}; previous leader ${node} for ${length} s in term ${term} (${claims} claims, ${results} results)`;
}

export function describeConfig({ voters, outgoing, standbys }: Config): string {
  const names = (members: readonly string[]): string =>
    members.map((member) => readable(nodeOfMember(member as never))).join(' ') || 'none';
  const change =
    outgoing.length === 0
      ? `voters ${names(voters)}`
      : `voters ${names(outgoing)} → ${names(voters)} (joint configuration)`;
  return standbys.length === 0 ? change : `${change}; standbys ${names(standbys)}`;
}
