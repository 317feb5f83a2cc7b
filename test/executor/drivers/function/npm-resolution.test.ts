/** Tests which files are bundled and which are sent, in cases that Node.js alone cannot judge. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { anyRequires } from '../../../../src/core/cell/spec/matching.ts';
import { project, type Files } from './npm-project.ts';

const MENTION = 'export const where = () => import.meta.dirname;';
const WORKSPACE: Files = {
  'node_modules/prices': '-> packages/prices',
  'packages/prices/package.json': '{ "name": "prices", "type": "module", "main": "index.js" }',
  'packages/prices/rate.js': 'export const rate = 7;',
  'steps.ts':
    "import { rate } from 'prices'; export const look = async () => ({ rate: await rate() });",
};

for (const [what, files] of Object.entries<Files>({
  'later imports a file without its extension': {
    'packages/prices/index.js': `${MENTION} export const rate = async () => (await import("./rate")).rate;`,
  },
  'later imports TypeScript that Node.js cannot run': {
    'packages/prices/index.js': `${MENTION} export const rate = async () => (await import('./rates.ts')).Rate.Low;`,
    'packages/prices/rates.ts': 'export enum Rate { Low = 7 }',
  },
  'calls require in an ES module': {
    'packages/prices/index.js': `${MENTION} export const rate = () => require('node:os') && 7;`,
  },
  "imports the function's file": {
    'packages/prices/index.js': `${MENTION} export const rate = async () => (await import('../../steps.ts')).base;`,
    'steps.ts': `${WORKSPACE['steps.ts']} export const base = 7;`,
  },
  'declares a dependency that loads only when bundled': {
    'packages/prices/package.json': '{ "type": "module", "dependencies": { "taxes": "1" } }',
    'packages/prices/index.js': MENTION,
    'node_modules/taxes/index.js': 'export * from "./rate";',
    'node_modules/taxes/rate.js': 'export const rate = 7;',
    'steps.ts':
      "import 'prices'; import { rate } from 'taxes'; export const look = () => ({ rate });",
  },
  'has source code that the function imports by its path': {
    'packages/prices/index.js': MENTION,
    'packages/prices/source.ts': 'export * from "./rate";',
    'steps.ts':
      'import "prices"; import { rate } from "./packages/prices/source"; export const look = () => ({ rate });',
  },
  'shares a dependency whose build for bundlers has a default export': {
    'packages/prices/index.js': `${MENTION} import 'taxes';`,
    'package.json': '{ "type": "module" }',
    'node_modules/taxes/package.json':
      '{ "exports": { "module": "./esm.js", "default": "./index.js" } }',
    'node_modules/taxes/esm.js': 'export default 7;',
    'node_modules/taxes/index.js': 'exports.__esModule = true; exports.default = 7;',
    'steps.ts': "import 'prices'; import rate from 'taxes'; export const look = () => ({ rate });",
  },
  'reads what an earlier import has set': {
    'packages/prices/index.js': `${MENTION} const { RATE } = process.env; export default () => Number(RATE);`,
    'setup.js': "process.env.RATE = '7';",
    'steps.ts':
      "import './setup.js'; import rate from 'prices'; export const look = () => ({ rate: rate() });",
  },
  'has a top-level await, and follows another import': {
    'packages/prices/index.js': `${MENTION} const value = await 7; export const rate = () => value;`,
    'setup.js': 'globalThis.isSetUp = true;',
    'steps.ts': `import './setup.js'; ${WORKSPACE['steps.ts']}`,
  },
  'loads the version of the project with createRequire': {
    'packages/prices/index.js': `import { createRequire } from 'node:module';
      const require = createRequire(import.meta.url);
      export const rate = () => require('../../package.json').rate;`,
    'package.json': '{ "rate": 7 }',
  },
}))
  test(`a suspected package works if it ${what} [full]`, async (t) => {
    const { compile, call } = project(t, { ...WORKSPACE, ...files });
    assert.deepEqual(await call(await compile()), { rate: 7 });
  });

for (const [what, files] of Object.entries<Files>({
  'the names that it exports': {
    'packages/prices/index.js': `${MENTION} export const rate = 7;`,
    'steps.mjs': `import './setup.mjs'; import * as prices from 'prices';
      export const look = async () => ({ names: Object.keys(prices), isSame: prices === await import('prices') });`,
  },
  'a default export that changes': {
    'packages/prices/index.js': `${MENTION} let rate = 7; export { rate as default }; export const raise = () => ++rate;`,
    'steps.mjs': `import './setup.mjs'; import * as prices from 'prices';
      export const look = () => ({ names: Object.keys(prices), raised: prices.raise(), rate: prices.default });`,
  },
  'a setting from an earlier module that also has exports': {
    'packages/prices/index.js': `import fs from 'node:fs';
      export const rate = process.env.RATE + fs.readFileSync(import.meta.dirname + '/unit.txt');`,
    'packages/prices/unit.txt': '%',
    'settings.mjs': "process.env.RATE = '7'; export const town = 'Lindau';",
    'steps.mjs': `import { town } from "./settings.mjs"; import { rate } from 'prices';
      export const look = () => ({ town, rate });`,
  },
  'two imports at the same time': {
    'packages/prices/index.js': `${MENTION} export * from "./rate.js";`,
    'late.mjs': "export { rate } from 'prices';",
    'steps.mjs': `export const look = async () =>
      ({ names: (await Promise.all([import('prices'), import("./late.mjs")])).map(Object.keys) });`,
  },
  'a computed path that it matches': {
    'packages/prices/index.js': `${MENTION} export const all = [() => import("./rates/low.js"), () => import("./rates/high.js")];`,
    'packages/prices/rates/low.js': 'export const rate = 7;',
    'packages/prices/rates/high.js': 'globalThis.isHigh = true; export const rate = 19;',
    'steps.mjs': `import * as prices from 'prices'; const load = (name) => import(\`./packages/prices/rates/\${name}.js\`);
      export const look = async () => ({ names: [prices, await load('low')].map(Object.keys), isHigh: 'isHigh' in globalThis });`,
  },
}))
  test(`an ES module that runs in its turn behaves as under Node.js with ${what} [full]`, async (t) => {
    const { compile, call, directory } = project(t, {
      ...WORKSPACE,
      'setup.mjs': 'globalThis.isSetUp = true;',
      ...files,
    });
    const code =
      'import("./steps.mjs").then(async ({ look }) => console.log(JSON.stringify(await look())))';
    const local = execFileSync(process.execPath, ['-e', code], {
      cwd: directory,
      encoding: 'utf8',
    });
    const spec = await compile(['steps.mjs#look']);
    assert.deepEqual(spec.modules[0]!.npmPackages?.names, ['prices']);
    assert.deepEqual(await call(spec), JSON.parse(local));
  });

test('a file that is imported by its path does not run at submission [full]', async (t) => {
  const { compile, write, directory } = project(t, WORKSPACE);
  const mark = join(directory, 'migrated');
  write({
    'packages/prices/migrate.js': `${MENTION} process.getBuiltinModule('fs').writeFileSync(${JSON.stringify(mark)}, '');`,
    'steps.ts': 'export const look = () => import("./packages/prices/migrate.js");',
  });
  assert.deepEqual((await compile()).modules[0]!.npmPackages?.names, ['prices']);
  assert.equal(fs.existsSync(mark), false);
});

const skip = process.platform !== 'linux' && 'needs a Linux program';
/** The start of a program for macOS on arm64. */
const MAC_PROGRAM = Buffer.from('cffaedfe0c000001', 'hex');
const AT_IMPORT = 'exports.program = __dirname + "/tool";';
const ONE_OPTIONAL = '{ "optionalDependencies": { "tool-linux": "1" } }';

for (const [
  what,
  { code = AT_IMPORT, manifest = '{}', holder, isPortable, warning },
] of Object.entries<{
  code?: string;
  manifest?: string;
  holder: string;
  isPortable?: boolean;
  warning?: string;
}>({
  'its own program': { holder: 'tool' },
  'the program that the installer has chosen': {
    manifest: '{ "optionalDependencies": { "tool-linux": "1", "tool-darwin": "1" } }',
    holder: 'tool-linux',
  },
  'an optional program': { manifest: ONE_OPTIONAL, holder: 'tool-linux', warning: 'linux/' },
  'a program that it finds later': {
    code: 'exports.program = () => __dirname;',
    holder: 'tool',
    warning: 'linux/',
  },
  'a program for each platform': {
    holder: 'tool',
    isPortable: true,
    warning: 'darwin/arm64, linux/',
  },
}))
  test(
    `a package with ${what} ${warning ? 'gets a warning' : 'requires its platform'} [full]`,
    { skip },
    async (t) => {
      const { compile, directory, warnings } = project(t, {
        'node_modules/tool/package.json': manifest,
        'node_modules/tool/index.js': code,
        'node_modules/tool-linux/package.json': '{}',
        'steps.ts': "import { program } from 'tool'; export const look = () => ({ program });",
      });
      fs.copyFileSync('/bin/sh', join(directory, 'node_modules', holder, 'program'));
      if (isPortable === true)
        fs.writeFileSync(join(directory, 'node_modules/tool/mac'), MAC_PROGRAM);
      const { os, arch } = (await compile()).modules[0]!.requires;
      const expected =
        warning === undefined ? [['linux'], [process.arch]] : [anyRequires.os, anyRequires.arch];
      assert.deepEqual([os, arch], expected);
      const start =
        warning === undefined
          ? 'functions that use the native code of tool'
          : `tool has native code for ${warning}`;
      assert.deepEqual(
        warnings.map((each) => each.slice(0, start.length)),
        [start],
      );
    },
  );
