/** Expressions and steps of imported GitHub workflows. `imported-steps.e2e.ts` runs some of them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import { evaluateEnv } from '../../src/pipeline/expressions/expressions.ts';
import { HOLE, placesIn } from '../../src/pipeline/shell/scanner.ts';
import { importPipeline } from '../../src/import/import-definition.ts';
import { load } from '../pipeline/helpers.ts';

interface Imported {
  readonly yaml: string;
  readonly attention: string;
  readonly params: Record<string, Record<string, unknown>>;
  readonly step: Record<string, unknown>;
}

const inputs = {
  text: {},
  flags: { default: "-k 'a b'" },
  pick: { type: 'choice', options: ['a; b'] },
};

/** Imports a job whose last step is `step`. Expressions are written as `@{{ … }}`. */
function imported(step: object, on: unknown = { workflow_dispatch: { inputs } }): Imported {
  const first = { id: 'first', run: 'echo "FOUND=$(ls)" >> "$GITHUB_ENV"' };
  const strategy = {
    matrix: { plain: ['make all'], code: ['a && b'], mixed: ['a | @{{ github.sha }}'] },
  };
  const job = { 'runs-on': 'self-hosted', steps: [first, step] };
  const jobs = { job: JSON.stringify(step).includes('matrix') ? { ...job, strategy } : job };
  const text = JSON.stringify({ on, jobs }).replaceAll('@{{', '${{');
  const { yaml, notes } = importPipeline(text, 'ci.yml', () => undefined)[0]!;
  const { params = {}, modules } = parse(yaml) as {
    params?: Imported['params'];
    modules: { job: { steps: Imported['step'][] } };
  };
  const attention = notes
    .flatMap(({ level, what }) => (level === 'attention' ? what : []))
    .join('\n');
  return { yaml, attention, params, step: modules.job.steps.at(-1)! };
}

test('braces in hashFiles are treated literally, as on GitHub', () => {
  const { step } = imported({ if: "hashFiles('{a,b}.lock', '*.sum')", run: 'make' });
  assert.match(String(step['if']), /hashFiles\('\\\{a,b\}\.lock', '\*\.sum'\)/);
});

test('the GitHub importer determines the shell quoting context of an expression in a script', () => {
  const cases = {
    '@ @': 'none program, none argument',
    'a && X=@ sudo -E "@" \\\n @': 'none word, double program, none argument',
    'a "$(@ \'@\') @" `@`': 'none program, single argument, double argument, none program',
    '[[ a && @ ]] && @': 'none word, none program',
    'a=(\n@\n); echo $((@ << 1)) > @; ./@': 'none argument, none word, none word, none word',
    "# it's @\n@/bin/a": 'quoted-document argument, none word',
    'a $@ "${@}" $B@ \\@ \\$@':
      'none syntax, double syntax, none syntax, none syntax, none argument',
    "bash -ec '@' @; eval a @": 'single code, none argument, none code',
    "cat <<-A; python3 - <<'B'\n@\n\tA\n@\nB\n@":
      'document argument, quoted-document code, none program',
    'bash -e <a @; sh 2>&1 -c @': 'none argument, none code',
    'a $B\\\n@': 'none syntax',
    'python3 a.py <<A\n@\nA': 'document argument',
  };
  for (const [script, expected] of Object.entries(cases)) {
    const places = placesIn(script.replaceAll('@', HOLE));
    assert.equal(
      places.map(({ quoting, role }) => `${quoting} ${role}`).join(', '),
      expected,
      script,
    );
  }
});

test('the GitHub importer keeps an expression unchanged if its value is used only as data', () => {
  for (const run of [
    '@{{ matrix.plain }}',
    'echo \'\' "@{{ matrix.code }}" @{{ steps.first.outputs.a }} @{{ env.FOUND }}',
    "@{{ env.FOUND == 'x' && 'a' || 'b' }} x",
  ]) {
    const { step, attention } = imported({ run });
    assert.deepEqual([step['run'], attention], [run.replaceAll('@{{', '${{'), '']);
  }
});

test('only values listed in the GitHub workflow can be interpolated as shell code', () => {
  const { step, attention } = imported({ run: "@{{ inputs.pick }} '@{{ inputs.text }}'" });
  assert.equal(attention, '');
  assert.deepEqual(step['env'], {
    STEP_VALUE_2: '${{ params.text }}',
    STEP_SCRIPT: "${{ params.pick }} ''\"${STEP_VALUE_2}\"''",
  });
});

test('[full] the importer flags a GitHub step that it cannot translate exactly, and the pipeline stays valid', async () => {
  const cases: [object, RegExp][] = [
    [{ run: '@{{ inputs.text }}' }, /would be run as code/],
    [{ run: 'a && @{{ steps.first.outputs.command }}' }, /would be run as code/],
    [{ run: '@{{ env.FOUND }} a' }, /would be run as code/],
    [{ run: "@{{ inputs.text || 'a' }}" }, /would be run as code/],
    [{ run: 'bash -c "echo @{{ inputs.text }}"' }, /would be run as code/],
    [{ run: "python3 <<'A'\nprint('@{{ inputs.text }}')\nA" }, /would be run as code/],
    [{ run: 'echo $@{{ inputs.text }}' }, /would be run as code/],
    [{ run: 'pytest @{{ inputs.flags }}' }, /can have shell syntax/],
    [{ run: 'echo @{{ matrix.mixed }}' }, /can have shell syntax/],
    [{ run: 'print("@{{ inputs.text }}")', shell: 'python' }, /would become part of a script/],
    [{ run: 'a', shell: 'cmd' }, /shell `cmd` is not supported/],
    [{ run: 'echo "::add-mask::$A"' }, /::add-mask/],
    [{ run: 'echo "::set-output name=a::b" | tee' }, /::set-output/],
    [{ run: 'jq . "$GITHUB_EVENT_PATH"' }, /GITHUB_EVENT_PATH is not set/],
    [{ run: 'echo "@{{ toJSON(github.event) }}"' }, /no equivalent of `github.event`/],
    [{ run: 'echo "@{{ toJSON(secrets) }}"' }, /no equivalent of `secrets`/],
    [{ run: 'echo @{{ success() }}' }, /status function/],
    [{ run: 'echo @{{ a' }, /no closing/],
    [{ run: ['a'] }, /not a string/],
    [{ run: 'a', uses: 'b/c@v1' }, /either `run` or `uses`/],
    [{ run: 'a', id: 'FIRST' }, /not unique/],
    [{ run: 'a', if: '@{{ false }} && true' }, /always true/],
    [{ run: 'a', if: 'secrets.A' }, /`secrets` is not available/],
    [{ run: 'a', if: 'nothing.a' }, /not valid/],
    [{ run: 'a', env: { 'a-b': 'c' } }, /`a-b` is not set/],
    [{ run: 'a', env: '@{{ fromJSON(inputs.text) }}' }, /not a map/],
    [{ run: 'a', 'continue-on-error': 'yes' }, /not a boolean/],
    [{ run: 'a', 'timeout-minutes': -1 }, /not valid/],
  ];
  for (const [step, reason] of cases) {
    const { yaml, attention } = imported(step);
    assert.match(attention, reason, JSON.stringify(step));
    assert.match(yaml, /^ {4}todo:/m);
    await load(yaml);
  }
});

test('an unknown GitHub context value never defaults to an empty string', () => {
  const step = {
    run: 'a',
    if: "github.event_name == 'push' || github.event.pull_request.draft == false || vars.Stop != 'yes'",
  };
  const onPush = imported(step, ['push', 'pull_request']).params;
  assert.deepEqual(onPush['github_event_name']!['enum'], ['push', 'schedule']);
  assert.equal(onPush['github_event_pull_request_draft']!['required'], false);
  const onReview = imported(step, 'pull_request').params;
  assert.deepEqual(Object.keys(onReview['github_event_pull_request_draft']!), [
    'type',
    'description',
  ]);
  assert.deepEqual(Object.keys(onReview['vars_STOP']!), ['description']);

  const withFallback = { run: 'echo "@{{ github.head_ref || github.event_name }}"' };
  assert.equal(
    imported(withFallback, ['push', 'pull_request']).params['github_event_name']!['enum'],
    undefined,
  );
  assert.deepEqual(
    imported({ name: 'By @{{ github.actor }}', run: 'echo $GITHUB_SHA' }, 'push').params,
    {},
  );
});

test('ref_name and ref_type are derived from github_ref', () => {
  const env = { ALL: '@{{ github.ref_name }} @{{ github.ref_type }}' };
  const { step } = imported({ run: 'a', env }, ['push', 'pull_request']);
  for (const [ref, expected] of Object.entries({
    'refs/heads/fix/tags': 'fix/tags branch',
    'refs/tags/v1.0': 'v1.0 tag',
    'refs/pull/7/merge': '7/merge branch',
  })) {
    const params = { github_ref: ref };
    assert.deepEqual(evaluateEnv(step['env'] as typeof env, { params, needs: {} }), {
      ALL: expected,
    });
  }
});
