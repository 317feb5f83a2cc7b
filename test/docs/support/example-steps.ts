/**
 * Reads the examples of a guide as a list of steps. docs/contributing/style.md describes the
 * comments that control them.
 */
import assert from 'node:assert/strict';
import { commandsOf, type Block, type Directive, type Page, type ShellCommand } from './pages.ts';

export interface CommandStep {
  readonly kind: 'command';
  readonly text: string;
  /** The node in the prompt, if there is one. */
  readonly host?: string | undefined;
  /** The output on the page. If it is empty, any output is accepted. */
  readonly shown: string;
  readonly mayFail?: boolean;
  readonly isRepeated?: boolean;
}

export type Step =
  | CommandStep
  | { readonly kind: 'file' | 'append'; readonly name: string; readonly text: string }
  | { readonly kind: 'restart' | 'kill'; readonly host: string; readonly flags: string[] };

export function stepsOf({ file, blocks, directives }: Page): Step[] {
  const steps: Step[] = [];
  const pending = new Map<string, string>();
  for (const part of [...blocks, ...directives].toSorted((a, b) => a.line - b.line)) {
    if ('language' in part) {
      steps.push(...stepsOfBlock(part, pending));
      pending.clear();
    } else if (BLOCK_DIRECTIVES.has(part.name)) pending.set(part.name, part.value);
    else if (part.name !== 'needs') steps.push(hiddenStep(file, part));
  }
  return steps;
}

/** These comments apply to the next block. */
const BLOCK_DIRECTIVES = new Set(['file', 'append', 'not run', 'fails', 'eventually']);

function hiddenStep(file: string, { name, value, line }: Directive): Step {
  if (name === 'run') return { kind: 'command', text: value, shown: '' };
  assert.ok(name === 'restart' || name === 'kill', `${file}:${line}: unknown comment "${name}"`);
  const [host = '', ...flags] = value.split(' ');
  return { kind: name, host, flags };
}

function stepsOfBlock({ language, text }: Block, directives: ReadonlyMap<string, string>): Step[] {
  if (directives.has('not run')) return [];
  const appended = directives.get('append');
  if (appended !== undefined) return [{ kind: 'append', name: appended, text }];
  const name = directives.get('file') ?? /^(?:#|\/\/) ([\w./-]*\.\w+)\n/.exec(text)?.[1];
  if (name !== undefined) return [{ kind: 'file', name, text }];

  const common = {
    kind: 'command',
    mayFail: directives.has('fails'),
    isRepeated: directives.has('eventually'),
  } as const;
  if (language === 'sh') return [{ ...common, text, shown: '' }];
  if (language !== 'console') return [];
  return promptsIn(text).map((prompt) => ({ ...common, ...prompt }));
}

/** Splits a `console` block into commands and their output. A backslash continues a command. */
function promptsIn(block: string): Pick<CommandStep, 'host' | 'text' | 'shown'>[] {
  return block.split(/^(?=[a-z]*\$ )/m).flatMap((part) => {
    const [, host, text, shown = ''] = /^([a-z]+)?\$ +((?:.*\\\n)*.*)([^]*)/.exec(part) ?? [];
    return text === undefined ? [] : [{ host, text, shown: shown.trim() }];
  });
}

/** Returns the commands of all `sh` and `console` blocks, including those that are not run. */
export function shownCommandsOf(page: Page): ShellCommand[] {
  const blocks = page.blocks.map((block) => {
    if (block.language !== 'console') return block;
    const lines = promptsIn(block.text).map(({ text }) => text);
    return { ...block, language: 'sh', text: lines.join('\n') };
  });
  return commandsOf({ ...page, blocks });
}
