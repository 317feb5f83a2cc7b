/** Translates the command and environment variables of a container. */
import { interpreterPattern } from '../../pipeline/shell/interpreters.ts';
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { isBaseImage } from '../containers.ts';
import {
  escapeInDoubleQuotes,
  isSettableName,
  withExpandableExpressions,
  word,
} from '../shell-text.ts';
import { at } from '../yaml-access.ts';
import { dataPattern, languageOf, type Language } from './inserted-values.ts';
import { charged, substitute, textIn, type Scope } from './scope.ts';
import { constantOf, merged, templateOf, type Text, type Variable } from './text.ts';

export interface Command {
  /** Shell text. */
  readonly run: string;
  /** The shell that the original names, if it runs a shell script. */
  readonly shell?: 'sh' | 'bash';
  /** The options that the shell starts with, such as `ex`. */
  readonly flags?: string;
  /** The source of a script in another language, which `run` reads from the file `$SCRIPT`. */
  readonly source?: Text;
  /** The command line of that script's interpreter, with `{0}` for the file. */
  readonly interpreter?: string;
  /** The values that are inserted into source code, each with the pattern that it must match. */
  readonly checks?: readonly (readonly [Variable, string])[];
}

export function shellWord(text: Text): string {
  const constant = constantOf(text);
  return constant === undefined || constant.includes('${{')
    ? `"${templateOf(text.flatMap((part) => (typeof part === 'string' ? quotedParts(part) : [part])))}"`
    : word(constant);
}

function quotedParts(text: string): Text {
  const [first = '', ...rest] = text.split('${{').map(escapeInDoubleQuotes);
  return [first, ...rest.flatMap((each) => [{ expression: "'${{'" }, each])];
}

export function environmentOf(container: InputNode, scope: Scope): Map<string, Text> {
  const { fields, notes } = scope.workflow;
  const env = new Map<string, Text>();
  for (const [name, node] of fields.named(container, 'env')) {
    const secret = fields.map(fields.map(node, 'valueFrom'), 'secretKeyRef');
    const value = secret
      ? secretOf(secret, scope)
      : expanded(textIn(node, 'value', scope) ?? [], env);
    if (isSettableName(name)) env.set(name, value);
    else notes.attention(node, `the variable ${quote(name)} cannot be set`, 'rename it');
  }
  return env;
}

function secretOf(reference: InputNode, scope: Scope): Text {
  const { fields, notes, secrets } = scope.workflow;
  const parts = ['name', 'key'].map((key) => {
    const text = substitute(fields.required(reference, key), reference, scope);
    return text
      .map((part) => (typeof part === 'string' ? part : (part.fix?.() ?? '{{}}')))
      .join('');
  });
  const origin = parts.join('/');
  const name = origin
    .toUpperCase()
    .replaceAll(/\W/g, '_')
    .replace(/^(?=\d)/, '_');
  if (origin.includes('{{') || (secrets.get(name) ?? origin) !== origin)
    notes.attention(reference, `the secret ${quote(origin)} has no name of its own`, 'choose one');
  secrets.set(name, origin);
  notes.info(
    reference,
    `the secret ${quote(origin)} is named ${name}`,
    `run \`skein secret set ${name}\``,
  );
  return [{ expression: `secrets.${name}` }];
}

/** Kubernetes replaces `$(NAME)` with a variable of the container, and `$$` with `$`. */
function expanded(text: Text, env: ReadonlyMap<string, Text>): Text {
  return merged(
    text.flatMap((part) =>
      typeof part === 'string'
        ? part.split(/(\$\$|\$\(\w+\))/).flatMap((each, index): Text => {
            if (index % 2 === 0) return [each];
            return each === '$$' ? ['$'] : charged(env.get(each.slice(2, -1)) ?? [each]);
          })
        : [part],
    ),
  );
}

/** Returns undefined if the container relies on the entrypoint of its image. */
export function commandOf(
  container: InputNode,
  image: string,
  env: ReadonlyMap<string, Text>,
  source: Text | undefined,
  scope: Scope,
): Command | undefined {
  const { fields, notes } = scope.workflow;
  const [command = [], args = []] = ['command', 'args'].map((key) =>
    fields
      .texts(container, key)
      .map((each) => expanded(substitute(each, at(container, key)!, scope), env)),
  );
  const words = [...command, ...args];
  // Base images have no entrypoint, so their arguments are the command.
  if (words.length === 0 || (command.length === 0 && !isBaseImage(image))) {
    notes.attention(
      container,
      `the command is the entrypoint of ${quote(image)}, which Skein does not run`,
      'write the entrypoint at the start of `run`',
    );
    return words.length === 0 ? undefined : { run: words.map(shellWord).join(' ') };
  }
  const [program = '', ...options] = words.map((each) => constantOf(each) ?? '?');
  const shell = /^(?:\/usr)?(?:\/bin\/)?(sh|bash)$/.exec(program)?.[1] as Command['shell'];
  const script = source ?? words.at(-1)!;
  const before = source === undefined ? options.slice(0, -1) : options;
  const flags = before.join('').replaceAll('-', '');
  const isShellScript =
    before.every((each) => /^-[ceux]+$/.test(each)) &&
    flags.includes('c') === (source === undefined);
  if (shell !== undefined && isShellScript)
    return { run: scriptOf(script, container, scope), shell, flags: flags.replaceAll('c', '') };
  const line = words.map(shellWord).join(' ');
  if (source === undefined) return commandLine(words, container, scope);
  const { code, checks } = checkedCode(source, languageOf(program), container, scope);
  const isPlain = shell === undefined && /^[\w ./=-]+$/.test(line);
  return { run: line, source: code, checks, ...(isPlain ? { interpreter: `${line} {0}` } : {}) };
}

const INTERPRETER = String.raw`${interpreterPattern('argo-code')}[\d.]*`;
const IS_INTERPRETER = new RegExp(`(?:^|/)${INTERPRETER}$`);

/** Writes a command line. The word after an interpreter's option such as `-c` is code. */
function commandLine(words: readonly Text[], node: InputNode, scope: Scope): Command {
  const known = words.map((each) => constantOf(each) ?? '');
  const start = known.findIndex((each) => IS_INTERPRETER.test(each));
  const program = known[start] ?? '';
  const language = languageOf(program);
  const option =
    language === 'python' || /(?<!pw)sh$/.test(program)
      ? /^-[a-zA-Z]*c[a-z]*$/
      : program.includes('php')
        ? /^-r$/
        : /^(?:-[a-z]*[ceEp]|--eval|--print|-Command|eval)$/;
  // What follows a script file or a module is its own arguments.
  const found = known.findIndex(
    (each, index) => index > start && (option.test(each) || /^-m$|^[^-].*\.\w+$/.test(each)),
  );
  const source = start !== -1 && option.test(known[found] ?? '') ? words[found + 1] : undefined;
  if (source === undefined) return { run: words.map(shellWord).join(' ') };
  const { code, checks } = checkedCode(source, language, node, scope);
  return {
    run: words
      .with(found + 1, code)
      .map(shellWord)
      .join(' '),
    checks,
  };
}

function checkedCode(
  source: Text,
  language: Language,
  node: InputNode,
  scope: Scope,
): { code: Text; checks: NonNullable<Command['checks']> } {
  const checks: [Variable, string][] = [];
  const code = fixedCode(source, node, scope, (variable, before) => {
    // A condition cannot read a secret, and whoever starts a run cannot choose its value.
    if (/^(?:secrets|run)\./.test(variable.expression)) return false;
    const pattern = dataPattern(language, before);
    const isCode =
      pattern === undefined ||
      (variable.samples ?? []).some((sample) => !new RegExp(pattern).test(sample));
    if (!isCode) checks.push([variable, pattern]);
    return isCode;
  });
  return { code, checks };
}

function scriptOf(script: Text, node: InputNode, scope: Scope): string {
  const text = templateOf(fixedCode(script, node, scope, isShellCode));
  return withExpandableExpressions(text.replace(/^\s*#!.*\n/, '').trim()) || 'true';
}

/**
 * Skein passes values as data. Replaces those that are code with their value in the file, and
 * reports them if there is none.
 */
function fixedCode(
  script: Text,
  node: InputNode,
  { workflow }: Scope,
  isCode: (variable: Variable, before: string) => boolean,
): Text {
  let before = '';
  return script.map((part) => {
    let result = part;
    charged([before]);
    if (typeof part !== 'string' && isCode(part, before)) {
      result = part.fix?.() ?? part;
      if (result === part)
        workflow.notes.attention(
          node,
          `${quote(part.expression)} may be code in the original, but Skein passes values as data`,
          'write the code in `run`, and pass the value in `env`',
        );
    }
    before += typeof result === 'string' ? result : 'value';
    return result;
  });
}

/** The end of shell text after which a command or a variable's name follows. */
const BEFORE_CODE =
  /(?:(?:^|[;&|({`!\n]|\b(?:do|elif|else|exec|if|then|time|until|while)\s)\s*(?:\w+=\S*\s+)*|\beval\s[^\n;]*|sh\s+-\w*c\s+["']?|[$\\]|\$\{)$/;

/**
 * Matches the programs that shell text passes to interpreters, in a quoted option or a
 * here-document. The group for a program's end is empty if the text ends inside it.
 */
const PROGRAM = new RegExp(
  String.raw`(?<![\w.-])${INTERPRETER}(?:\s+-[\w-]*){0,9}\s+(?:-[a-z]*[ce]\s+(?:'[^']*('?)|"(?:\\[^]?|[^"\\])*("?))|<<-?\s*["']?(\w+)[^]*?(\n\t*\3\n|$))`,
  'g',
);

/**
 * The roles from `placesIn` would change what released versions import. They do not count the value
 * in `timeout 5 python -c "VALUE"` or `VALUE/bin/tool` as code, but do count that in `sudo VALUE`.
 */
function isShellCode({ samples = [] }: Variable, before: string): boolean {
  if ([...before.matchAll(PROGRAM)].at(-1)?.includes('') === true) return true;
  const open = /['"]/.exec(
    before.replaceAll(/\\[^]|(?<!\S)#.*|'[^']*'|"(?:\\[^]|[^"\\])*"/g, ''),
  )?.[0];
  const end = before.slice(-200);
  const startsCode =
    open === undefined
      ? BEFORE_CODE.test(end)
      : /(?:\$\(\s*|[$\\`]|\$\{|\beval\s[^\n;]*|sh\s+-\w*c\s+["'])$/.test(end);
  const special = open === undefined ? /[^\p{L}\w@%+=:,./ -]/u : open === '"' ? /["$`\\]/ : /'/;
  // A value in `$(( ))` is a number.
  return (
    (startsCode && !/\$\(\([\s(]*$/.test(end)) || samples.some((sample) => special.test(sample))
  );
}
