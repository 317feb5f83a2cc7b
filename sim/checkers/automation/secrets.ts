/**
 * Checks secrets across takeovers, merges and key rotations.
 *
 * @invariant S65 An execution gets exactly the secrets that its module names.
 * @invariant S66 A run is accepted only if its secrets exist.
 * @invariant S67 A removed secret stays removed.
 * @invariant S68 Resealing changes neither the value nor the identity of a version.
 * @invariant S69 A cached result is reused only with the values of the secrets that its execution
 *   had.
 */
import { specOf } from '../../../src/core/cell/state/accessors.ts';
import { isFinal, type CellState, type ModuleRecord } from '../../../src/core/cell/state/state.ts';
import { decodeValue } from '../../../src/core/cell/tables/values.ts';
import type { CellId, NodeId } from '../../../src/core/lib/ids.ts';
import type { Execution } from '../../../src/ports/executor.ts';
import { keyIdOf, openText } from '../../../src/runtime/secrets/sealed-text.ts';
import type { Ledger } from '../../ledger.ts';
import { SimSealer } from '../../ports/sealer.ts';
import type { Applied, Checker, Report } from '../checker.ts';

/** Returns a value for a secret. It contains the name, so that a mix-up is detectable. */
export function secretValueOf(name: string, serial: number): string {
  return `${name}=${serial}`;
}

/** Each version of each row, as `NAME ROW VERSION VALUE`. */
type Versions = readonly string[];

export class SecretChecker implements Checker {
  readonly #report: Report;
  /** The versions in each cell after its last change to a table. */
  readonly #versions = new Map<CellId, Versions>();
  readonly #removedRows = new Set<string>();
  /** The current values that executions got, by node and fence. */
  readonly #given = new Map<string, string>();
  /** The values with which each cached result was computed, by cache key. */
  readonly #computedWith = new Map<string, string>();

  constructor(report: Report, ledger: Ledger) {
    this.#report = report;
    const others = ledger.onExecution;
    ledger.onExecution = (execution, node) => {
      others?.(execution, node);
      this.#started(execution, node);
    };
  }

  #started({ spec, secrets = [], deniedSecrets = {}, fence }: Execution, node: NodeId): void {
    const names = [...new Set(secrets.map(({ name }) => name))];
    const isWrong = secrets.some(({ name, value }) => !value.startsWith(`${name}=`));
    // S191 checks which secrets a build is denied.
    const due = (spec.secrets ?? [])
      .filter((name) => !(name in deniedSecrets))
      .filter((name) => names.includes(name) || spec.variableSecrets?.includes(name) !== true);
    if (isWrong || names.join() !== due.join())
      this.#report('S65', `${spec.name} got the secrets ${JSON.stringify(secrets)}`);
    const current = names.map((wanted) => secrets.find(({ name }) => name === wanted)!.value);
    if (names.length > 0) this.#given.set(`${node} ${fence}`, current.join());
  }

  applied({ node, cell, command, events, first }: Applied): void {
    const state = node.replica?.state;
    if (!first || state === undefined) return;
    const type = command?.type;
    if (type === 'put' || type === 'delete' || type === 'adopt' || !this.#versions.has(cell))
      this.#tableChanged(cell, state, command);
    for (const event of events) {
      // An imported run was checked in the cell that accepted it, against that cell's secrets.
      if (event.type === 'runSubmitted' && type !== 'adopt') this.#submitted(state, event.run);
      if (event.type !== 'module' || event.phase !== 'succeeded') continue;
      const module = state.runs.get(event.run)?.modules[event.module];
      if (module === undefined || module.cacheKey === '') continue;
      if (type === 'reuse' || type === 'claimBatch') this.#reused(state, module);
      const given = this.#given.get(`${module.nodeId} ${module.acceptedFence}`);
      if (type === 'results' && given !== undefined) this.#computedWith.set(module.cacheKey, given);
    }
  }

  #tableChanged(cell: CellId, state: CellState, command: Applied['command']): void {
    const before = this.#versions.get(cell);
    const after = versionsOf(state);
    this.#versions.set(cell, after);
    if (before === undefined) return;
    if (command?.type === 'put' && command.reseals !== undefined && before.join() !== after.join())
      this.#report('S68', `resealing changed ${before.join(', ')} to ${after.join(', ')}`);
    if (command?.type !== 'delete') return;
    const kept = after.map(rowOf);
    for (const row of before.map(rowOf)) if (!kept.includes(row)) this.#removedRows.add(row);
  }

  #submitted(state: CellState, run: number): void {
    for (const module of state.runs.get(run)?.modules ?? []) {
      const { name, secrets = [], variableSecrets = [], condition } = specOf(module);
      const missing = secrets.find(
        (secret) => !state.tables.secrets.rows.has(secret) && !variableSecrets.includes(secret),
      );
      if (missing !== undefined && !isFinal(module.phase) && condition?.under !== 0)
        this.#report('S66', `a run was accepted although ${name} needs the missing ${missing}`);
    }
  }

  #reused(state: CellState, { cacheKey }: ModuleRecord): void {
    const used = this.#computedWith.get(cacheKey);
    const current = used?.split(',').map((value) => {
      const name = value.slice(0, value.indexOf('='));
      const version = state.tables.secrets.rows.get(name)?.[0]?.versions[0];
      return version && plainValue(name, version.value);
    });
    if (used !== current?.join())
      this.#report('S69', `a result for ${used} was reused with ${current?.join()}`);
  }

  /** @param state The state of the final merged cell. */
  finish(state: CellState): void {
    const back = versionsOf(state).find((version) => this.#removedRows.has(rowOf(version)));
    if (back !== undefined) this.#report('S67', `a removed secret has returned: ${back}`);
  }
}

function versionsOf(state: CellState): Versions {
  return [...state.tables.secrets.rows].flatMap(([name, rows]) =>
    rows.flatMap((row) =>
      row.versions.map(({ id, value }) => `${name} ${row.id} ${id} ${plainValue(name, value)}`),
    ),
  );
}

function rowOf(version: string): string {
  return version.split(' ', 2).join(' ');
}

/** Decrypts the encoded value of a row, whichever key it is sealed with. */
function plainValue(name: string, value: string): string | undefined {
  const { sealed } = decodeValue('secrets', value)!;
  const sealer = new SimSealer();
  sealer.keys.push(keyIdOf(sealed));
  return openText(sealer, { table: 'secrets', key: name }, sealed);
}
