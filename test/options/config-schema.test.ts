/** The JSON Schema of the configuration file agrees with the loader. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { Ajv } from 'ajv';
import { parse } from 'yaml';
import { resolveOptions } from '../../src/options.ts';
import { configKeys, parseConfig } from '../../src/options/config-file.ts';
import { configSchema } from '../../src/options/config-schema.ts';

const validate = new Ajv({ strict: true, allowUnionTypes: true }).compile(configSchema());

function loads(text: string): boolean {
  try {
    resolveOptions({}, {}, parseConfig(text, '/config.yaml', {}));
    return true;
  } catch {
    return false;
  }
}

test('the configuration schema accepts every sample value that the loader accepts', () => {
  const samples = 'true yes 4 "4" 007 1.5s 12s 7d 50% 2GiB gpu [a,b] cpu=1 10.0.0.1 19-07 ""';
  for (const { flag, choices = [] } of configKeys) {
    const files = ['', ...samples.split(' '), ...choices].map((value) => `${flag}: ${value}`);
    assert.ok(files.some(loads), flag);
    for (const text of files.filter(loads)) assert.ok(validate(parse(text)), text);
  }
  assert.ok(validate(parse('# Only a comment.')));
});

test('the configuration schema and loader both reject unknown keys, secrets and malformed values', () => {
  for (const text of [
    'slot: 4',
    'key: secret',
    'config: other.yaml',
    'slots: many',
    'slots: -1',
    'name: [a, b]',
    'label: {disk: ssd}',
    'http-port: 65536',
    'no-mdns: maybe',
    'profile: fast',
    'node-timeout: 10',
    'cache-quota: lots',
    '- slots',
  ])
    assert.deepEqual([validate(parse(text)), loads(text)], [false, false], text);
});
