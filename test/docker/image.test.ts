/**
 * Replays the Dockerfile without an engine: each stage is a directory that receives only what COPY names and
 * .dockerignore admits. The checkout's packages stand in for `npm ci`, so the test needs no network.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'node:test';
import { promisify } from 'node:util';
import ignore from 'ignore';
import { npmEnvironment, plainEnvironment } from '../support/environment.ts';
import { stages } from './dockerfile.ts';

const repository = path.join(import.meta.dirname, '../..');
const run = promisify(execFile);
const read = (file: string): string => readFileSync(path.join(repository, file), 'utf8');

/** Unlike in .gitignore, every pattern is relative to the root, and the last one that matches a path or a parent wins. */
const rules = read('.dockerignore')
  .split('\n')
  .filter((line) => line !== '' && !line.startsWith('#'))
  .map((line) => ({
    admits: line.startsWith('!'),
    pattern: ignore({ ignorecase: false }).add(`/${line.replace(/^!/, '')}`),
  }));

function isAdmitted(file: string): boolean {
  const name = path.relative(repository, file);
  return rules.findLast(({ pattern }) => pattern.ignores(name))?.admits ?? true;
}

function copy(words: readonly string[], stage: string, buildStage: string): void {
  const isFromBuild = words[0] === '--from=build';
  const target = path.join(stage, words.at(-1)!);
  for (const name of words.slice(isFromBuild ? 1 : 0, -1)) {
    const source = isFromBuild
      ? path.join(buildStage, path.relative('/app', name))
      : path.join(repository, name);
    assert.ok(isFromBuild || isAdmitted(source), `.dockerignore excludes ${name}`);
    const isIntoDirectory = statSync(source).isFile() && words.at(-1)!.endsWith('/');
    cpSync(source, isIntoDirectory ? path.join(target, path.basename(name)) : target, {
      recursive: true,
      filter: (file) => isFromBuild || isAdmitted(file),
    });
  }
}

async function runNpm(command: string, stage: string): Promise<void> {
  const packages = path.join(stage, 'node_modules');
  if (command.startsWith('npm ci '))
    return symlinkSync(path.join(repository, 'node_modules'), packages);
  assert.match(command, /^npm run /, 'this test does not know how to replay the command');
  await run('npm', command.trim().split(' ').slice(1), { cwd: stage, env: npmEnvironment() });
}

test(
  'the Dockerfile copies all files that are needed to build a working program [full]',
  { skip: process.platform === 'win32' && 'the image is built on Linux' },
  async (t) => {
    const root = mkdtempSync(path.join(tmpdir(), 'skein-image-'));
    t.after(() => rmSync(root, { recursive: true, force: true }));
    const [build, image] = [path.join(root, 'build'), path.join(root, 'image')];
    for (const [stage, lines] of [
      [build, stages.at(-2)!],
      [image, stages.at(-1)!],
    ] as const) {
      mkdirSync(stage);
      for (const line of lines) {
        const [instruction, ...words] = line.split(/ +/);
        if (instruction === 'COPY') copy(words, stage, build);
        // The final stage's commands only prepare directories outside /app.
        if (instruction === 'RUN' && stage === build)
          for (const command of words.join(' ').split(' && ')) await runNpm(command, stage);
      }
    }
    rmSync(build, { recursive: true });
    // A TypeScript pipeline needs the one package that is not in dist/: the bundler's binary.
    const { stdout } = await run(
      process.execPath,
      ['dist/node.js', 'pipeline', 'validate', 'examples/four-modules/pipeline.ts'],
      { cwd: image, env: plainEnvironment() },
    );
    assert.match(stdout, /is valid: .*4 modules/);
    const help = await run(process.execPath, ['dist/node.js', 'help', 'sandbox'], {
      cwd: image,
      env: plainEnvironment(),
    });
    assert.match(help.stdout, /^ +profile bwrap /m);
  },
);
