/**
 * Goal: the tables in docs/reference/pipeline.md match the fields that declare the keys.
 * After a change, run `node test/docs/pipeline-reference.test.ts --rewrite` and review the diff.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import test from 'node:test';
import { moduleKeys } from '../../src/pipeline/fields/module/registry.ts';
import { pipelineKeys } from '../../src/pipeline/fields/pipeline/registry.ts';
import { acceptsExpressions, type Key, type Keys } from '../../src/pipeline/fields/value-types.ts';

const page = new URL('../../docs/reference/pipeline.md', import.meta.url);

/** Returns one row for each key, followed by the rows of the keys nested in it. */
function rowsOf(keys: Keys, prefix = ''): string[][] {
  return Object.entries(keys).flatMap(([name, key]) => {
    const { names, schema, keys: nested = {} } = key.type;
    const path = `${prefix}${name}`;
    const fallback = key.required ? 'required' : (key.default ?? '');
    return [
      [`\`${path}\``, names.join(', '), fallback, expressionsText(key), key.description],
      ...rowsOf(nested, 'propertyNames' in schema ? `${path}.NAME.` : `${path}.`),
    ];
  });
}

function expressionsText(key: Key): string {
  if (key.expressions) return 'yes';
  return acceptsExpressions(key) ? 'in nested keys' : 'no';
}

function tableOf(keys: Keys): string {
  const heads = ['Key', 'Type', 'Default', 'Expressions', 'Description'];
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |\n`;
  return [heads, heads.map(() => '---'), ...rowsOf(keys)].map(line).join('');
}

for (const [mark, keys] of Object.entries({ pipeline: pipelineKeys, module: moduleKeys }))
  test(`pipeline.md lists every ${mark} key`, () => {
    const text = readFileSync(page, 'utf8');
    const section = new RegExp(`(?<=<!-- ${mark}: [^>]*-->\n)[^]*?(?=<!-- /${mark} -->)`);
    const [found] = section.exec(text) ?? [];
    assert.ok(found !== undefined, `pipeline.md has no section ${mark}`);
    const table = tableOf(keys);
    if (process.argv.includes('--rewrite'))
      writeFileSync(
        page,
        text.replace(section, () => table),
      );
    else
      assert.equal(
        found,
        table,
        'pipeline.md differs from the code; run: node test/docs/pipeline-reference.test.ts --rewrite',
      );
  });
