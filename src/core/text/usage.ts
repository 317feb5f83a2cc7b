/** Formats what a module used next to what it reserved, and suggests a better `requires`. */
import { sizeText } from './size.ts';

/** The figures of one execution, as in `ModuleView`. A field is absent or 0 if it is unknown. */
export interface Usage {
  readonly memoryUsed?: number;
  readonly memoryAsked?: number;
  readonly memoryExact?: true;
  readonly cpuMs?: number;
  readonly cpuAsked?: number;
  readonly durationMs?: number;
}

/** A module, or one item of a `foreach`. */
export interface ModuleUsage extends Usage {
  readonly phase: string;
}

const MIB = 2 ** 20;
const GIB = 2 ** 30;

/** A suggestion leaves this much above the measured use. */
const HEADROOM = 1.25;
/** Memory counts as exceeded above this multiple. A cgroup can briefly pass its own limit. */
const MEMORY_EXCESS = 1.1;
/** Otherwise, use and reservation are far apart if they differ by this factor and by these amounts. */
const FAR_FACTOR = 2;
const FAR_BYTES = 512 * MIB;
const FAR_CORES = 1;
/** The CPU use of a shorter execution is mostly that of its start. */
const CPU_JUDGED_MS_MIN = 10_000;

/** Formats the peak memory for a table cell, such as `3.1 GiB of 16 GiB`. `~` marks a sample. */
export function memoryCell({ memoryUsed = 0, memoryAsked = 0, memoryExact }: Usage): string {
  if (memoryUsed === 0) return '';
  const used = `${memoryExact ? '' : '~'}${sizeText(memoryUsed)}`;
  return memoryAsked === 0 ? used : `${used} of ${sizeText(memoryAsked)}`;
}

/** Formats the average number of busy cores for a table cell, such as `3.2 of 4`. */
export function cpuCell(usage: Usage): string {
  const cores = coresOf(usage);
  return cores === undefined ? '' : `${cores.toFixed(1)} of ${usage.cpuAsked ?? 0}`;
}

/** Formats the peak memory as a clause. Returns '' if it is unknown. */
export function memoryText({ memoryUsed = 0, memoryAsked = 0, memoryExact }: Usage): string {
  if (memoryUsed === 0) return '';
  const used = `used ${memoryExact ? '' : 'at least '}${sizeText(memoryUsed)}`;
  return memoryAsked === 0
    ? `${used} of memory`
    : `requested ${sizeText(memoryAsked)} of memory and ${used}`;
}

/**
 * Suggests changes to `requires`, as clauses whose subject is the module. Most modules get none.
 * @param modules One module, or all items of a `foreach`. One item is enough to suggest more, but
 * less is suggested only if every item has succeeded with exact figures.
 */
export function requiresAdvice(modules: readonly ModuleUsage[]): string[] {
  const used = modules.length > 1 ? 'used up to' : 'used';
  return [memoryAdvice(modules), cpuAdvice(modules)].flatMap((advice) =>
    advice === undefined ? [] : [`${used} ${advice}`],
  );
}

function memoryAdvice(modules: readonly ModuleUsage[]): string | undefined {
  const peakOf = ({ memoryUsed = 0 }: Usage): number => memoryUsed;
  const exceeding = modules.filter(
    ({ memoryUsed = 0, memoryAsked = 0 }) =>
      memoryAsked > 0 && memoryUsed > MEMORY_EXCESS * memoryAsked,
  );
  const worst = largest(exceeding.length > 0 ? exceeding : modules, peakOf);
  if (worst === undefined) return undefined;
  const peak = peakOf(worst);
  const advice = (asked: number, verb: string): string =>
    `${sizeText(peak)} of memory with ${sizeText(asked)} reserved; ${verb} \`requires.memory\` to ${memorySetting(peak)}`;
  if (exceeding.length > 0) return advice(worst.memoryAsked!, 'raise');
  // A sample can miss nearly all of the peak, and so can an execution that ended early.
  if (!modules.every(({ phase, memoryExact }) => phase === 'succeeded' && memoryExact))
    return undefined;
  // A retry may have raised the reservation of some items above the one in the pipeline.
  const asked = modules.reduce(
    (least, { memoryAsked = 0 }) => Math.min(least, memoryAsked),
    Infinity,
  );
  return asked > FAR_FACTOR * peak && asked - peak >= FAR_BYTES
    ? advice(asked, 'lower')
    : undefined;
}

function cpuAdvice(modules: readonly ModuleUsage[]): string | undefined {
  const judged = modules.filter(({ durationMs = 0 }) => durationMs >= CPU_JUDGED_MS_MIN);
  const busiest = largest(judged, (module) => coresOf(module) ?? -1);
  const cores = busiest && coresOf(busiest);
  if (cores === undefined) return undefined;
  const asked = busiest!.cpuAsked ?? 0;
  const advice = (verb: string, slots: number): string =>
    `${cores.toFixed(1)} CPU cores on average with ${asked} reserved; ${verb} \`requires.cpu\` to ${slots}`;
  if (cores > FAR_FACTOR * asked && cores - asked >= FAR_CORES)
    return advice('raise', Math.round(cores));
  const slots = Math.max(1, Math.ceil(cores * HEADROOM));
  const isKnown = modules.every(({ phase, cpuMs }) => phase === 'succeeded' && cpuMs !== undefined);
  return isKnown && asked > FAR_FACTOR * cores && asked - slots >= FAR_CORES
    ? advice('lower', slots)
    : undefined;
}

function coresOf({ cpuMs, durationMs = 0 }: Usage): number | undefined {
  return cpuMs === undefined || durationMs === 0 ? undefined : cpuMs / durationMs;
}

/** Returns a round value for `requires.memory` that leaves headroom above a peak. */
function memorySetting(peak: number): string {
  const wanted = peak * HEADROOM;
  if (wanted <= GIB - 128 * MIB) return `${Math.ceil(wanted / (128 * MIB)) * 128}MiB`;
  return `${wanted <= 4 * GIB ? Math.ceil((2 * wanted) / GIB) / 2 : Math.ceil(wanted / GIB)}GiB`;
}

function largest<T>(all: readonly T[], sizeOf: (one: T) => number): T | undefined {
  return all.reduce((most, one) => (sizeOf(one) > sizeOf(most!) ? one : most), all[0]);
}
