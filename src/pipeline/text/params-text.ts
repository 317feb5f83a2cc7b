/**
 * Reads parameters from a YAML or JSON file. Each value behaves as if it had been given as text
 * with `-p`.
 */
import type { Json } from '../../core/cell/spec/types.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import { readText, type InputNode } from './input.ts';
import { Problems, quote } from './problems.ts';

/** @throws SkeinError PARAM_INVALID, listing every problem with its position. */
export function readParamsText(text: string, file: string): Record<string, Json> {
  const problems = new Problems(file, text);
  try {
    const root = readText(text, problems, file.endsWith('.json') ? 'JSON' : 'YAML');
    problems.throwIfAny();
    if (root?.kind === 'map')
      return Object.fromEntries(root.entries.map(({ key, value }) => [key, givenBy(value)]));
  } catch (error) {
    if (!isSkeinError(error, 'PIPELINE_INVALID')) throw error;
    throw unusable(file, `${error.message}${hintFor(text)}`, error);
  }
  throw unusable(file, `it must contain a map of names to values${hintFor(text)}`);
}

/**
 * Returns a hint for two common mistakes: `NAME=value` as in env files, and a missing space after
 * `:`.
 */
function hintFor(text: string): string {
  const [, name = '', value = ''] =
    /^(?:\s*(?:#.*)?\n)*(?:export )?([A-Za-z_][\w-]*)(?:=|:(?=\S))(.*)/.exec(text) ?? [];
  return name === ''
    ? ''
    : `\n  write ${quote(`${name}: ${value.trim()}`)}, with a colon and a space`;
}

export function unusable(file: string, why: string, cause?: unknown): SkeinError {
  return new SkeinError(
    'PARAM_INVALID',
    `The parameters file ${file} cannot be used: ${why}`,
    { file },
    { cause },
  );
}

/** Keeps numbers as text, because the parameter's type decides whether `3.10` is a number. */
function givenBy(node: InputNode): Json {
  switch (node.kind) {
    case 'map':
      return Object.fromEntries(node.entries.map(({ key, value }) => [key, givenBy(value)]));
    case 'list':
      return node.items.map(givenBy);
    case 'scalar':
      if (typeof node.value === 'number') return node.source;
      // A boolean that is not spelled `true` or `false`, such as `True`, is kept as text.
      return typeof node.value !== 'boolean' || String(node.value) === node.source
        ? node.value
        : node.source;
    case 'other':
      return null;
  }
}
