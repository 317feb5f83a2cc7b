/** Values in the path of an output are literal text, and stay inside the working directory. */
import assert from 'node:assert/strict';
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { itemFileOf } from '../../../src/core/lib/paths/item-file.ts';
import { resolveOutputs } from '../../../src/executor/shared/computed-outputs.ts';
import { NothingFound, OutputFinder } from '../../../src/executor/workdir/find-outputs.ts';
import { evaluateEnv } from '../../../src/pipeline/expressions/expressions.ts';

const resolved = (pattern: string, v: string) =>
  resolveOutputs([{ name: 'o', pattern }], (templates) =>
    evaluateEnv(templates, { params: { v }, needs: {} }),
  )[0]!;

test('glob characters in an interpolated value match literally', async (t) => {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'skein-outputs-')));
  t.after(() => rmSync(root, { recursive: true }));
  const stems = ['a', 'b', 'a1', 'a[1]', 'a[1]*', '*', '**', '?', '{a,b}', 'a,b', '{1..2}', '1'];
  stems.push('@(a|b)', '!(a)', '!a', '#a', '[!a]', ']', '}', '${{ 1 }}', '.a', 'é 🎬', 'a\nb');
  for (const stem of stems) writeFileSync(join(root, `${stem}.mov`), '');
  const find = async (written: string, value: string): Promise<string[]> => {
    const { pattern, pieces } = resolved(written, value);
    return [
      ...(
        await new OutputFinder(root).find({ name: 'o', pattern, ...(pieces && { pieces }) })
      ).files.keys(),
    ];
  };
  for (const stem of stems)
    for (const written of ['${{ params.v }}.mov', '${{ params.v }}.m*', '{${{ params.v }},x}.mov'])
      assert.deepEqual(await find(written, stem), [`${stem}.mov`], `${written} with ${stem}`);
  for (const absent of ['a*', '[ab]', '{b,a}', 'a?'])
    await assert.rejects(find('${{ params.v }}.mov', absent), NothingFound);
});

test('an output path with an interpolated value cannot escape the working directory', () => {
  for (const value of ['..', '../x', 'a/../../x', '/etc', '', 'a\\b'])
    assert.throws(() => resolved('${{ params.v }}/x', value), { code: 'MODULE_OUTPUT' }, value);
  assert.throws(() => resolved('.${{ params.v }}/x', '.'), { code: 'MODULE_OUTPUT' });
  assert.equal(resolved("${{ format('{0}}}', params.v) }}", 'a').pattern, 'a}');
});

test('splits a path into its components', () => {
  const parts = (path: string, base = ''): string =>
    Object.values(itemFileOf(path, base)).join('|');
  assert.equal(parts('a/b/x.tar.gz'), 'x.tar.gz|x.tar|.gz|a/b/x.tar.gz|a/b');
  assert.equal(parts('out/.profile', 'out'), '.profile|.profile||.profile|.');
  assert.equal(parts('outer.d/README', 'out'), 'README|README||outer.d/README|outer.d');
});
