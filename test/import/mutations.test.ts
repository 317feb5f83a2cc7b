/**
 * Nothing in a workflow is ignored silently: changing any value, or adding an unknown key to any map,
 * changes the pipeline or the report. The only exceptions are listed here.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';
import { isNode, isPair, LineCounter, parse, parseDocument, stringify, visit } from 'yaml';
import { isSkeinError } from '../../src/errors.ts';
import { importPipeline } from '../../src/import/import-definition.ts';

type Path = readonly (string | number)[];

/** The values that cannot change what runs, by their path in the workflow. */
const harmless: Readonly<Record<string, readonly RegExp[]>> = {
  'github.yml': [],
  'gitlab.yml': [],
  'argo.yml': [],
};

/** Returns the pipeline and the report, without line numbers, which any added line would change. */
function resultOf(workflow: unknown): string {
  try {
    const text = stringify(workflow, { lineWidth: 0 });
    const [{ yaml, notes } = assert.fail()] = importPipeline(text, 'ci.yml', () => undefined);
    const report = notes.map(({ level, what, instead }) => [level, what, instead]);
    return JSON.stringify([yaml, report]).replaceAll(/line \d+/g, '');
  } catch (error) {
    if (isSkeinError(error, 'PIPELINE_INVALID')) return 'refused';
    throw error;
  }
}

function* mutantsOf(value: unknown, path: Path = []): Generator<[Path, string, unknown]> {
  if (path.length > 0 && !Array.isArray(value)) yield [path, 'a nested list', [[{ odd: 1 }]]];
  if (typeof value === 'string') yield [path, 'other text', `x${value}`];
  else if (typeof value === 'number') yield [path, 'another number', value + 1];
  else if (typeof value === 'boolean') yield [path, 'the opposite', !value];
  if (typeof value !== 'object' || value === null) return yield [path, 'a map', { odd: 1 }];
  if (!Array.isArray(value)) yield [[...path, 'odd-key'], 'an unknown key', 'odd'];
  for (const [key, child] of Object.entries(value))
    yield* mutantsOf(child, [...path, Array.isArray(value) ? Number(key) : key]);
}

function withValue(workflow: unknown, path: Path, value: unknown): unknown {
  const copy = structuredClone(workflow);
  const parent = path.slice(0, -1).reduce((node, key) => (node as never)[key], copy);
  (parent as Record<string | number, unknown>)[path.at(-1)!] = value;
  return copy;
}

/** Returns the paths of the keys that the report names, whose whole value it therefore covers. */
function reportedPaths(workflow: unknown): string[] {
  const text = stringify(workflow, { lineWidth: 0 });
  const [{ notes } = assert.fail()] = importPipeline(text, 'ci.yml', () => undefined);
  assert.deepEqual(
    notes.filter(({ level }) => level === 'attention'),
    [],
  );
  const lineCounter = new LineCounter();
  const paths: string[] = [];
  visit(parseDocument(text, { lineCounter }), {
    Pair(_, pair, ancestors) {
      const { line } = lineCounter.linePos(isNode(pair.key) ? pair.key.range![0] : 0);
      const named = `\`${String(pair.key)}\``;
      if (!notes.some((note) => note.line === line && note.what.includes(named))) return;
      const chain = [...ancestors, pair];
      const keys = chain.flatMap((node, at) => {
        if (isPair(node)) return [String(node.key)];
        const items = 'items' in node ? (node.items as unknown[]) : [];
        return isPair(chain[at + 1]) || items.length === 0
          ? []
          : [String(items.indexOf(chain[at + 1]))];
      });
      paths.push(`${keys.join('.')}.`);
    },
  });
  return paths;
}

for (const [file, exceptions] of Object.entries(harmless))
  test(`every value in ${file} is translated, reported or listed as harmless [full]`, () => {
    const workflow: unknown = parse(
      readFileSync(new URL(`workflows/${file}`, import.meta.url), 'utf8'),
    );
    const original = resultOf(workflow);
    const reported = reportedPaths(workflow);
    const unused = new Set(exceptions);
    const ignored: string[] = [];
    for (const [path, change, value] of mutantsOf(workflow)) {
      const name = path.join('.');
      if (resultOf(withValue(workflow, path, value)) !== original) continue;
      if (reported.some((key) => `${name}.`.startsWith(key))) continue;
      const exception = exceptions.find((pattern) => pattern.test(name));
      if (exception === undefined) ignored.push(`${name}: ${change}`);
      else unused.delete(exception);
    }
    assert.deepEqual({ ignored, unused: [...unused] }, { ignored: [], unused: [] });
  });
