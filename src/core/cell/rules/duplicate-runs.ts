/**
 * Two parts of a cluster may each make a run of one request. When they are one again, its key leads to one of them; the other
 * one is its *twin*. That a forgotten run has ended, other cells learn by its key (`import.ts`), so a twin leaves a key of its own.
 */
import { mutant } from '../../lib/mutants.ts';
import { cancelledFor } from '../state/accessors.ts';
import { homesOf, isSameHome } from '../state/lineage.ts';
import type { Home } from '../state/lineage-state.ts';
import { forgetKeys, requestEntry, type ForeignRequest } from '../state/requests.ts';
import type { CellState, RunRecord } from '../state/state.ts';
import { beginsAs } from '../spec/sentences.ts';

const TWINS_LEVEL = 4;

type Twin = Omit<ForeignRequest, 'isKept'>;

export function twinKey(requestKey: string, { cell, number }: Home): string {
  return `\0${cell} ${number} ${requestKey}`;
}

export function isTwinKey({ level }: CellState, key: string): boolean {
  return level >= TWINS_LEVEL && key.startsWith('\0');
}

/** Of a run that is being forgotten, while its homes are still known. */
export function rememberIfTwin(state: CellState, { number, requestKey }: RunRecord): void {
  const request = state.requests.get(requestKey);
  if (state.level < TWINS_LEVEL || request === undefined || request.run === number) return;
  if (mutant(state.hooks, 'twins-forgotten')) return;
  const named = (home: Home): Twin => ({ ...home, key: twinKey(requestKey, home), at: state.now });
  rememberTwins(state, homesOf(state, number).map(named));
}

export function rememberTwins(state: CellState, twins: readonly Twin[]): void {
  for (const { key, cell, number, at } of twins)
    if (!state.requests.has(key))
      state.requests.set(key, requestEntry(state, { key, run: 0, at, home: { cell, number } }));
  forgetKeys(state);
}

export function isForgottenTwin(
  state: CellState,
  homes: readonly Home[],
  requestKey: string,
): boolean {
  if (state.level < TWINS_LEVEL) return false;
  return homes.some((home) => state.requests.has(twinKey(requestKey, home)));
}

/** It was cancelled for the sake of another run of its request, so no other one is for its sake. */
export function hasGivenWay({ level, hooks }: CellState, run: RunRecord): boolean {
  if (level < TWINS_LEVEL || mutant(hooks, 'twins-end-each-other')) return false;
  return beginsAs(cancelledFor(run) ?? '', 'duplicate');
}

/** Another run of its request has given way to it here. Then it goes on, though it gave way to that one elsewhere. */
export function isPreferred(state: CellState, { number, requestKey }: RunRecord): boolean {
  if (state.level < TWINS_LEVEL || state.requests.get(requestKey)?.run !== number) return false;
  for (const run of state.runs.values())
    if (run.requestKey === requestKey && hasGivenWay(state, run)) return true;
  const homes = homesOf(state, number);
  for (const [key, { home }] of state.requests)
    if (home !== undefined && key === twinKey(requestKey, home))
      if (!homes.some((own) => isSameHome(own, home))) return true;
  return false;
}
