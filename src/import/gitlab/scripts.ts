/** Translates a GitLab job's scripts into a command or steps, and finds the variables they need. */
import { asTemplate } from '../../pipeline/expressions/renaming.ts';
import { scanShell } from '../../pipeline/shell/scanner.ts';
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { withCheckedVariables } from '../checked-variables.ts';
import type { Comments } from '../comments.ts';
import { Draft } from '../draft.ts';
import { at, has, type YamlMap } from '../yaml-access.ts';
import type { Job } from './jobs.ts';
import { isPredefined, isSecret } from './predefined.ts';
import { flattened, type Reader } from './reader.ts';
import { withInertShebang } from '../shell-text.ts';

export interface Scripts {
  /** `before_script` and `script`, which share one shell. */
  readonly main: string;
  readonly after: string;
  readonly isPowerShell: boolean;
}

const AFTER_SCRIPT_TIMEOUT_MINUTES = 5;
const JOB_STATUS =
  "${{ case(steps.script.outcome == 'cancelled', 'canceled', steps.script.outcome == 'success' && !steps.script.outputs.allowed-failure, 'success', 'failed') }}";
/** The runner's settings choose the shell, so only a script's syntax shows that it is PowerShell. */
const POWERSHELL =
  /^(?!.*\b(?:pwsh|powershell)\b).*\$[Ee]nv:[A-Za-z_]|^ *(?:Add|Copy|Expand|Get|Import|Install|Invoke|Move|New|Remove|Set|Start|Test|Write)-[A-Z][a-z]/m;
const SHELL_VARIABLES =
  /^(?:BASH\w*|E?UID|HOME|HOSTNAME|IFS|LANG|LD_LIBRARY_PATH|LINENO|OLDPWD|OSTYPE|PATH|PIPESTATUS|PPID|PWD|RANDOM|SECONDS|SHELL|TMPDIR|USER|NF)$/;
/** The text before and after a variable that a shell tests with `[`, `test`, `case` or `if`. */
const BEFORE_TESTED = /(?:(?:\[|\btest)(?: !)?(?: -[nz])?| !=| ==?|\b(?:case|if)) ["x]*$/;
const AFTER_TESTED = /^(?:[^\s}]*\})?"? (?:[!=]?=|=~|-(?:eq|ne|[gl][et])) /;
const TEST_CONTEXT_LENGTH = 40;
/** Builtins that set the variables that their arguments name. */
const SETS_ARGUMENTS = /^(?:declare|getopts|let|local|mapfile|printf|read|readarray|select|unset)$/;

/** @param comments If given, the YAML comments of the commands become shell comments. */
export function scriptsOf(job: InputNode, read: Reader, comments?: Comments): Scripts {
  const lines = (key: string): string[] =>
    flattened(at(job, key)).map((item) => {
      const above = comments?.at(item.span).map((text) => `# ${text}\n`) ?? [];
      return above.join('') + (read.text(item)?.replace(/\n+$/, '') ?? '');
    });
  const script = lines('script');
  if (script.length === 0 && !has(job, 'run'))
    read.notes.attention(job, 'the job has no `script`', 'write its commands under `run`');
  const main = [...lines('before_script'), ...script].join('\n');
  const after = lines('after_script').join('\n');
  const isPowerShell = comments === undefined && POWERSHELL.test(`${main}\n${after}`);
  if (isPowerShell)
    read.notes.attention(
      at(job, 'script') ?? job,
      'the script appears to be PowerShell, so the module requires Windows, but it runs in bash',
      'set `shell: pwsh`, check `$LASTEXITCODE` after each program, and replace `$Env:NAME` in paths',
    );
  return { main, after, isPowerShell };
}

/** Returns the names to which shell text assigns a value. */
export function assignedIn(script: string): Set<string> {
  const found = script.matchAll(/(?<![\w$])([A-Za-z_]\w*)\+?=|\b(?:for|read(?: -\w+)*) (\w+)/g);
  return new Set(Array.from(found, (match) => (match[1] ?? match[2])!));
}

/**
 * Declares the predefined variables that the scripts read and the undefined ones that they test, and
 * returns the secrets among the rest. Any other variable may come from the image or the node.
 * @param received The variables that dotenv reports may set.
 */
export function secretsOf(job: Job, text: string, received: Set<string>): string[] {
  const { node, variables } = job;
  const assigned = assignedIn(text);
  // An assignment such as `NAME=${NAME:-default}` keeps a value from outside.
  const kept = new Set(Array.from(text.matchAll(/\b(\w+)="?\$\{?\1\b/g), ([, name]) => name));
  const place = at(node, 'script') ?? node;
  const secrets = new Set<string>();
  for (const match of variablesIn(text)) {
    const [, name = '', preset] = match;
    if (variables.parameters.globals.has(name) && !variables.has(name)) continue;
    if (variables.has(name) || received.has(name) || SHELL_VARIABLES.test(name)) continue;
    const hasDefault = preset !== undefined && text.includes(`\${${name}${preset}`);
    if (assigned.has(name) && !isPredefined(name) && !kept.has(name)) continue;
    // A lowercase name often comes from a sourced file or the node, so a run must not require it.
    if (/[a-z]/.test(name)) {
      if (isTested(match) && !variables.parameters.declared.has(name))
        variables.read.notes.check(
          place,
          `the script tests ${quote(name)}, which the file does not set`,
          'if the project or the runner did, add it to `env` or `secrets`',
        );
    } else if (isSecret(name) && (!hasDefault || isTested(match))) secrets.add(name);
    else if (!isSecret(name) && (isPredefined(name) || isTested(match)))
      variables.parameters.variable(name, place, false);
  }
  return [...secrets];
}

/**
 * Makes the scripts fail where they use a variable that nothing sets.
 * @param given The job's secrets, and the variables that dotenv reports may set.
 */
export function checkedScripts({ variables }: Job, scripts: Scripts, given: Set<string>): Scripts {
  const { declared, globals } = variables.parameters;
  const isKnown = (name: string): boolean =>
    [variables, given, declared, globals].some((names) => names.has(name)) || isPredefined(name);
  const { main, after } = scripts;
  const assigned = assignedIn(main);
  return {
    ...scripts,
    main: withCheckedVariables(main, isKnown),
    // GitLab passes on none of the variables of `script`, so they are empty there too.
    after: withCheckedVariables(after, (name) => isKnown(name) || assigned.has(name)),
  };
}

/**
 * Finds the references to variables that may come from outside. A name with lowercase letters often
 * belongs to the script itself, or to a program in it, such as a filter for `jq`.
 */
function variablesIn(script: string): RegExpExecArray[] {
  const code = script.replaceAll(/^[ \t]*#.*/gm, (comment) =>
    comment.replaceAll(/\$\{?[a-z]/g, ''),
  );
  const found = [...code.matchAll(/(?<!\\)\$\{?(?:[Ee]nv:)?([A-Za-z]\w*)(:?[-+=])?/g)];
  const { commands } = scanShell(script);
  const own = new Set([
    ...commands
      .filter(({ program }) => SETS_ARGUMENTS.test(program))
      .flatMap(({ words }) => words.map(({ text }) => text)),
    ...Array.from(
      script.matchAll(/(?:\(\([\s+-]*|--arg\w* +|\bas \$|^\$(?=\w+ = ))(\w+)/gm),
      ([, name]) => name,
    ),
  ]);
  return found.filter(([, name = '']) => !/[a-z]/.test(name) || !own.has(name));
}

function isTested({ input, index, 0: { length } }: RegExpExecArray): boolean {
  const before = input.slice(Math.max(0, index - TEST_CONTEXT_LENGTH), index);
  const after = input.slice(index + length, index + length + TEST_CONTEXT_LENGTH);
  return BEFORE_TESTED.test(before) || AFTER_TESTED.test(after);
}

export interface AllowedCodes {
  /** The exit codes with which the job may fail. */
  readonly codes: readonly number[];
  /** The expression for when it may. */
  readonly condition: string;
}

interface Surroundings {
  /** The steps that prepare the job. */
  readonly before: readonly Draft[];
  /** The variables that can be evaluated only after those steps. */
  readonly env: YamlMap;
  /** The steps that follow `after_script`. */
  readonly last: readonly Draft[];
  readonly allowed: AllowedCodes | undefined;
}

/** Returns `run`, or `steps` if more than one command is needed. */
export function commandOf(
  { main, after }: Scripts,
  { before, env, last, allowed }: Surroundings,
): Draft {
  const run = allowing(allowed, asTemplate(main.trim() === '' ? 'true' : withInertShebang(main)));
  if (before.length + last.length === 0 && after.trim() === '') return new Draft().set('run', run);
  const script = new Draft().set('id', 'script');
  const steps = [...before, script.set('env', env).set('run', run)];
  const status = allowed === undefined ? JOB_STATUS.replace(/ && !\S+,/, ',') : JOB_STATUS;
  if (after.trim() !== '')
    steps.push(
      new Draft()
        .set('name', 'after_script')
        .set(
          'if',
          before.length === 0 ? 'always()' : "always() && steps.script.outcome != 'skipped'",
        )
        .set('continue-on-error', true)
        .set('timeout-minutes', AFTER_SCRIPT_TIMEOUT_MINUTES)
        .set('env', { ...env, CI_JOB_STATUS: status })
        .set('run', asTemplate(withInertShebang(after))),
    );
  return new Draft().set('steps', [...steps, ...last]);
}

/** No key allows only some exit codes, so the script runs in a subshell whose code is checked. */
function allowing(given: AllowedCodes | undefined, script: string): string {
  if (given === undefined || given.codes.length === 0) return script;
  const check =
    given.condition === 'true' ? '' : `[ "\${{ ${given.condition} }}" = true ] || exit $code; `;
  const allowed = `${given.codes.join(' | ')}) ${check}echo allowed-failure=$code >> "$SKEIN_OUTPUT"`;
  return `set +e\n(\nset -e\n${script}\n)\ncode=$?\ncase $code in 0) ;; ${allowed} ;; *) exit $code ;; esac`;
}
