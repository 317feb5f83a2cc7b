/** Tests which private files of a package reach a node, and what the user is told about them. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { sendOrWithhold } from '../../../../src/pipeline/files/bundles/npm/private/send-or-withhold.ts';
import { BOOLEANS, checkDecision } from '../../../support/decision-table.ts';
import { project, type Files } from './npm-project.ts';

const skip = spawnSync('git', ['--version']).status !== 0 && 'needs git';

const KEY = '-----BEGIN PRIVATE KEY-----\nmade-up\n';
const LIST_FILES = `const fs = require('fs'), top = __dirname + '/../';
  exports.files = () => fs.readdirSync(top, { recursive: true }).filter((name) => fs.statSync(top + name).isFile()).sort().join(' ');`;
const MAILER: Files = {
  'package.json': '{ "name": "mailer", "main": "dist/index.js" }',
  'dist/index.js': `${LIST_FILES} // It once read 'production.env'.`,
  'dist/footer.txt': '',
  'deploy.js': "require('fs').readFileSync('production.env');",
  'data/towns.txt': '',
  'tracked.key': KEY,
  'production.env': 'PASSWORD=1',
  'account.json': '{ "private_key": "made-up" }',
  '.npmrc': '',
};
const PUBLIC = 'deploy.js dist/footer.txt dist/index.js package.json tracked.key';

function within(directory: string, files: Files): Files {
  return Object.fromEntries(
    Object.entries(files).map(([name, text]) => [`${directory}/${name}`, text]),
  );
}

/** Makes a checkout in `app`, whose function lists the files of the package in `app/mailer`. */
function checkout(t: TestContext, files: Files) {
  const made = project(t, {
    ...within('app/mailer', MAILER),
    'app/.gitignore': 'node_modules\ndist\ndata\n*.env\naccount.json\n*.key',
    'app/steps.ts':
      "import { files } from 'mailer'; export const look = () => ({ files: files() });",
    ...files,
  });
  const cwd = join(made.directory, 'app');
  for (const args of [
    ['init', '--quiet'],
    ['add', '--force', 'mailer/tracked.key'],
  ])
    execFileSync('git', args, { cwd, stdio: 'pipe' });
  const sent = async (): Promise<unknown> => {
    const result = await made.call(await made.compile(['app/steps.ts#look']));
    return (result as { files?: string }).files ?? result;
  };
  return { ...made, sent };
}

const LINKED: Files = { 'app/node_modules/mailer': '-> app/mailer' };
const UNNAMED = '{ "main": "dist/index.js" }';
const PNPM_COPY = 'app/node_modules/.pnpm/mailer@file+mailer/node_modules/mailer';

for (const [what, files] of Object.entries<Files>({
  'a workspace package': LINKED,
  'a copy that npm or Yarn has made': {
    'app/package.json': '{ "dependencies": { "mailer": "file:mailer" } }',
    ...within('app/node_modules/mailer', MAILER),
  },
  'a copy that has no name': {
    'app/package.json': '{ "dependencies": { "mailer": "file:mailer" } }',
    'app/mailer/package.json': UNNAMED,
    ...within('app/node_modules/mailer', { ...MAILER, 'package.json': UNNAMED }),
  },
  'a package whose manifest has a script that names a credential': {
    ...LINKED,
    'app/mailer/package.json':
      '{ "main": "dist/index.js", "scripts": { "deploy": "deploy --key ./account.json" } }',
    'app/mailer/dist/index.js': `${LIST_FILES} exports.version = require('../package.json').version;`,
  },
  'a package that requires a credential in a comment': {
    ...LINKED,
    'app/mailer/dist/index.js': `${LIST_FILES} // With createRequire: require('../account.json')`,
  },
  'a copy that pnpm has injected': {
    'app/node_modules/mailer': `-> ${PNPM_COPY}`,
    ...within(PNPM_COPY, MAILER),
  },
}))
  test(`${what} is sent without its ignored files [full]`, { skip }, async (t) => {
    const { sent, warnings } = checkout(t, files);
    assert.equal(await sent(), PUBLIC);
    assert.deepEqual(warnings, []);
  });

test(
  "a package's .skeinignore decides either way, without a warning [full]",
  { skip },
  async (t) => {
    const rules = '!/.npmrc\n!/account.json\n/production.env\n!/data\n/deploy.js';
    const { sent, warnings } = checkout(t, { ...LINKED, 'app/mailer/.skeinignore': rules });
    assert.equal(
      await sent(),
      `.npmrc account.json data/towns.txt ${PUBLIC.replace('deploy.js ', '')}`,
    );
    assert.deepEqual(warnings, []);
  },
);

test('a .skeinignore cannot leave out the package.json [full]', { skip }, async (t) => {
  const { sent } = checkout(t, { ...LINKED, 'app/mailer/.skeinignore': '*.json' });
  assert.equal(await sent(), PUBLIC);
});

const withCode = (code: string): Files => ({
  ...LINKED,
  'app/mailer/dist/index.js': `${LIST_FILES} exports.later = () => ${code};`,
});

for (const [path, files] of Object.entries<Files>({
  'account.json': withCode("fs.readFileSync(top + 'account.json')"),
  data: withCode("fs.readFileSync(top + 'data/' + process.pid)"),
  'dist/server.key': { ...withCode("top + 'dist/server.key'"), 'app/mailer/dist/server.key': KEY },
  'local.js': {
    ...withCode("require('../local.js')"),
    'app/mailer/.gitignore': 'local.js',
    'app/mailer/local.js': '',
  },
}))
  test(`code that names the ignored ${path} is refused [full]`, { skip }, async (t) => {
    await assert.rejects(checkout(t, files).sent(), ({ message }: Error) =>
      message.includes(`add \`!/${path}\` (send)`),
    );
    const allowed = checkout(t, { ...files, 'app/mailer/.skeinignore': `!/${path}` });
    assert.ok(String(await allowed.sent()).includes(path));
    const { sent } = checkout(t, { ...files, 'app/mailer/.skeinignore': `/${path}` });
    if (path === 'local.js') await assert.rejects(sent(), /Remove the imports/);
    else assert.equal(await sent(), PUBLIC);
  });

test('coverage, and words that are no paths, refuse nothing [full]', { skip }, async (t) => {
  const { sent, warnings } = checkout(t, {
    ...withCode("process.stdin.on('data', () => ['coverage', 'index.html'])"),
    'app/mailer/.gitignore': 'coverage',
    'app/mailer/coverage/index.html': '',
  });
  assert.equal(await sent(), PUBLIC);
  assert.deepEqual(warnings, []);
});

test('build output is sent, however it is ignored [full]', { skip }, async (t) => {
  const { sent, warnings } = checkout(t, {
    ...withCode("require('../tool.js')"),
    'app/.gitignore': 'node_modules\n**/dist/*\ndata\n*.env\naccount.json\ntool.js\nbuild',
    'app/mailer/dist/server.key': KEY,
    'app/mailer/tool.ts': '',
    'app/mailer/tool.js': '',
    'app/mailer/build/fast.wasm': '',
    'app/mailer/build/notes.log': '',
  });
  assert.equal(await sent(), `build/fast.wasm ${PUBLIC.replace('tracked', 'tool.js tool.ts $&')}`);
  assert.match(warnings.join('\n'), /leaves out possible credentials: `dist\/server.key`\./);
});

test('files behind a symlink that leaves the checkout need a rule [full]', { skip }, async (t) => {
  const files = {
    ...LINKED,
    'app/mailer/assets': '-> outside',
    'app/mailer/settings': '-> outside/production.env',
    'outside/production.env': 'PASSWORD=1',
    'outside/logo.svg': '',
    'outside/deploy.pem': KEY,
  };
  assert.equal(await checkout(t, files).sent(), PUBLIC);
  const { sent, warnings } = checkout(t, { ...files, 'app/mailer/.skeinignore': '!/assets' });
  assert.equal(await sent(), `assets/logo.svg ${PUBLIC}`);
  assert.match(warnings.join('\n'), /`!\/assets\/deploy.pem`/);
});

test(
  'a linked package that is in no checkout is sent without any credentials [full]',
  { skip },
  async (t) => {
    const { sent } = checkout(t, {
      'app/node_modules/mailer': '-> elsewhere',
      ...within('elsewhere', MAILER),
    });
    assert.equal(await sent(), `data/towns.txt ${PUBLIC.replace(' tracked.key', '')}`);
  },
);

test(
  'a published package loses only the settings at its top that it does not read [full]',
  { skip },
  async (t) => {
    const { sent } = checkout(
      t,
      within('app/node_modules/mailer', {
        'package.json': MAILER['package.json']!,
        'dist/index.js': `${LIST_FILES} exports.settings = top + '.env';`,
        '.env': '',
        '.npmrc': '',
        '.data/test.key': KEY,
      }),
    );
    assert.equal(await sent(), '.data/test.key .env dist/index.js package.json');
  },
);

test('whether a file is sent follows from its facts', () => {
  const undecided = [undefined, 'send-directory'] as const;
  const plain = { isPrivate: true, isCredential: false };
  const credential = { rule: undecided, isPrivate: true, isCredential: true };
  checkDecision(sendOrWithhold, {
    facts: {
      rule: ['send', 'send-directory', 'omit', undefined],
      isPrivate: BOOLEANS,
      isCredential: BOOLEANS,
      use: ['imported', 'named', undefined],
      isBuildOutput: BOOLEANS,
    },
    combinations: 96,
    rules: {
      send: [
        { rule: 'send' },
        { rule: undecided, isPrivate: false },
        { ...plain, rule: 'send-directory' },
        { ...plain, rule: [undefined], isBuildOutput: true },
      ],
      undecided: [
        { ...plain, rule: [undefined], isBuildOutput: false, use: ['imported', 'named'] },
        { ...credential, use: ['imported', 'named'] },
      ],
      withhold: [
        { ...credential, rule: 'send-directory', use: [undefined] },
        { ...credential, rule: [undefined], isBuildOutput: true, use: [undefined] },
      ],
      'send-despite-rule': [
        { rule: 'omit', use: 'imported', isPrivate: false },
        { ...plain, rule: 'omit', use: 'imported', isBuildOutput: true },
      ],
      contradicted: [
        { ...plain, rule: 'omit', use: 'imported', isBuildOutput: false },
        { ...credential, rule: 'omit', use: 'imported' },
      ],
      omit: [
        { rule: 'omit', use: ['named', undefined] },
        { rule: [undefined], isPrivate: true, isBuildOutput: false, use: [undefined] },
      ],
    },
  });
});
