/** Finds the source files that break the rules of the architecture. */
import path from 'node:path';
import {
  exceptions,
  featureDependencies,
  featuresMayImport,
  mayImport,
} from './allowed-imports.ts';
import { registries } from './kernel-imports.ts';
import { code, featureOf, isInLayer, layerOf } from './layers.ts';

/** The text of each file, by its path from the repository's root. */
export type Sources = ReadonlyMap<string, string>;

type Import = readonly [from: string, to: string];

/** Includes type-only and dynamic imports. */
function importsIn(sources: Sources): Import[] {
  return [...sources].flatMap(([file, text]) =>
    Array.from(text.matchAll(/(?:from |import[ (])'(\.[^']+)'/g), ([, to = '']): Import => [
      file,
      path.posix.join(path.posix.dirname(file), to),
    ]),
  );
}

const shown = ([from, to]: Import): string => `${from} → ${to}`;

/** Returns the imports of a layer that the importing layer may not use. */
export function layerViolations(sources: Sources): string[] {
  const isAllowed = ([from, to]: Import): boolean => {
    const layer = layerOf(from);
    const extra = featureOf(from) === undefined ? [] : (featuresMayImport[layer] ?? []);
    const allowed = [layer, ...(mayImport[layer] ?? []), ...extra];
    return (
      allowed.includes(layerOf(to)) ||
      allowed.includes(path.posix.dirname(to)) ||
      exceptions.has(shown([from, to]))
    );
  };
  // The lists do not cover the components of the web UI.
  const checked = importsIn(sources).filter(([from]) => !from.endsWith('.tsx'));
  return checked.filter((one) => !isAllowed(one)).map(shown);
}

/** Returns the imports of one feature by another that does not depend on it. */
export function featureViolations(sources: Sources): string[] {
  return importsIn(sources)
    .filter(([from, to]) => {
      const [own, other] = [featureOf(from), featureOf(to)];
      if (own === undefined || other === undefined || own === other) return false;
      return featureDependencies[own]?.includes(other) !== true;
    })
    .map(shown);
}

/** Returns the kernel's imports of features outside the registries, in the form of `kernelImports`. */
export function kernelImportsIn(sources: Sources): Record<string, string[]> {
  const found: Record<string, string[]> = {};
  for (const [from, to] of importsIn(sources)) {
    if (!/^src\/(?!features\/|web\/)/.test(from) || featureOf(to) === undefined) continue;
    const isRegistered = Object.entries(registries).some(
      ([prefix, pattern]) => from.startsWith(prefix) && pattern.test(to),
    );
    if (isRegistered) continue;
    const file = from.slice('src/'.length);
    found[file] = [...new Set([...(found[file] ?? []), to.slice('src/features/'.length)])].sort();
  }
  return found;
}

/** Returns the cycles among the top-level directories and files of `src`, without their imports of features. */
export function directoryCycles(sources: Sources): string[] {
  const topOf = (file: string): string =>
    file.startsWith('src/upgrade/') ? layerOf(file) : file.split('/').slice(0, 2).join('/');
  const graph = new Map<string, string[]>();
  for (const [from, to] of importsIn(sources)) {
    if (!from.startsWith('src/') || featureOf(to) !== undefined || topOf(from) === topOf(to))
      continue;
    graph.set(topOf(from), [...new Set([...(graph.get(topOf(from)) ?? []), topOf(to)])]);
  }
  return cyclesIn(graph);
}

export function cyclesIn(graph: ReadonlyMap<string, readonly string[]>): string[] {
  const cycles: string[] = [];
  const visited = new Set<string>();
  const visit = (file: string, chain: readonly string[]): void => {
    if (chain.includes(file)) cycles.push([...chain.slice(chain.indexOf(file)), file].join(' → '));
    if (visited.has(file)) return;
    visited.add(file);
    for (const target of graph.get(file) ?? []) visit(target, [...chain, file]);
  };
  for (const file of graph.keys()) visit(file, []);
  return cycles;
}

const IMPURE_CODE =
  /\b(?:Date|performance|process|console|Buffer|setTimeout|setInterval|setImmediate|queueMicrotask|structuredClone)\b(?!:)|\bMath\.random\b|\bcrypto\./;
const IMPURE_IMPORT = /from '(?:node:|libp2p|@libp2p\/)/;

/** Returns the lines of the core and the runtime that use a clock, randomness or an API of Node.js. */
export function purityViolations(sources: Sources): string[] {
  return [...sources]
    .filter(([file]) => isInLayer(file, 'src/core', 'src/runtime'))
    .flatMap(([file, text]) =>
      text
        .split('\n')
        .flatMap((line, index) =>
          IMPURE_CODE.test(code(line)) || IMPURE_IMPORT.test(line)
            ? [`${file}:${index + 1} ${line.trim()}`]
            : [],
        ),
    );
}
