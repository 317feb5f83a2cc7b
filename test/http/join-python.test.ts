/** Goal: the parts of the Python client join into one file, or are refused if that would break them. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { readPythonClient } from '../../src/http/client/client-route.ts';
import { joinPython } from '../../src/http/client/join-python.ts';

function join(b: string): string {
  const parts = {
    __init__: '"""Doc."""\nfrom ._a import (\n    A,\n)\n',
    _a: '"""A."""\nimport os\nfrom ._b import B\nA = B\n',
    _b: b,
  };
  return joinPython(new Map(Object.entries(parts)));
}

test('the Python bundler places each module after the modules it imports', () => {
  assert.match(
    join('import os\nB = 1\n'),
    /^"""Doc."""\n\nfrom __f.*\n\nimport os\n\n[^]*B = 1[^]*A = B/,
  );
});

test('rejects Python modules that would break when joined into one file', () => {
  assert.throws(() => join('def A(): ...\n'), /_b.py and _a.py both define A/);
  assert.throws(() => join('from ._a import A as B\n'), /renames an import/);
  assert.throws(() => join('def f():\n    from ._a import A\n'), /nested relative import/);
});

test("the Python client's modules can be joined into one file", async () => {
  assert.match(await readPythonClient(), /^class Client:$/m);
});
