/**
 * Up to level 7, a leader could read a value differently from its own log, and so run an effectful
 * module that a replay of the log does not show. The frozen reducer finds the runs in which that may
 * have happened. They are paused when this node becomes the leader, takes over or recovers its log,
 * so that a user decides.
 */
import type { Command, Reply } from '../../core/cell/spec/types.ts';
import { specOf } from '../../core/cell/state/accessors.ts';
import {
  isFinal,
  isRunFinal,
  type CellState,
  type RunRecord,
} from '../../core/cell/state/state.ts';
import type { RunNumber } from '../../core/lib/ids.ts';
import type { NodeContext } from '../../runtime/context.ts';
import type { DiskReader } from '../../runtime/storage/names.ts';
import { readEvidence, type Evidence } from './evidence-file.ts';

/** A replay recognises the pause by this text, so it must not change. */
export const MISSED_EFFECTS_REASON =
  'an older version recorded this run inconsistently: its effectful modules may already have run';

/** Remembers the runs that the frozen reducer has found, until the log has their pauses. */
export class MissedEffects {
  readonly #runs: Set<RunNumber>;

  constructor(runs: readonly RunNumber[] = []) {
    this.#runs = new Set(runs);
  }

  /** Reads what was stored beside the snapshot that `state` comes from. */
  static load(state: CellState, disk: DiskReader): MissedEffects {
    const missed = readEvidence(disk, state).filter(({ isMissed }) => isMissed);
    return new MissedEffects(missed.map(({ run }) => run));
  }

  /** Returns what must be stored before a snapshot of this state replaces the log. */
  evidence(state: CellState): Evidence {
    const runs = this.runsToPause(state).map(({ number }) => ({
      run: number,
      isMissed: true,
      refused: [],
      undecided: [],
    }));
    return { cell: state.cellId, index: state.appliedIndex, runs };
  }

  /** Call this after each command has been applied. */
  applied(command: Command, reply: Reply): void {
    const isPause = command.type === 'runPause' && command.reason === MISSED_EFFECTS_REASON;
    if (isPause && reply.type !== 'error') this.#runs.delete(command.run);
  }

  runsToPause(state: CellState): RunRecord[] {
    return [...this.#runs].flatMap((run) => state.runs.get(run) ?? []).filter(hasOpenEffect);
  }
}

export function noteMissedEffects(context: NodeContext, shortId: string): void {
  const message = `paused run ${shortId}, because ${MISSED_EFFECTS_REASON}. Check, and then run \`skein runs cancel ${shortId}\` or \`skein runs resume ${shortId}\``;
  context.note('warn', 'effects-missed', message, { run: shortId });
}

function hasOpenEffect({ phase, modules }: RunRecord): boolean {
  return (
    !isRunFinal(phase) &&
    modules.some((module) => !isFinal(module.phase) && specOf(module).effectful)
  );
}
