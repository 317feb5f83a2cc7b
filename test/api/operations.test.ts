/** What follows from the declaration of an API operation. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import * as z from 'zod';
import { targetOf } from '../../src/api/target.ts';
import { declaredFields, presenter, time } from '../../src/api/view.ts';

test('the API client encodes path and query parameters, preserving slashes in file paths', () => {
  const input = { params: { claim: 'a/b', path: 'c/d e' }, query: { x: '&', y: undefined, z: 0 } };
  assert.deepEqual(targetOf('PUT /claims/{claim}/outputs/{path}', input), {
    method: 'PUT',
    path: '/claims/a%2Fb/outputs/c/d%20e?x=%26&z=0',
  });
});

test('API responses format nested timestamps without reordering fields or mutating the source object', () => {
  const item = z.strictObject({
    at: time.meta({ description: 'A time' }).exactOptional(),
    ms: z.number(),
  });
  const view = [{ ms: 1, at: 1000 }, { at: 0, ms: 2 }, { ms: 3 }, null];
  assert.equal(
    JSON.stringify(presenter(z.array(item.nullable()))(view)),
    '[{"ms":1,"at":"1970-01-01T00:00:01.000Z"},{"at":null,"ms":2},{"ms":3},null]',
  );
  assert.deepEqual(view[0], { ms: 1, at: 1000 });
});

test('an API response contains only the fields of its schema, in schema order', () => {
  const schema = z.strictObject({ a: z.int(), b: z.int(), c: z.int().exactOptional() });
  const view = { b: 2, internal: 0, a: 1 };
  assert.deepEqual(Object.keys(declaredFields(schema, view)), ['a', 'b']);
});

function filesWith(glob: string, pattern: RegExp): string[] {
  const cwd = path.join(import.meta.dirname, '../../src');
  return globSync(glob, { cwd })
    .filter((file) => pattern.test(readFileSync(path.join(cwd, file), 'utf8')))
    .map((file) => path.basename(file))
    .sort();
}

test('no API handler registers its own route or reads the request key header', () => {
  assert.deepEqual(
    filesWith('{http,features/*/http}/**/*.ts', /\b(?:app|scope)\.(?:route|get|post|put|delete)\b/),
    ['route.ts', 'web-files.ts'],
  );
  assert.deepEqual(filesWith('{http,features/*/http}/**/*.ts', /'idempotency-key'/i), [
    'audit-hook.ts',
    'operation.ts',
    'route.ts',
  ]);
});

test('API clients import only types from the API definition', () => {
  assert.deepEqual(
    filesWith(
      '{cli,web,features/*/cli}/**/*.{ts,tsx}',
      /^import (?!type )[^;]*http\/operations\.ts'/m,
    ),
    [],
  );
});
