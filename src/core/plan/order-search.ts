/**
 * Searches for a better order of a run's modules than longest remaining path first. A greedy
 * schedule loses time where paths are nearly equal, because path lengths ignore the wait for slots.
 * Alternative rankings are simulated on lanes, and the best is kept:
 *
 * - A schedule is simulated backward, starting with the modules that ended last. A module's end time
 *   in that simulation is its remaining time including waits, and becomes its rank for the next
 *   forward simulation (forward-backward improvement).
 * - The search restarts several times: from the true paths, then from perturbed durations.
 *
 * A ranking is accepted only if it is also no worse than the paths when durations deviate from
 * their estimates.
 */
import type { CellState, RunRecord } from '../cell/state/state.ts';
import type { Slice } from '../lib/slice.ts';
import { remainingInSlices } from './durations.ts';
import { lanesOf, simulateLanes, simulationSteps, type Lanes } from './lanes.ts';
import { SEARCH_STEPS_MAX, SEARCH_STEPS_PER_MS } from './limits.ts';

const BEGINNINGS = 12;
/**
 * Number of forward simulations each time the search restarts. Further simulations rarely find an
 * improvement.
 */
const TURNS = 3;
/**
 * How much to perturb the durations; each restart of the search uses the next value. 0.5 reorders
 * many modules, 0.001 only breaks ties, and 0.2 reorders near ties.
 */
const BEGINNINGS_OFF = [0.5, 0.001, 0.2];
/** A ranking is validated against TRIALS sets of durations, each perturbed by up to TRIALS_OFF. */
const TRIALS = 4;
const TRIALS_OFF = 0.15;
/** The minimum number of simulations needed to find and validate one ranking. */
const PLAYS_MIN = 3 + 2 * TRIALS;
/** Relative tolerance for the rounding error of summing durations in a different order. */
const ROUNDING = 1e-9;

export interface SearchInit {
  readonly state: CellState;
  readonly run: RunRecord;
  readonly durationsMs: Float64Array;
  /** For each module, its duration plus the longest path through its dependents. */
  readonly pathsMs: Float64Array;
  readonly slice: Slice;
  /**
   * Whether this is still the only run being planned. The search stops when another run arrives.
   */
  readonly isAlone: () => boolean;
}

/**
 * Returns each module's rank, an estimate of the ms from its start to the end of the run. Higher
 * ranks start first. The result is `pathsMs` unless the search finds a better ranking.
 */
export function* bestRanks(init: SearchInit): Generator<undefined, Float64Array> {
  const { state, run, durationsMs, pathsMs, slice, isAlone } = init;
  const steps = simulationSteps({ modules: run.spec.modules, childList: run.childList });
  const playsFor = (gainMs: number): number =>
    Math.min(SEARCH_STEPS_MAX, gainMs * SEARCH_STEPS_PER_MS) / steps;
  if (playsFor(Infinity) < PLAYS_MIN || !isAlone()) return pathsMs;
  // If all durations are equal, they are presumably defaults rather than real estimates.
  if (durationsMs.every((ms) => ms === durationsMs[0])) return pathsMs;
  const criticalMs = pathsMs.reduce((longest, ms) => Math.max(longest, ms));
  // A greedy schedule exceeds the optimum by at most the critical path (Graham's bound).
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
  /**
   * The baseline that a new ranking must match: the simulated run length with the default ranking
   * (`pathsMs`), summed over all trials. Computed lazily.
   */
  #pathsTriedMs: number | undefined;

  constructor(init: SearchInit, lanes: Lanes) {
    this.#init = init;
    this.#lanes = lanes;
  }

  /**
   * @param playsFor Returns how many simulations are worth spending to shorten a schedule of the
   * given length.
   */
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
  ): ReturnType<typeof simulateLanes> {
    this.#plays++;
    return simulateLanes(this.#lanes, durationsMs, ranks, direction, this.#init.slice);
  }
}

/**
 * Perturbs each duration by up to `share`. The result depends only on `seed`, which keeps plans
 * deterministic.
 */
function shaken(durationsMs: Float64Array, share: number, seed: number): Float64Array {
  // This is Lehmer's generator, whose products are exact in a double.
  const modulus = 2 ** 31 - 1;
  let drawn = (1 + seed) * 69_621_007;
  return durationsMs.map((ms) => {
    drawn = (drawn * 48_271) % modulus;
    return ms * (1 + share * ((2 * drawn) / modulus - 1));
  });
}
