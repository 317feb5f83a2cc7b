/**
 * The simulated durations of the modules in a user's pipeline. The simulator does not execute them.
 */
import type { ModuleSpec } from '../../src/core/cell/spec/types.ts';
import { suggest } from '../../src/pipeline/text/suggest.ts';
import { DURATION_FORM, parseDuration } from '../../src/pipeline/text/units.ts';

export interface Durations {
  /**
   * Default duration in ms, for modules that have no entry in `byModule` and declare no duration.
   */
  readonly otherwiseMs: number;
  readonly byModule: ReadonlyMap<string, number>;
  /** Multiplier for declared durations. */
  readonly factor: number;
}

const OTHERWISE_MS = 1000;

/** Every module takes as long as it declares. */
export const DECLARED_DURATIONS: Durations = {
  otherwiseMs: OTHERWISE_MS,
  byModule: new Map(),
  factor: 1,
};

/**
 * Parses the values of `--duration`.
 * @param texts Any number of `10s`, `name=10s,other=2m` or `x10` (ten times the declared duration).
 * @throws Error that quotes the invalid part.
 */
export function readDurations(texts: readonly string[]): Durations {
  let otherwiseMs = OTHERWISE_MS;
  let factor = 1;
  const byModule = new Map<string, number>();
  for (const part of texts.flatMap((text) => text.split(','))) {
    const times = /^x(\d+(?:\.\d+)?)$/.exec(part);
    if (times !== null) {
      factor = Number(times[1]);
      continue;
    }
    const equals = part.lastIndexOf('=');
    const durationMs = parseDuration(part.slice(equals + 1));
    if (durationMs === undefined || equals === 0)
      throw new Error(
        `--duration ${part}: expected ${DURATION_FORM}, name=DURATION, or a multiplier for the declared durations such as x10`,
      );
    if (equals < 0) otherwiseMs = durationMs;
    else byModule.set(part.slice(0, equals).trim(), durationMs);
  }
  return { otherwiseMs, byModule, factor };
}

/** @throws Error if a duration names a module that the pipeline does not have. */
export function checkDurations({ byModule }: Durations, modules: readonly ModuleSpec[]): void {
  const names = modules.map(({ name }) => name);
  for (const name of byModule.keys()) {
    if (names.includes(name)) continue;
    const near = suggest(name, names);
    throw new Error(
      `--duration ${name}=…: the pipeline has no module with this name${near === undefined ? `; its modules are ${names.slice(0, 10).join(', ')}` : `, did you mean ${near}?`}`,
    );
  }
}

/**
 * Returns a module's duration in ms: from `--duration`, else the declared one, else the default.
 */
export function durationOf(
  { byModule, otherwiseMs, factor }: Durations,
  { name, durationMs }: ModuleSpec,
): number {
  return byModule.get(name) ?? (durationMs > 0 ? Math.round(durationMs * factor) : otherwiseMs);
}

/**
 * Returns a note about the modules that get the default duration, or '' if there are none.
 */
export function defaultDurationRemark(
  durations: Durations,
  modules: readonly ModuleSpec[],
): string {
  const { length } = modules.filter(
    ({ name, durationMs }) => durationMs === 0 && !durations.byModule.has(name),
  );
  if (length === 0) return '';
  const who =
    length === modules.length
      ? 'no module declares'
      : `${length} of ${modules.length} modules ${length === 1 ? 'does' : 'do'} not declare`;
  return `${who} a duration; using ${durations.otherwiseMs / 1000} s for each`;
}
