/**
 * Predicts what an nftables ruleset does with a new connection from another host. The source of the
 * connection is unknown, so a rule that accepts only some sources counts as opening the port, and a
 * rule that drops only some sources is ignored.
 */

export interface Port {
  readonly port: number;
  readonly protocol: 'tcp' | 'udp';
}

/** The parts of `nft --json list ruleset` that matter here; see libnftables-json(5). */
interface Entry {
  readonly chain?: Named & { readonly hook?: string; readonly policy?: string };
  readonly set?: Named & { readonly elem?: unknown };
  readonly rule?: Table & { readonly chain: string; readonly expr: readonly Statement[] };
}

interface Table {
  readonly family: string;
  readonly table: string;
}

interface Named extends Table {
  readonly name: string;
}

interface Selector {
  readonly payload?: { readonly protocol?: string; readonly field?: string };
  readonly meta?: { readonly key: string };
  readonly ct?: { readonly key: string };
}

interface Statement {
  readonly match?: { readonly op: string; readonly left: Selector; readonly right: unknown };
  readonly vmap?: {
    readonly key: Selector;
    readonly data: { readonly set?: readonly (readonly [unknown, Statement])[] };
  };
  readonly jump?: { readonly target: string };
  readonly goto?: { readonly target: string };
}

/** `none` means that evaluation continues with the next rule. */
type Outcome = 'accept' | 'drop' | 'return' | 'none' | 'unknown';

/** The kernel allows this many nested jumps. */
const JUMPS_MAX = 16;

/**
 * Returns the family, table and name of each input chain that blocks the port. The result is
 * undefined if the ruleset cannot be interpreted, for example because iptables wrote it.
 */
export function blockingChains(json: string, port: Port): string[][] | undefined {
  try {
    const { nftables: entries } = JSON.parse(json) as { nftables: readonly Entry[] };
    const verdicts = entries.flatMap(({ chain }) => {
      if (chain?.hook !== 'input' || !['inet', 'ip'].includes(chain.family)) return [];
      const outcome = new TableWalk(entries, chain, port).chain(chain.name, 0);
      return [{ chain, verdict: outcome === 'none' ? chain.policy : outcome }];
    });
    const blocking = verdicts.filter(({ verdict }) => verdict === 'drop');
    if (blocking.length === 0 && verdicts.some(({ verdict }) => verdict === 'unknown'))
      return undefined;
    return blocking.map(({ chain }) => [chain.family, chain.table, chain.name]);
  } catch {
    return undefined;
  }
}

/** Follows a connection through the chains of one table. */
class TableWalk {
  readonly #entries: readonly Entry[];
  readonly #port: Port;

  constructor(entries: readonly Entry[], { family, table }: Table, port: Port) {
    this.#entries = entries.filter(({ rule, set }) =>
      [rule, set].some((one) => one?.family === family && one.table === table),
    );
    this.#port = port;
  }

  chain(name: string, depth: number): Outcome {
    if (depth > JUMPS_MAX) return 'unknown';
    for (const { rule } of this.#entries) {
      const outcome = rule?.chain === name ? this.#rule(rule.expr, depth) : 'none';
      if (outcome !== 'none') return outcome === 'return' ? 'none' : outcome;
    }
    return 'none';
  }

  #rule(statements: readonly Statement[], depth: number): Outcome {
    let isCertain = true;
    for (const statement of statements) {
      const { match } = statement;
      const matches = match === undefined || this.#matches(match.left, match.right, match.op);
      if (matches === false) return 'none';
      if (matches === undefined || 'limit' in statement) isCertain = false;
      const outcome = this.#verdict(statement, depth);
      if (outcome === 'none') continue;
      return isCertain || outcome === 'accept' || outcome === 'unknown' ? outcome : 'none';
    }
    return 'none';
  }

  #verdict(statement: Statement, depth: number): Outcome {
    const { vmap, jump, goto } = statement;
    if ('accept' in statement) return 'accept';
    if ('drop' in statement || 'reject' in statement) return 'drop';
    if ('return' in statement) return 'return';
    if ('xt' in statement) return 'unknown';
    if (jump !== undefined) return this.chain(jump.target, depth + 1);
    if (goto !== undefined) {
      const outcome = this.chain(goto.target, depth + 1);
      return outcome === 'none' ? 'return' : outcome;
    }
    if (vmap === undefined) return 'none';
    if (vmap.data.set === undefined) return 'unknown';
    for (const [value, verdict] of vmap.data.set) {
      const matches = this.#matches(vmap.key, value, '==');
      if (matches !== false) return matches === true ? this.#verdict(verdict, depth) : 'unknown';
    }
    return 'none';
  }

  /** Returns undefined if the result depends on the source of the connection. */
  #matches({ payload, meta, ct }: Selector, values: unknown, op: string): boolean | undefined {
    const { port, protocol } = this.#port;
    if (
      payload !== undefined &&
      ![protocol, 'th', 'ip', 'ether'].includes(payload.protocol ?? 'th')
    )
      return false;
    const compare = (own: string | number): boolean | undefined =>
      ['==', 'in', '!='].includes(op) ? this.#contains(values, own) !== (op === '!=') : undefined;
    if (payload?.field === 'dport') return compare(port);
    if (payload?.field === 'protocol' || meta?.key === 'l4proto') return compare(protocol);
    if (ct?.key === 'state') return compare('new');
    if (meta?.key.startsWith('iif') === true && values === 'lo') return op === '!=';
    return undefined;
  }

  #contains(values: unknown, own: string | number): boolean {
    if (Array.isArray(values)) return values.some((value) => this.#contains(value, own));
    if (typeof values === 'string' && values.startsWith('@'))
      return this.#entries.some(
        ({ set }) => set?.name === values.slice(1) && this.#contains(set.elem, own),
      );
    if (typeof values !== 'object' || values === null) return values === own;
    const { set, range, elem } = values as {
      set?: unknown;
      range?: [number, number];
      elem?: { val: unknown };
    };
    if (range === undefined) return this.#contains(set ?? elem?.val, own);
    return range[0] <= Number(own) && Number(own) <= range[1];
  }
}
