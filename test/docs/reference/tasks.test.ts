/** Generates the reference of `skein/tasks` from the comments of its formatted declarations. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { moduleKeys, pipelineKeys } from '../../../src/tasks/types.ts';
import { repository } from '../support/pages.ts';
import { checkPage, fromTemplate, joinBlocks, tableOf } from './generated.ts';

const COMMENT = String.raw`/\*\*((?:(?!\*/).)*)\*/\n`;
const DECLARATION = new RegExp(
  String.raw`^${COMMENT}export (?:async )?(?:interface|class|function) (\w+)(.*?)^\}`,
  'gms',
);
const MEMBER = new RegExp(String.raw`^  ${COMMENT}  (?:readonly )?(.*?);$`, 'gms');

interface Declaration {
  readonly name: string;
  readonly comment: string;
  readonly base: string | undefined;
  readonly members: readonly (readonly [signature: string, comment: string])[];
}

const read = (file: string): string => readFileSync(path.join(repository, file), 'utf8');
const oneLine = (text: string): string => text.replaceAll(/\s*\n\s*(?:\* )?/g, ' ').trim();

function declarationsOf(file: string): Declaration[] {
  return Array.from(read(file).matchAll(DECLARATION), ([, comment, name, body]) => ({
    name: name!,
    comment: oneLine(comment!),
    base: /extends (?!Error)(\w+)(?:<[\w\s,]*>)? \{$/m.exec(body!)?.[1],
    members: Array.from(
      body!.matchAll(MEMBER),
      ([, text, code]) => [signatureOf(code!), oneLine(text!)] as const,
    ),
  }));
}

/** Leaves out what only guides the compiler's inference. */
function signatureOf(code: string): string {
  return oneLine(code)
    .replace('( ', '(')
    .replace(/,? \)/, ')')
    .replaceAll(/NoInfer<(\w+)>/g, '$1')
    .replace(/<T extends [^(]*>\(/, '<T>(')
    .replace(/\.\.\.rest: InputAnd<(.*), (\w+)>/, 'input: $1, options?: $2')
    .replace(/(\?: .*) \| undefined$/, '$1');
}

function declared(file: string, name: string): Declaration {
  return (
    declarationsOf(`src/${file}`).find((one) => one.name === name) ??
    assert.fail(`${file} has no ${name}`)
  );
}

function sectionOf({ name, comment, base, members }: Declaration): string {
  const rows = members.map(([signature, text]) => [`\`${signature}\``, text]);
  return joinBlocks([
    `### \`${name}\``,
    base === undefined ? comment : `${comment} It extends [\`${base}\`](#${base.toLowerCase()}).`,
    rows.length === 0 ? '' : tableOf(['Member', 'Description'], rows),
  ]);
}

const keyIn = (signature: string): string => /[\w-]+/.exec(signature)![0];

/** Links keys to the pages that the index of the pipeline reference gives for them. */
function keyLinks(keys: readonly string[], level: 'Top-level' | 'Module'): string {
  const rows = read('docs/reference/pipeline/README.md')
    .split('\n')
    .filter((line) => line.startsWith(`| [${level}`))
    .join('');
  return keys
    .map((key) => new RegExp(`\\[\`${key}\`\\]\\(.*?\\)`).exec(rows)![0].replace('(', '(pipeline/'))
    .join(' · ');
}

function taskContext(): Declaration {
  const own = declared('tasks/types.ts', 'TaskContext');
  const [picked] = /Pick<\s*ModuleContext,[^>]*>/.exec(read('src/tasks/types.ts'))!;
  const shared = declared('ports/module-function.ts', 'ModuleContext').members.filter(
    ([signature]) => picked.includes(`'${keyIn(signature)}'`),
  );
  return { ...own, members: [...own.members, ...shared] };
}

test('the reference of skein/tasks matches its declarations', () => {
  const type = (name: string): Declaration => declared('tasks/types.ts', name);
  const sections = (...all: Declaration[]): string => joinBlocks(all.map(sectionOf));
  const options = type('TaskOptions').members.map(([signature, text]) => [
    `\`${keyIn(signature)}\``,
    text,
  ]);
  checkPage(
    'tasks.md',
    fromTemplate('tasks.md', {
      defineTasks: sections({
        ...declared('tasks/define-tasks.ts', 'defineTasks'),
        name: 'defineTasks(file, options?)',
      }),
      pipelineKeys: keyLinks(pipelineKeys, 'Top-level'),
      options: tableOf(['Option', 'Description'], options),
      moduleKeys: keyLinks(moduleKeys, 'Module'),
      context: sections(
        taskContext(),
        ...['ItemContext', 'Exec', 'ExecOptions', 'ExecResult'].map(type),
      ),
      local: sections(
        {
          ...declared('tasks/local/run-locally.ts', 'runLocally'),
          name: 'runLocally(task, input, options?)',
        },
        ...declarationsOf('src/tasks/local/types.ts'),
      ),
      client: sections(...declarationsOf('src/tasks/client/types.ts')),
      errors: sections(
        declared('tasks/task-error.ts', 'TaskError'),
        declared('tasks/retry-later.ts', 'RetryLater'),
      ),
    }),
  );
});
