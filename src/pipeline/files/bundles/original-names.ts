/**
 * Restores the names of classes and functions that the bundler has changed. It writes `_Invoice` for
 * a class that mentions itself, and `parse2` for the second `parse`. Its option `keepNames` changes
 * the text of nearly every bundle, and with it the cache keys, so it is used only where it is needed.
 */
import type { BuildOptions } from 'esbuild';
import { buildFile, type Built } from './build.ts';
import { withoutNameHelper } from './name-helper.ts';

const DECLARED = /\b(?:class|function\*?) ([\w$]+)/g;
/** An anonymous class or function is named after its variable. */
const ASSIGNED =
  /(?<![\w$.])([\w$]+) (?:\|\||&&|\?\?)?= (?:async )?(?:class (?:\{|extends )|function\*? ?\(|\([[{]$|\(.{0,500}?\) =>)/gm;
/** The ends of the calls that `keepNames` adds, such as `__name(parse2, "parse")`. */
const KEPT = /, "([\w$]+)"\)/g;

/** @param built The result of `options`, which is returned if no name in it has changed. */
export async function withOriginalNames(
  file: string,
  options: BuildOptions,
  built: Built,
): Promise<Built> {
  const isForced = options.keepNames === true;
  const suspects = [...namesIn(built.code, DECLARED), ...namesIn(built.code, ASSIGNED)].filter(
    (name) => possibleOriginals(name).length > 0,
  );
  if (suspects.length === 0 && !isForced) return built;
  const named = isForced ? built : await buildFile(file, { ...options, keepNames: true });
  const kept = namesIn(named.code, KEPT);
  const isRenamed = (name: string): boolean =>
    !kept.has(name) && possibleOriginals(name).some((original) => kept.has(original));
  if (!isForced && !suspects.some(isRenamed)) return built;
  return { ...named, code: await withoutNameHelper(named.code) };
}

function namesIn(code: string, pattern: RegExp): Set<string> {
  return new Set(Array.from(code.matchAll(pattern), ([, name]) => name!));
}

/** Returns the names from which the bundler may have made this one. */
function possibleOriginals(name: string): string[] {
  const stems = [name];
  while (/\d$/.test(stems.at(-1)!)) stems.push(stems.at(-1)!.slice(0, -1));
  const unprefixed = name.startsWith('_') ? stems.map((stem) => stem.slice(1)) : [];
  return [...stems.slice(1), ...unprefixed];
}
