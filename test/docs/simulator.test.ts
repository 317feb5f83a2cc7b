/**
 * Checks that the simulator accepts every command in the documentation, and that the pipeline
 * examples end as shown.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'node:test';
import { parseArguments } from '../../sim/runner/arguments.ts';
import { EXIT_OK } from '../../sim/runner/exit-codes.ts';
import { runPipeline } from '../../sim/own-pipeline/main.ts';
import { parseScript, parseScriptLine } from '../../sim/own-pipeline/script.ts';
import { pages, repository } from './support/pages.ts';

/** Splits a command into arguments, treating single quotes as a shell does. */
function words(command: string): string[] {
  return Array.from(
    command.matchAll(/'([^']*)'|(\S+)/g),
    ([, quoted, bare]) => quoted ?? bare ?? '',
  );
}

const shown = pages.flatMap(({ file, blocks, prose }) =>
  [
    ...blocks.flatMap(({ text }) => text.split('\n')),
    ...Array.from(prose.matchAll(/`(npm run sim -- [^`]+)`/g), ([, code = '']) => code),
  ]
    .flatMap(
      (line) => /^npm run sim -- (.*?)(?: {2,}.*| #.*| \| less)?$/.exec(line)?.slice(1, 2) ?? [],
    )
    .map((text) => ({ file, text })),
);

test('the simulator accepts every documented command', () => {
  assert.ok(shown.length >= 10, `${shown.length}`);
  for (const { file, text } of shown)
    assert.doesNotThrow(() => parseArguments(words(text)), `${file}: ${text}`);
});

test('the example pipelines run, and the first of the README and of the guide print the documented output [full]', async (t) => {
  const own = shown.filter(({ text }) => text.includes('--pipeline examples/'));
  assert.ok(own.length >= 2);
  const folder = mkdtempSync(path.join(tmpdir(), 'skein-docs-'));
  t.after(() => rmSync(folder, { recursive: true }));
  for (const [index, { file, text }] of own.entries()) {
    const { pipeline, ...args } = parseArguments(
      words(text.replace('examples/', `${repository}/examples/`)),
    );
    assert.ok(pipeline !== undefined);
    const lines: string[] = [];
    assert.equal(
      await runPipeline(
        { ...args, pipeline, html: path.join(folder, 'page.html') },
        pipeline,
        (line) => lines.push(line),
      ),
      EXIT_OK,
      lines.join('\n'),
    );
    const isFirstOfPage = own.findIndex((each) => each.file === file) === index;
    if (!isFirstOfPage || !['README.md', 'docs/behaviour/simulate.md'].includes(file)) continue;
    const page =
      pages
        .find((each) => each.file === file)
        ?.blocks.find((block) => block.text.startsWith('pipeline '))
        ?.text.split('\n') ?? [];
    // Times and execution counts change with the code, so they are not compared.
    const plain = (all: readonly string[]): string[] =>
      all
        .filter((line) => /^(?:pipeline|fault|result|modules|leaders|takeover) /.test(line))
        .map((line) =>
          line
            .replaceAll(/[\d.]+ (?:ms|s)\b/g, 'TIME')
            .replaceAll(/\d+ executions?, .*|(?<=leaders +).*/g, ''),
        );
    assert.deepEqual(plain(lines), plain(page));
  }
});

test('the simulator parses every documented fault specification', () => {
  const text = readFileSync(path.join(repository, 'docs/behaviour/simulate.md'), 'utf8');
  const lines = Array.from(text.matchAll(/^\| `(\d+\w+ [^`]+)` \|/gm), ([, line = '']) =>
    line.replaceAll('\\|', '|'),
  );
  assert.ok(lines.length >= 10);
  for (const line of lines) parseScriptLine(line, 'docs', 5);
  const script = /```text\n(# the switch[^]*?)```/.exec(text)?.[1] ?? '';
  assert.equal(parseScript(script, 'docs', 5).length, 3);
});
