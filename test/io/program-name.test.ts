import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import test from 'node:test';
import { executableName, programName } from '../../src/io/program-name.ts';

test('the displayed program name is `skein` when installed, or the launch command in a source checkout', () => {
  const checkout = 'file:///srv/ada/skein/dist/node.js';
  const installed = 'file:///usr/lib/node_modules/skein/dist/node.js';
  assert.equal(programName('/usr/bin/skein', checkout), 'skein');
  assert.equal(programName('/usr/lib/node_modules/skein/dist/node.js', installed), 'skein');
  assert.equal(programName('/srv/ada/server.js', installed), 'skein');
  assert.equal(programName(resolve('dist/node.js'), checkout), 'node dist/node.js');
  assert.match(
    programName('/srv/my skein/dist/node.js', checkout),
    /^node ['"]\/srv\/my skein\/dist\/node\.js['"]$/,
  );
});

test('the standalone executable shows its name without a directory only if it is on PATH', () => {
  assert.equal(executableName('skein', '/usr/bin'), 'skein');
  assert.equal(executableName('/usr/local/bin/skein', '/usr/bin:/usr/local/bin/'), 'skein');
  assert.equal(executableName('./skein-x64', ':/usr/bin'), './skein-x64');
  assert.equal(executableName('/opt/my tools/skein', '/usr/bin'), "'/opt/my tools/skein'");
});
