/** Generates the steps of a job or of a composite action. Each step first writes what it sees to the trace. */
import type { Prng } from '../../../sim/kernel/prng.ts';
import {
  comparison,
  condition,
  embed,
  LOOSE_LITERALS,
  RESULT_LITERALS,
  template,
  variables,
  WORDS,
  type Value,
} from './expressions.ts';

export interface StepsInit {
  /** The prefix of the steps' IDs, which are unique within the workflow. */
  readonly id: string;
  readonly lane: string;
  readonly values: readonly Value[];
  /** Whether a step may fail the job. */
  readonly mayFail: boolean;
  readonly hasCheckout: boolean;
  readonly isMatrix?: boolean;
  readonly isComposite?: boolean;
  /** Shell text that one of the steps runs. */
  readonly command?: string | undefined;
  /** The path of a composite action that steps may use. */
  readonly action?: string | undefined;
}

export interface Steps {
  readonly steps: readonly object[];
  /** The paths of the steps' outputs. */
  readonly outputs: readonly string[];
}

export const VARIABLES = ['A', 'B', 'C'];
export const SHELLS = ['bash', 'sh', 'bash {0}', 'bash -eu {0}'];
export const DIRECTORIES = ['sub', 'sub/deep', './sub', '.'];

const PREDEFINED = [
  'CI',
  'GITHUB_EVENT_NAME',
  'GITHUB_JOB',
  'GITHUB_REF',
  'GITHUB_REF_NAME',
  'GITHUB_REF_TYPE',
  'GITHUB_REPOSITORY',
  'GITHUB_SHA',
  'RUNNER_OS',
];

export function generateSteps(random: Prng, init: StepsInit): Steps {
  const values = [
    ...init.values,
    ...VARIABLES.map((name) => ({ path: `env.${name}`, literals: LOOSE_LITERALS })),
  ];
  if (init.isComposite !== true && random.chance(0.2))
    values.push({ path: 'job.status', literals: RESULT_LITERALS });
  const steps: object[] = [];
  const outputs: string[] = [];
  const count = random.int(1, init.isComposite === true || init.isMatrix === true ? 3 : 5);
  const commandAt = random.int(1, count);
  for (let number = 1; number <= count; number++) {
    const id = `${init.id}${random.pick(['s', '-s', '_S'])}${number}`;
    const isCommand = init.command !== undefined && number === commandAt;
    const isAction = !isCommand && init.action !== undefined && random.chance(0.5);
    const hasOutput = isAction || (!isCommand && random.chance(0.5));
    const tolerance = random.chance(0.7) ? true : embed(comparison(random, random.pick(values)));
    // A composite action exports C.
    const names = isAction ? ['A', 'B'] : VARIABLES;
    const hasId = hasOutput || random.chance(0.6);
    steps.push({
      id: hasId ? id : undefined,
      name: random.pick([undefined, undefined, 'Build', `Run ${id}`]),
      if: random.chance(number === 1 ? 0.15 : 0.5) ? condition(random, values) : undefined,
      'continue-on-error': random.chance(0.2) ? tolerance : undefined,
      env: random.chance(0.25) ? variables(random, values, names) : undefined,
      ...(isAction
        ? actionStep(random, init, values)
        : isCommand
          ? { run: init.command }
          : runStep(random, init, values, id, hasOutput)),
    });
    if (!hasId) continue;
    values.push({
      path: `steps.${id}.${random.pick(['outcome', 'conclusion'])}`,
      literals: RESULT_LITERALS,
    });
    if (!hasOutput) continue;
    outputs.push(`steps.${id}.outputs.${isAction ? 'shown' : 'word'}`);
    values.push({ path: outputs.at(-1)!, literals: LOOSE_LITERALS });
  }
  return { steps, outputs };
}

function actionStep(random: Prng, { action, lane }: StepsInit, values: readonly Value[]): object {
  const word = random.pick([undefined, random.pick(WORDS), template(random, values)]);
  return { uses: action, with: { lane, word } };
}

function runStep(
  random: Prng,
  init: StepsInit,
  values: readonly Value[],
  id: string,
  hasOutput: boolean,
): object {
  const shell = init.isComposite === true || random.chance(0.25) ? random.pick(SHELLS) : undefined;
  const write = (text: string): string => `echo "${init.lane} ${id}" ${text} >> "$TRACE"`;
  const assign = (name: string, file: string): string => {
    const value = random.chance(0.3) ? template(random, values) : random.pick(WORDS);
    return random.chance(0.15)
      ? `printf '%s\\n' '${name}<<END' "${value}" END >> "$${file}"`
      : `echo "${name}=${value}" >> ${random.pick([`"$${file}"`, `$${file}`])}`;
  };
  const seen = Array.from({ length: random.int(1, 3) }, () => probe(random, values));
  const lines = [write(`"\${A-unset},\${B-unset},\${C-unset}" ${seen.join(' ')}`)];
  if (random.chance(0.2))
    lines.push(shellConstruct(random, `${init.lane} ${id}`, template(random, values)));
  if (hasOutput) lines.push(assign('word', 'GITHUB_OUTPUT'));
  if (random.chance(0.3))
    lines.push(assign(init.isComposite === true ? 'C' : random.pick(VARIABLES), 'GITHUB_ENV'));
  if (random.chance(0.1)) lines.push(`echo /none/${id} >> "$GITHUB_PATH"`);
  if (random.chance(0.15)) lines.push(`case $PATH in /none/*) ${write('"${PATH%%:*}"')} ;; esac`);
  // The next step must not see these changes.
  if (random.chance(0.1)) lines.push('export B=leaked', 'cd /');
  const isTolerated = !init.mayFail && random.chance(0.15);
  if (isTolerated || (init.mayFail && random.chance(0.25))) {
    const failures = ['exit 3', 'exit 0', 'false', `test "${template(random, values)}" = red`];
    if (shell !== undefined || init.isMatrix !== true) failures.push('false | true');
    lines.push(random.pick(failures), write('continued'));
  }
  return {
    ...(isTolerated && { 'continue-on-error': true }),
    'timeout-minutes': init.isComposite !== true && random.chance(0.05) ? 5 : undefined,
    shell,
    'working-directory':
      init.hasCheckout && random.chance(0.25) ? random.pick(DIRECTORIES) : undefined,
    run: `${lines.join('\n')}\n`,
  };
}

/** Returns shell text that uses a template in a less common position, and writes a line that begins with `head`. */
function shellConstruct(random: Prng, head: string, text: string): string {
  return random.pick([
    `cat >> "$TRACE" <<EOF\n${head} "${text}" \${A-unset}\nEOF`,
    `cat >> "$TRACE" <<'EOF'\n${head} '${text}' $A\nEOF`,
    `# It's ${text}\nword="${text}"; echo "${head} \${#word}" >> "$TRACE"`,
    `echo "${head} $(echo "${text}" '${text}')" >> "$TRACE"`,
    `case "${text}" in red | true) echo "${head} matched" >> "$TRACE" ;; esac`,
    `if [ '${text}' != blue ]; then\n  echo "${head} other" >> "$TRACE"\nfi`,
    `echo "${head} \${NONE:-${text}}" >> "$TRACE"`,
    `echo "${text}" >> "$RUNNER_TEMP/notes"; echo "${head}" $(cat "$RUNNER_TEMP/notes") >> "$TRACE"`,
    `echo "${text}" >> "$GITHUB_STEP_SUMMARY"`,
  ]);
}

/** Returns a shell word that shows a value, a predefined variable or the working directory. */
function probe(random: Prng, values: readonly Value[]): string {
  if (random.chance(0.15)) return '"in${PWD#"$GITHUB_WORKSPACE"}"';
  if (random.chance(0.1)) return `"$${random.pick(PREDEFINED)}"`;
  const { path, isOpaque } = random.pick(values);
  if (isOpaque === true) return `'=${embed(path)}'`;
  const quote = random.pick(['"', '"', "'", '']);
  return `${quote}=${template(random, values)}${quote}`;
}
