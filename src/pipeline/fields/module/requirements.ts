/** Reads the map under `requires`, for a whole module or for one item of its list. */
import { nameTool } from '../../../core/cell/spec/builtin-tools.ts';
import type { Requires } from '../../../core/cell/spec/types.ts';
import { isVersionRange } from '../../../core/lib/version-range.ts';
import { hasExpression } from '../../expressions/syntax.ts';
import { CPU_MAX, CPU_MIN, REQUIRES_MAX } from '../../limits.ts';
import type { InputNode } from '../../text/input.ts';
import { describe, Fields, isReserved } from '../../text/map-reader.ts';
import { didYouMean, quote, type Problems } from '../../text/problems.ts';
import { suggest } from '../../text/suggest.ts';
import type { ValueType } from '../value-types.ts';
import * as types from '../value-types.ts';
import { checkGpuRequest, gpuRequestType } from './gpu-request.ts';
import { foreignRequiresKeys } from '../unsupported-keys.ts';

export const DEFAULT_REQUIRES: Requires = {
  cpu: 1,
  memory: 0,
  labels: [],
  tools: {},
  os: [],
  arch: [],
};

const osNames = ['linux', 'darwin', 'win32'] as const;

const archNames = [
  'x64',
  'arm64',
  'arm',
  'ia32',
  'loong64',
  'mips',
  'mipsel',
  'ppc64',
  'riscv64',
  's390x',
] as const;

const laterRequiresKeys: readonly string[] = ['mount', 'disk'];

/**
 * The schema type of a `requires` value that contains an expression. Such values are valid only in
 * a module with `foreach` or `strategy`.
 */
const perItem = types.matching(/\$\{\{.*\}\}/, 'expression');

function platforms(names: readonly string[]): ValueType {
  return types.anyOf(types.choice(names), types.list(types.choice(names)), perItem);
}

export const requiresType = types.map({
  cpu: {
    type: types.anyOf(types.number({ minimum: CPU_MIN, maximum: CPU_MAX }), perItem),
    description:
      'The number of CPU slots to reserve. On a node with `--enforce-limits`, it is also its share of the CPU.',
    default: '`1`',
    expressions: true,
  },
  memory: {
    type: types.anyOf(types.size, perItem),
    description:
      'The memory to reserve, such as `2GiB`. On a node with `--enforce-limits`, it is also a hard limit.',
    expressions: true,
  },
  gpu: {
    type: gpuRequestType(perItem),
    description: 'The GPUs to assign to the module alone: a number, or `{ count, memory }`.',
    default: 'none',
    expressions: true,
  },
  labels: {
    type: types.strings,
    description: 'The labels that the node must have, each as `key` or `key=value`.',
    expressions: true,
  },
  tools: {
    type: types.anyOf(
      types.strings,
      types.mapOf(types.text(), types.anyOf(types.text(), types.number(), types.nothing)),
    ),
    description:
      "The programs that must be on the node's `PATH`: a list of names, or a map from name to a version range such as `>=6`.",
    expressions: true,
  },
  os: {
    type: platforms(osNames),
    description: 'The operating systems on which the module may run.',
    default: 'any',
    expressions: true,
  },
  arch: {
    type: platforms(archNames),
    description: 'The CPU architectures on which the module may run.',
    default: 'any',
    expressions: true,
  },
  node: {
    type: types.text(),
    description: 'The name of the node that must run the module, as `skein node list` shows it.',
    default: 'any',
    expressions: true,
  },
});
export const requiresKeys = types.keyNames(requiresType);

const osAliases: Readonly<Record<string, string>> = {
  macos: 'darwin',
  osx: 'darwin',
  mac: 'darwin',
  windows: 'win32',
  win: 'win32',
  'ubuntu-latest': 'linux',
  ubuntu: 'linux',
};
const archAliases: Readonly<Record<string, string>> = {
  amd64: 'x64',
  x86_64: 'x64',
  'x86-64': 'x64',
  aarch64: 'arm64',
  armv7: 'arm',
  i386: 'ia32',
  x86: 'ia32',
};

export function checkRequires(fields: Fields, problems: Problems): Requires {
  const node = fields.get('requires');
  if (node === undefined) return DEFAULT_REQUIRES;
  if (node.kind === 'list') {
    fields.wrong(
      node,
      'requires',
      'must be a map; a list of alternatives is not available in this version',
      { allowed: requiresKeys.join(', ') },
    );
    return DEFAULT_REQUIRES;
  }
  if (node.kind !== 'map') {
    fields.wrong(node, 'requires', 'must be a map', { allowed: requiresKeys.join(', ') });
    return DEFAULT_REQUIRES;
  }
  const requires = new Fields(
    node,
    fields.label('requires'),
    { known: requiresKeys, later: laterRequiresKeys, foreign: foreignRequiresKeys },
    problems,
  );
  const computed = node.entries.filter(({ value }) => holdsExpression(value));
  for (const { key, value } of computed)
    problems.add(value.span, `${requires.label(key)} cannot contain an expression here`, {
      allowed: 'expressions over params, item and matrix, in a module with `foreach` or `strategy`',
      hint: 'to use a parameter in a single module, add `foreach: [1]`',
    });
  if (computed.length > 0) return DEFAULT_REQUIRES;
  const gpu = checkGpuRequest(requires, problems);
  return {
    cpu: requires.number('cpu', { min: CPU_MIN, max: CPU_MAX }) ?? DEFAULT_REQUIRES.cpu,
    memory: requires.size('memory') ?? DEFAULT_REQUIRES.memory,
    labels: checkLabels(requires, problems),
    tools: { ...checkTools(requires, problems), ...checkNode(requires) },
    os: checkOneOf(requires, 'os', osNames, osAliases, problems),
    arch: checkOneOf(requires, 'arch', archNames, archAliases, problems),
    ...(gpu && { gpu }),
  };
}

export function holdsExpression(node: InputNode): boolean {
  return textsIn(node).some(hasExpression);
}

export function textsIn(node: InputNode): string[] {
  if (node.kind === 'map') return node.entries.flatMap(({ value }) => textsIn(value));
  if (node.kind === 'list') return node.items.flatMap(textsIn);
  return node.kind === 'scalar' && typeof node.value === 'string' ? [node.value] : [];
}

export function checkLabels(fields: Fields, problems: Problems, max = REQUIRES_MAX): string[] {
  const labels = fields.texts('labels', max) ?? [];
  return labels.flatMap(({ text, span }) => {
    if (/^[A-Za-z0-9_][A-Za-z0-9_./-]{0,62}(=\P{Cc}{0,63})?$/u.test(text)) return [text];
    problems.add(span, `${fields.label('labels')}: ${quote(text)} is not a valid label`, {
      allowed: 'key, or key=value',
    });
    return [];
  });
}

/** This allows more than `--name` does, because a default name begins with the host name. */
const nodeNamePattern = /^[\p{L}\p{N}_][\p{L}\p{N}_.-]{0,79}$/u;

/** Reads `node`, and returns the tool that stands for it. */
function checkNode(fields: Fields): Record<string, string> {
  const name = fields.text('node');
  if (name === undefined) return {};
  if (nodeNamePattern.test(name)) return { [nameTool(name)]: '*' };
  fields.wrong(fields.get('node')!, 'node', 'is not the name of a node', {
    allowed: 'one name from `skein node list`',
    hint: 'to require a version of Node.js, write `tools: { node: ">=22" }`',
  });
  return {};
}

const RANGE_LENGTH_MAX = 128;
const toolPattern = /^[A-Za-z0-9_][A-Za-z0-9_.+-]{0,62}$/;
/** Reads a map from tool to version range. A name or a list of names accepts any version. */
function checkTools(fields: Fields, problems: Problems): Record<string, string> {
  const node = fields.get('tools');
  const tools: Record<string, string> = {};
  if (node === undefined) return tools;
  const wanted =
    node.kind === 'map'
      ? node.entries.map(({ key, keySpan, value }) => ({ tool: key, span: keySpan, value }))
      : (fields.texts('tools', REQUIRES_MAX) ?? []).map(({ text, span }) => ({
          tool: text,
          span,
          value: undefined,
        }));
  if (wanted.length > REQUIRES_MAX)
    fields.wrong(node, 'tools', `has ${wanted.length} items`, {
      allowed: `at most ${REQUIRES_MAX}`,
    });
  for (const { tool, span, value } of wanted.slice(0, REQUIRES_MAX)) {
    const range =
      value === undefined || (value.kind === 'scalar' && value.value === null)
        ? '*'
        : value.kind === 'scalar'
          ? value.source
          : '';
    if (!toolPattern.test(tool) || isReserved(tool))
      problems.add(span, `${fields.label('tools')}: ${quote(tool)} is not a valid tool name`);
    else if (isVersionRange(range) && range.length <= RANGE_LENGTH_MAX) tools[tool] = range;
    else if (value !== undefined)
      problems.add(
        value.span,
        `${fields.label('tools')}: invalid version range for ${quote(tool)}`,
        {
          found: describe(value),
          allowed: 'a range such as >=6, 3.12, >=18 <23, or *',
        },
      );
  }
  return tools;
}

function checkOneOf(
  fields: Fields,
  key: string,
  names: readonly string[],
  aliases: Readonly<Record<string, string>>,
  problems: Problems,
): string[] {
  const found = fields.texts(key, REQUIRES_MAX) ?? [];
  return found.flatMap(({ text, span }) => {
    if (names.includes(text)) return [text];
    problems.add(span, `${fields.label(key)}: unknown ${key} ${quote(text)}`, {
      allowed: names.join(', '),
      hint: didYouMean(suggest(text, names, aliases)),
    });
    return [];
  });
}
