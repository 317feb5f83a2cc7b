/**
 * Translates the script of a step. GitHub inserts values into the text of a script, whereas Skein
 * passes them as variables. The two agree unless a value has shell syntax. Such a value is run as
 * code only if the workflow file lists every value that it can have.
 */
import { unexpandedExpressions } from '../../../pipeline/expressions/shell-scan.ts';
import { VALUE_BYTES_MAX } from '../../../pipeline/limits.ts';
import { isShell } from '../../../pipeline/shell/interpreters.ts';
import { HOLE, placesIn, type Place } from '../../../pipeline/shell/scanner.ts';
import { bytesOf } from '../../../pipeline/text/map-reader.ts';
import { quote } from '../../../pipeline/text/problems.ts';
import { withExpandableExpressions } from '../../shell-text.ts';
import { Untranslatable } from '../../untranslatable.ts';
import { valueText, type Term } from './term.ts';
import { templateOf, type Parts } from './translate.ts';

export interface Script {
  readonly run: string;
  readonly shell: string;
  readonly env?: Readonly<Record<string, string>>;
  /** The unquoted expressions whose values are split into words, but not parsed as shell code. */
  readonly splitValues?: readonly string[];
}

/** The variable that holds a script into which values have been inserted. */
const SCRIPT = 'STEP_SCRIPT';
const USE_A_VARIABLE = 'put the value in `env`, and read the variable in the script';

export function isPosixShell(shell: string): boolean {
  return isShell(shell.split(/\s/)[0]!);
}

/** @throws Untranslatable */
export function translateScript(parts: Parts, shell: string): Script {
  if (parts.some((part) => typeof part === 'string' && /\0|\$\{\{/.test(part)))
    throw new Untranslatable('it contains `${{` or a NUL character as text', USE_A_VARIABLE);
  const terms = parts.filter((part) => typeof part !== 'string');
  if (terms.length === 0) return { run: templateOf(parts), shell };
  if (!isPosixShell(shell)) return interpreted(parts, terms, shell);
  const places = placesIn(parts.map((part) => (typeof part === 'string' ? part : HOLE)).join(''));
  const isCode = terms.map((term, at) => isShellCode(term, places[at]!));
  const splitValues = terms
    .filter(
      ({ origin }, at) =>
        origin === 'outside' && places[at]!.quoting === 'none' && places[at]!.role === 'argument',
    )
    .map(({ text }) => text);
  if (!isCode.includes(true)) return { run: expandable(templateOf(parts)), shell, splitValues };
  // Removing the quotes of a here-document would expose the inserted code to the shell.
  const inDocuments = isCode.filter((_, at) => places[at]!.quoting === 'quoted-document');
  if (inDocuments.includes(true) && inDocuments.includes(false))
    throw new Untranslatable('its here-document mixes code and data', USE_A_VARIABLE);
  return { ...evaluated(parts, isCode), shell, splitValues };
}

/**
 * Whether the value must be inserted into the script's text.
 * @throws Untranslatable if it must, but is not fixed by the workflow file.
 */
function isShellCode({ text, values, origin }: Term, place: Place): boolean {
  const special = values.map(valueText).find((value) => !isPlain(value, place));
  if (origin === 'file') return special !== undefined;
  if (origin === 'system' && special !== undefined) return true;
  const isRun =
    place.role === 'program' ? origin !== 'system' : place.role === 'code' && origin === 'outside';
  if (isRun || place.role === 'syntax')
    throw new Untranslatable(
      `${quote(text)} would be run as code, and its values are not listed in the workflow`,
      'write out the commands, and select one with `if` or `case`',
    );
  // JSON is meant to arrive unchanged, although the shell would remove its quotes.
  if (special !== undefined && !text.startsWith('toJSON('))
    throw new Untranslatable(
      `${quote(text)} can have shell syntax, such as ${quote(special)}, but not all its values are listed in the workflow`,
      'rewrite the script so that the value is only data',
    );
  return false;
}

const WORD = /^[\p{L}\p{N}_@%+=:,./^-]*$/u;
const ARGUMENTS = /^[\p{L}\p{N}_@%+=:,./^*?[\] -]*$/u;
const KEYWORD =
  /^(?:case|coproc|do|done|elif|else|esac|fi|for|function|if|select|then|time|until|while|declare|export|local|readonly)$/;

/** Whether a variable with this value has the same effect as the value itself in the script. */
function isPlain(value: string, { quoting, role }: Place): boolean {
  if (role === 'syntax') return false;
  if (role === 'code' && (quoting === 'single' || quoting === 'quoted-document'))
    return value !== '' && WORD.test(value);
  if (quoting === 'quoted-document') return true;
  if (quoting === 'single') return !value.includes("'");
  if (quoting === 'document') return !/[$`\\]/.test(value);
  if (quoting === 'double') return !/["$`\\]/.test(value);
  if (role !== 'program') return (role === 'word' ? WORD : ARGUMENTS).test(value);
  const [program] = value.split(' ', 1) as [string];
  return ARGUMENTS.test(value) && /^[\w./+-]+$/.test(program) && !KEYWORD.test(program);
}

function expandable(template: string): string {
  const run = withExpandableExpressions(template);
  if (unexpandedExpressions(run).length > 0)
    throw new Untranslatable('the shell would not expand one of its expressions', USE_A_VARIABLE);
  return run;
}

/** Inserts the values that are code into the script's text. The others stay variables. */
function evaluated(parts: Parts, isCode: readonly boolean[]): Pick<Script, 'run' | 'env'> {
  const code: Term[] = [];
  const env: Record<string, string> = {};
  let index = 0;
  const masked = parts.map((part) => {
    if (typeof part === 'string') return part;
    if (isCode[index++]) return code.push(part) && HOLE;
    env[`STEP_VALUE_${index}`] = templateOf([part]);
    return `\${{STEP_VALUE_${index}}}`;
  });
  const script = expandable(masked.join(''))
    .replaceAll(/\$\{\{(STEP_VALUE_\d+)\}\}/g, '${$1}')
    .replaceAll(HOLE, () => templateOf([code.shift()!]));
  return { run: `eval "$${SCRIPT}"`, env: { ...env, [SCRIPT]: asVariable(script) } };
}

function interpreted(parts: Parts, terms: readonly Term[], shell: string): Script {
  const unknown = terms.find(({ origin }) => origin !== 'file' && origin !== 'system');
  if (unknown !== undefined)
    throw new Untranslatable(
      `${quote(unknown.text)} would become part of a script for ${quote(shell)}`,
      USE_A_VARIABLE,
    );
  const env = { [SCRIPT]: asVariable(templateOf(parts)) };
  if (shell === 'python') return { shell, env, run: `exec(__import__("os").environ["${SCRIPT}"])` };
  if (shell === 'pwsh') return { shell, env, run: `Invoke-Expression $env:${SCRIPT}` };
  const file = `"$RUNNER_TEMP/step-script${/\bpwsh\b/.test(shell) ? '.ps1' : ''}"`;
  return {
    shell: 'sh',
    env,
    run: `printf '%s\\n' "$${SCRIPT}" > ${file}\n${shell.replaceAll('{0}', () => file)}`,
  };
}

function asVariable(script: string): string {
  if (bytesOf(script) > VALUE_BYTES_MAX)
    throw new Untranslatable(
      `it is longer than ${VALUE_BYTES_MAX} bytes and has values that are code`,
      'move the script to a file',
    );
  return script;
}
