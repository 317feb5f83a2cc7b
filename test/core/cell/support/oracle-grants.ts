/** Which claims the slow model grants, and what it looks at for that. */
import type { RunSpec } from '../../../../src/core/cell/spec/types.ts';
import {
  fits,
  isTemplate,
  type OracleModule,
  type OracleSession,
  type PastClaim,
} from './oracle-module.ts';

export abstract class OracleGrants {
  readonly runs = new Map<number, OracleModule[]>();
  protected readonly sessions = new Map<number, OracleSession>();
  protected readonly drained = new Set<string>();
  protected readonly specs = new Map<number, RunSpec>();
  protected readonly pausedRuns = new Set<number>();
  protected queuePaused = false;
  /** Modules of runs that were retired: some may still have to stop. */
  protected readonly forgotten: OracleModule[] = [];

  /** The modules of every run that there ever was. */
  protected readonly all = new Map<number, readonly OracleModule[]>();

  module(run: number, module: number): OracleModule | undefined {
    return this.runs.get(run)?.[module];
  }

  /** Runs that clean up, and after what. */
  protected readonly cleaning = new Map<number, 'cancelled' | 'failure'>();

  /** All has succeeded that the module needs; where modules have conditions, all has ended and they let it begin. */
  parentsDone(run: number, module: OracleModule): boolean {
    return this.isConditional(run)
      ? this.parentsEnded(run, module) && this.judged(run, module) === 'run'
      : module.spec.needs.every((need) => this.runs.get(run)![need]!.final === 'succeeded');
  }

  protected parentsEnded(run: number, { spec }: OracleModule): boolean {
    return spec.needs.every((need) => this.runs.get(run)![need]!.final !== '');
  }

  isConditional(run: number): boolean {
    return this.specs
      .get(run)!
      .modules.some(
        ({ condition, continueOnError, excusedItems, after, together }) =>
          continueOnError === true ||
          [condition, excusedItems, after, together].some((said) => said !== undefined),
      );
  }

  protected isFault(module: OracleModule): boolean {
    const { final, of, items = [] } = module;
    const { continueOnError, excusedItems = [] } = (of ?? module).spec;
    if (final !== 'failed' || continueOnError === true) return false;
    if (of !== undefined) return !excusedItems.includes(of.items!.indexOf(module));
    const failed = items.filter((item) => item.final === 'failed');
    return failed.length === 0 || failed.some((item) => this.isFault(item));
  }

  private before(run: number, { spec }: OracleModule): OracleModule[] {
    const needs = spec.needs
      .filter((need) => spec.after?.includes(need) !== true)
      .map((need) => this.runs.get(run)![need]!);
    return [...needs, ...needs.flatMap((need) => this.before(run, need))];
  }

  /** `success()`, `failure()` and `cancelled()` as GitHub documents them; none of them holds behind what was skipped. */
  private standing(run: number, module: OracleModule): number {
    const cleaning = this.cleaning.get(run);
    if (cleaning !== undefined) return cleaning === 'cancelled' ? 8 : 2;
    const before = this.before(run, module);
    if (before.some((one) => this.isFault(one))) return 2;
    return before.some(({ final }) => final === 'skipped' || final === 'cancelled') ? 4 : 1;
  }

  protected judged(run: number, module: OracleModule): 'run' | 'skip' | 'ask' {
    const { under, open } = module.spec.condition ?? { under: 1, open: false };
    const standing = this.standing(run, module);
    if ((under & standing) === 0) return 'skip';
    if (!open) return 'run';
    const answer = module.answer ?? module.of?.answer;
    return answer === undefined ? 'ask' : (answer & standing) === 0 ? 'skip' : 'run';
  }

  /** Longest way from a module without needs. */
  protected depth(run: number, module: OracleModule): number {
    return Math.max(
      0,
      ...module.spec.needs.map((need) => 1 + this.depth(run, this.runs.get(run)![need]!)),
    );
  }

  /** With a barrier: every module that is less deep has ended. */
  protected waveBegan(run: number, module: OracleModule): boolean {
    if (this.specs.get(run)!.policy?.barrier !== 'wave') return true;
    const depth = this.depth(run, module);
    return this.runs
      .get(run)!
      .every((other) => other.final !== '' || this.depth(run, other) >= depth);
  }

  protected holders(key: string): number {
    const claims = [...this.runs.values(), this.forgotten]
      .flat()
      .filter(({ spec }) => spec.policy?.limits.some((limit) => limit.key === key) === true);
    return claims.flatMap((module) =>
      module.claims.filter((claim) => (claim.session !== 0 && !claim.free) || claim.ending !== 0),
    ).length;
  }

  protected itemsHaveRoom({ of }: OracleModule): boolean {
    const max = of?.spec.foreach?.parallelMax ?? 0;
    return max === 0 || of!.items!.flatMap((item) => this.executed(item)).length < max;
  }

  protected limitsHaveRoom({ spec }: OracleModule): boolean {
    return (spec.policy?.limits ?? []).every(({ key, max }) => this.holders(key) < max);
  }

  /** All its modules have. */
  hasEnded(run: number): boolean {
    return this.runs.get(run)?.every(({ final }) => final !== '') ?? true;
  }

  private groupOf(run: number): string | undefined {
    return this.specs.get(run)!.concurrency?.group.toUpperCase();
  }

  /** Other runs that name the same group. */
  protected othersOfGroup(run: number): number[] {
    const group = this.groupOf(run);
    return group === undefined
      ? []
      : [...this.specs.keys()].filter((other) => other !== run && this.groupOf(other) === group);
  }

  /** Those that came before have ended, and nothing of any other is still to stop. */
  hasTurn(run: number): boolean {
    return this.othersOfGroup(run).every(
      (other) =>
        (other > run || this.hasEnded(other)) &&
        this.all.get(other)!.every(({ claims }) => claims.every(({ ending }) => ending === 0)),
    );
  }

  protected admitted(run: number, module: OracleModule): boolean {
    if (!this.hasTurn(run)) return false;
    if (this.queuePaused || this.pausedRuns.has(run)) return false;
    const parallelMax = this.specs.get(run)!.policy?.parallelMax ?? 0;
    const running = this.runs.get(run)!.flatMap((other) => this.executed(other)).length;
    return (
      (parallelMax === 0 || running < parallelMax) &&
      this.limitsHaveRoom(module) &&
      this.itemsHaveRoom(module)
    );
  }

  /** Effectful, or with limits: its executions must not overlap. */
  protected exclusive({ spec }: OracleModule): boolean {
    return spec.effectful || (spec.policy?.limits ?? []).length > 0;
  }

  lives(module: OracleModule): PastClaim[] {
    return module.claims.filter((claim) => claim.session !== 0);
  }

  /** Those that hold something. */
  private executed(module: OracleModule): PastClaim[] {
    return this.lives(module).filter(({ free }) => !free);
  }

  live(module: OracleModule): PastClaim | undefined {
    return module.current?.session === 0 ? undefined : module.current;
  }

  /** The other one of two executions. */
  otherOfTwo(module: OracleModule): PastClaim | undefined {
    return this.lives(module).find((claim) => claim !== module.current);
  }

  protected isOneOfTwo(module: OracleModule, claim: PastClaim): boolean {
    return claim.session !== 0 && this.lives(module).length === 2;
  }

  protected used(session: number): { cpu: number; memory: number } {
    const held = [...this.runs.values()].flat().flatMap((module) =>
      this.executed(module)
        .filter((claim) => claim.session === session)
        .map(() => module),
    );
    return {
      cpu: held.reduce((sum, module) => sum + module.spec.requires.cpu, 0),
      memory: held.reduce((sum, module) => sum + module.memory, 0),
    };
  }

  /** Whether a claim is granted. `waitsUntil` is the module's retry time, which the oracle does not compute. */
  grants(run: number, index: number, sessionId: number, waitsUntil: number, now: number): boolean {
    const module = this.module(run, index);
    const session = this.sessions.get(sessionId);
    if (module === undefined || session === undefined || isTemplate(module)) return false;
    if (
      module.final !== '' ||
      this.live(module) !== undefined ||
      !this.parentsDone(run, module) ||
      waitsUntil > now
    )
      return false;
    if (!this.waveBegan(run, module) || !this.admitted(run, module)) return false;
    return this.hasRoom(module, sessionId, session);
  }

  /** Whether a hedge is granted. */
  grantsHedge(run: number, index: number, sessionId: number): boolean {
    const module = this.module(run, index);
    const session = this.sessions.get(sessionId);
    if (
      module === undefined ||
      session === undefined ||
      this.lives(module).length !== 1 ||
      module.hedged ||
      module.losses >= 2
    )
      return false;
    if (
      module.current!.free ||
      this.exclusive(module) ||
      !((module.spec.policy?.hedgeFactor ?? 0) > 0)
    )
      return false;
    return (
      module.current!.node !== session.node &&
      this.admitted(run, module) &&
      this.hasRoom(module, sessionId, session)
    );
  }

  protected hasRoom(module: OracleModule, sessionId: number, session: OracleSession): boolean {
    if (this.drained.has(session.node) || !fits(module.spec, session.capabilities)) return false;
    const others = [...this.runs.values()]
      .flat()
      .filter((other) => this.lives(other).some((claim) => claim.session === sessionId));
    if (module.losses >= 2 && others.length > 0) return false;
    if (others.length === 1 && others[0]!.losses >= 2) return false;
    const { cpu, memory } = this.used(sessionId);
    if (cpu + module.spec.requires.cpu > session.capabilities.slots) return false;
    return module.memory === 0 || memory + module.memory <= session.capabilities.memory;
  }
}
