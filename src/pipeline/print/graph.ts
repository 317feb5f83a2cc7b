/** Prints a run's dependency graph as Mermaid, Graphviz, JSON or indented text. */
import { unreachable } from '../../core/lib/assert.ts';
import type { ModuleSpec, RunSpec } from '../../core/cell/spec/types.ts';
import { planWaves } from '../../core/plan/preview/waves.ts';

export type GraphFormat = 'mermaid' | 'dot' | 'json' | 'text';

type Graph = Pick<RunSpec, 'name' | 'modules'>;

/** Returns the graph as text without a trailing newline. */
export function formatGraph(spec: Graph, format: GraphFormat): string {
  switch (format) {
    case 'mermaid':
      return mermaid(spec);
    case 'dot':
      return dot(spec);
    case 'json':
      return json(spec);
    case 'text':
      return text(spec);
    default:
      return unreachable(format);
  }
}

/** Uses each module's position as its ID, because names can contain Mermaid syntax. */
function mermaid({ modules }: Graph): string {
  const nodes = modules.map(
    ({ name, effectful }, position) =>
      `  m${position}${effectful ? '{{' : '['}"${escapeHtml(name)}"${effectful ? '}}' : ']'}`,
  );
  const edges = modules.flatMap(({ needs }, position) =>
    needs.map((need) => `  m${need} --> m${position}`),
  );
  return ['flowchart TD', ...nodes, ...edges].join('\n');
}

function escapeHtml(name: string): string {
  return name
    .replaceAll('&', '#amp;')
    .replaceAll('"', '#quot;')
    .replaceAll('<', '#lt;')
    .replaceAll('@', '#64;');
}

function dot({ name, modules }: Graph): string {
  const quoted = (value: string): string =>
    `"${value.replaceAll('\\', '\\\\').replaceAll('"', '\\"')}"`;
  const nodes = modules.map(
    (module) => `  ${quoted(module.name)}${module.effectful ? ' [shape=hexagon]' : ''};`,
  );
  const edges = modules.flatMap((module) =>
    needNames(modules, module).map((need) => `  ${quoted(need)} -> ${quoted(module.name)};`),
  );
  return [
    `digraph ${quoted(name)} {`,
    '  rankdir=TB;',
    '  node [shape=box];',
    ...nodes,
    ...edges,
    '}',
  ].join('\n');
}

function json({ name, modules }: Graph): string {
  const waves = waveNumbers(modules);
  const nodes = modules.map((module, position) => ({
    name: module.name,
    wave: waves[position] ?? 0,
    action: module.wait === undefined ? module.action.type : 'wait',
    needs: needNames(modules, module),
    durationMs: module.durationMs,
    effectful: module.effectful,
  }));
  return JSON.stringify({ name, modules: nodes }, null, 2);
}

/** Prints one line for each module with its dependencies, ordered and indented by wave. */
function text({ name, modules }: Graph): string {
  const lines = planWaves(modules).flatMap((wave, level) =>
    wave.map((position) => {
      const module = modules[position];
      if (module === undefined) return '';
      const needs = needNames(modules, module);
      return `${'  '.repeat(level + 1)}${module.name}${needs.length === 0 ? '' : `  ← ${needs.join(', ')}`}`;
    }),
  );
  return [name, ...lines].join('\n');
}

/** Returns each module's wave number, starting at 1, indexed by module position. */
function waveNumbers(modules: readonly ModuleSpec[]): number[] {
  const numbers: number[] = [];
  planWaves(modules).forEach((wave, index) =>
    wave.forEach((position) => (numbers[position] = index + 1)),
  );
  return numbers;
}

function needNames(modules: readonly ModuleSpec[], { needs }: ModuleSpec): string[] {
  return needs.map((need) => modules[need]?.name ?? `#${need}`);
}
