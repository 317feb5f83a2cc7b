/**
 * Looks for a better order of a run's modules than that of their remaining paths. A greedy schedule loses where paths
 * are equal or nearly so, since a path does not know that its modules will wait for slots. So other ranks are played
 * through on lanes, and the best are kept:
 *
 * - A schedule is played backward, the modules that ended last first. When a module ends there is its remaining time
 *   with all waiting in it, and its rank for the next play (forward-backward improvement).
 * - That is begun several times: from the paths, and from the paths of durations that are a little off.
 *
 * Ranks are taken only if they are also no worse than the paths when modules take longer or less long than expected.
 */
import type { CellState, RunRecord } from '../cell/state/state.ts';
import type { Slice } from '../lib/slice.ts';
import { remainingInSlices } from './durations.ts';
import { lanesOf, play, stepsOfPlay, type Lanes } from './lanes.ts';
import { SEARCH_STEPS_MAX, SEARCH_STEPS_PER_MS } from './limits.ts';

const BEGINNINGS = 12;
/** Forward plays after each beginning; more of them seldom find anything. */
const TURNS = 3;
/** By which share durations are off at a beginning, in turn: that reorders much, only what is equal, or what is near. */
const BEGINNINGS_OFF = [0.5, 0.001, 0.2];
/** Ranks are tried with so many sets of durations that are off by up to this share. */
const TRIALS = 4;
const TRIALS_OFF = 0.15;
/** With fewer plays than this nothing could be found and tried. */
const PLAYS_MIN = 3 + 2 * TRIALS;
/** Sums of the same durations in another order differ by less than this share. */
const ROUNDING = 1e-9;

export interface SearchInit {
  readonly state: CellState;
  readonly run: RunRecord;
  readonly durationsMs: Float64Array;
  /** Per module, its remaining path. */
  readonly pathsMs: Float64Array;
  readonly slice: Slice;
  /** Whether no other run has come to be planned. The search ends when one does. */
  readonly isAlone: () => boolean;
}

/** @returns per module its rank, in ms until the end of the run: the paths themselves, unless others are better. */
export function* bestRanks(init: SearchInit): Generator<undefined, Float64Array> {
  const { state, run, durationsMs, pathsMs, slice, isAlone } = init;
  const steps = stepsOfPlay({ modules: run.spec.modules, childList: run.childList });
  const playsFor = (gainMs: number): number =>
    Math.min(SEARCH_STEPS_MAX, gainMs * SEARCH_STEPS_PER_MS) / steps;
  if (playsFor(Infinity) < PLAYS_MIN || !isAlone()) return pathsMs;
  // Durations that are all the same are those of a run of which nothing is known.
  if (durationsMs.every((ms) => ms === durationsMs[0])) return pathsMs;
  const criticalMs = pathsMs.reduce((longest, ms) => Math.max(longest, ms));
  // No greedy schedule is longer than the best one by more than the critical path (Graham).
  if (playsFor(criticalMs) < PLAYS_MIN) return pathsMs;
  const lanes = yield* lanesOf(state, run, slice);
  if (lanes === undefined) return pathsMs;
  const boundMs = Math.max(criticalMs, durationsMs.reduce((sum, ms) => sum + ms) / lanes.count);
  return yield* new Search(init, lanes).run((makespanMs) => playsFor(makespanMs - boundMs));
}

class Search {
  readonly #init: SearchInit;
  readonly #lanes: Lanes;
  #plays = 0;
  /** What the paths take in all trials together, once somebody asks. */
  #pathsTriedMs: number | undefined;

  constructor(init: SearchInit, lanes: Lanes) {
    this.#init = init;
    this.#lanes = lanes;
  }

  /** @param playsFor how many plays it is worth to shorten a schedule of that length. */
  *run(playsFor: (makespanMs: number) => number): Generator<undefined, Float64Array> {
    const { durationsMs, pathsMs, slice, isAlone } = this.#init;
    const { modules, childStart } = this.#lanes;
    let best = { ranks: pathsMs, makespanMs: Infinity };
    for (let beginning = 0; beginning < BEGINNINGS; beginning++) {
      let ranks = pathsMs;
      if (beginning > 0) {
        const off = shaken(
          durationsMs,
          BEGINNINGS_OFF[beginning % BEGINNINGS_OFF.length]!,
          TRIALS + beginning,
        );
        ranks = yield* remainingInSlices(modules, off, childStart, slice);
      }
      for (let turn = 1; turn <= TURNS; turn++) {
        const { makespanMs, endsMs } = yield* this.#play(durationsMs, ranks, 'forward');
        const isShorter = makespanMs < best.makespanMs * (1 - ROUNDING);
        if (ranks === pathsMs || (isShorter && (yield* this.#isFirm(ranks))))
          best = { ranks, makespanMs };
        if (this.#plays >= playsFor(best.makespanMs) || !isAlone()) return best.ranks;
        if (turn < TURNS) ranks = (yield* this.#play(durationsMs, endsMs, 'backward')).endsMs;
      }
    }
    return best.ranks;
  }

  *#isFirm(ranks: Float64Array): Generator<undefined, boolean> {
    this.#pathsTriedMs ??= yield* this.#triedMs(this.#init.pathsMs);
    return (yield* this.#triedMs(ranks)) <= this.#pathsTriedMs;
  }

  *#triedMs(ranks: Float64Array): Generator<undefined, number> {
    let sumMs = 0;
    for (let trial = 0; trial < TRIALS; trial++) {
      const off = shaken(this.#init.durationsMs, TRIALS_OFF, trial);
      sumMs += (yield* this.#play(off, ranks, 'forward')).makespanMs;
    }
    return sumMs;
  }

  #play(
    durationsMs: Float64Array,
    ranks: Float64Array,
    direction: 'forward' | 'backward',
  ): ReturnType<typeof play> {
    this.#plays++;
    return play(this.#lanes, durationsMs, ranks, direction, this.#init.slice);
  }
}

/** Each duration off by up to `share`, in the same way for the same `seed`: a plan is a function of its inputs. */
function shaken(durationsMs: Float64Array, share: number, seed: number): Float64Array {
  // Lehmer's generator, whose products stay exact in a double.
  const modulus = 2 ** 31 - 1;
  let drawn = (1 + seed) * 69_621_007;
  return durationsMs.map((ms) => {
    drawn = (drawn * 48_271) % modulus;
    return ms * (1 + share * ((2 * drawn) / modulus - 1));
  });
}
