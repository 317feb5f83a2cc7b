/** Tests which private files of a package reach a node, and what the user is told about them. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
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
const PUBLIC = 'data/towns.txt deploy.js dist/footer.txt dist/index.js package.json tracked.key';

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
  test(`${what} is sent without its ignored credentials [full]`, { skip }, async (t) => {
    const { sent, warnings, directory } = checkout(t, files);
    const home = join(fs.realpathSync(directory), 'app/mailer');
    assert.equal(await sent(), PUBLIC);
    assert.deepEqual(warnings, [
      `the package in ${home} leaves out possible credentials: \`.npmrc\`, \`account.json\`, \`production.env\`. To send them, add \`!/.npmrc\`, \`!/account.json\`, \`!/production.env\` to ${home}/.skeinignore`,
      `the package in ${home} sends files that git ignores or that lie outside the checkout: \`data\`. To choose, add \`!/data\` (send) or the same without \`!\` (leave out) to ${home}/.skeinignore`,
    ]);
  });

test(
  "a package's .skeinignore decides either way, without a warning [full]",
  { skip },
  async (t) => {
    const rules = '!/.npmrc\n!/account.json\n/production.env\n!/data\n/deploy.js';
    const { sent, warnings } = checkout(t, { ...LINKED, 'app/mailer/.skeinignore': rules });
    assert.equal(await sent(), `.npmrc account.json ${PUBLIC.replace('deploy.js ', '')}`);
    assert.deepEqual(warnings, []);
  },
);

test('a .skeinignore cannot leave out the package.json [full]', { skip }, async (t) => {
  const { sent } = checkout(t, { ...LINKED, 'app/mailer/.skeinignore': '*.json' });
  assert.equal(await sent(), PUBLIC);
});

test('a credential that the code names is sent with a warning [full]', { skip }, async (t) => {
  const { sent, warnings } = checkout(t, {
    ...LINKED,
    'app/mailer/dist/index.js': `${LIST_FILES} exports.account = () => fs.readFileSync(top + 'account.json');`,
  });
  assert.equal(await sent(), `account.json ${PUBLIC}`);
  assert.match(warnings.join('\n'), /sends possible credentials .*: `account.json`. Use a secret/);
});

test(
  'behind a symlink that leaves the checkout, assets are sent and keys are not [full]',
  { skip },
  async (t) => {
    const { sent, warnings } = checkout(t, {
      ...LINKED,
      'app/mailer/assets': '-> outside',
      'app/mailer/settings': '-> outside/production.env',
      'outside/production.env': 'PASSWORD=1',
      'outside/logo.svg': '',
      'outside/deploy.pem': KEY,
    });
    assert.equal(await sent(), `assets/logo.svg ${PUBLIC}`);
    assert.match(warnings.join('\n'), /`!\/assets\/deploy.pem`/);
    assert.match(warnings.join('\n'), /outside the checkout: `assets`, `data`/);
  },
);

test(
  'a linked package that is in no checkout is sent without any credentials [full]',
  { skip },
  async (t) => {
    const { sent } = checkout(t, {
      'app/node_modules/mailer': '-> elsewhere',
      ...within('elsewhere', MAILER),
    });
    assert.equal(await sent(), PUBLIC.replace(' tracked.key', ''));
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
      'send-private': [{ ...plain, rule: [undefined], isBuildOutput: false }],
      'send-credential': [{ ...credential, use: ['imported', 'named'] }],
      withhold: [{ ...credential, use: [undefined] }],
      'send-despite-rule': [{ rule: 'omit', use: 'imported' }],
      omit: [{ rule: 'omit', use: ['named', undefined] }],
    },
  });
});
