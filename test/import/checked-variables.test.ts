/** An imported script fails where it uses a variable that nothing sets, and nowhere else. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import test from 'node:test';
import { withCheckedVariables } from '../../src/import/checked-variables.ts';
import { lacks } from '../support/portable.ts';
import { importWritten } from './written.ts';

const skip = process.platform === 'win32' || lacks('bash');

function outcomeOf(script: string, shell: string, env = {}): [number | null, string, string] {
  const options = { env: { PATH: process.env['PATH'], ...env }, encoding: 'utf8' } as const;
  // If its standard input is a socket, Bash reads the user's .bashrc.
  const { status, stdout, stderr } = spawnSync(shell, ['-ec', script], {
    ...options,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  return [status, stdout, stderr];
}

const checked = (script: string): string => withCheckedVariables(script, () => false);

test('a script fails for an unset variable, and is unaffected if it is set', { skip }, () => {
  for (const script of [
    'echo "$URL/a" $URL ${URL}b',
    'echo ${URL%/}',
    'export A=$(echo "$URL")\necho $A',
    'echo "$URL" | cat',
    'true && echo "$URL"',
    'true &&\n  echo "$URL" "$(echo a)"',
    'echo a \\\n  "$URL"',
    'cat <<END\n$URL\nEND',
    'sh -c \'echo "$URL"\'',
    'export URL=$URL\necho "$URL"',
    'echo --build-arg URL=$URL',
    'echo "${URL:-a}" "$URL"',
    'case a in\n  "$URL" | a) echo a ;;\nesac',
    'if false; then :\nelse echo "$URL" "$(echo a)"\nfi',
  ])
    for (const shell of ['bash', 'sh']) {
      const [status, , errors] = outcomeOf(checked(script), shell);
      assert.notEqual(status, 0, script);
      assert.match(errors, /URL: add it to env or secrets/, script);
      for (const URL of ['', 'a  b/'])
        assert.deepEqual(
          outcomeOf(checked(script), shell, { URL }),
          outcomeOf(script, shell, { URL }),
          script,
        );
    }
});

test('a script may set, test or skip a variable, or give it a default', { skip }, () => {
  for (const script of [
    'echo "${A:-a}" "${B-}" ${C:+--flag $C} "${D:=d}" "$D"',
    '[ -z "$A" ] || echo set\necho $A',
    '[[ -n a && -f ${A} ]] || echo $A',
    'case "$A" in a) ;; esac; echo "$A"',
    'if false; then FLAG=-v; fi; echo $FLAG',
    'export PYTHONPATH="$PYTHONPATH:src" CFLAGS="-O2 $CFLAGS"',
    'PYTHONPATH=$PYTHONPATH:src printenv PYTHONPATH',
    'PYTHONPATH="$(pwd)":"${PYTHONPATH}" CFLAGS="$CFLAGS -O2" env true',
    'env NODE_OPTIONS="--trace-warnings $NODE_OPTIONS" true',
    'echo "PKG_CONFIG_PATH=/opt/lib:$PKG_CONFIG_PATH" "RUSTFLAGS=$RUSTFLAGS -D warnings"',
    'echo a b | while read -r A B; do echo "$A $B" | cat; done',
    'for A in 1 2; do echo $A; done',
    '. <(echo A=1)\necho "$A" | cat',
    '. <(echo A=1); echo "$A" | cat',
    'eval "$(echo A=1)" &&\n  echo "$A" | cat',
    'eval A=1\nfalse || true\necho "$(echo $A)"',
    'eval A=1\nset +e\nfalse\necho $? "$A" | cat',
    'eval A=1\nB=(\n  $(echo "$A") b\n)\necho "${B[@]}"',
    'false && echo "$A" | cat\nif false; then\n  echo "$A" | cat\nfi',
    "echo '$A' \\$B \\${C%x} $'$D' # $E\necho 1 | awk '{ print $NF }'",
    "cat <<'END'\n$A ${B%x}\nEND",
    'echo "$1" "$@" $? "$LD_LIBRARY_PATH"',
  ])
    assert.deepEqual(outcomeOf(checked(script), 'bash'), outcomeOf(script, 'bash'), script);
});

test('a list is still checked where it is used or passed on', () => {
  for (const script of [
    'CFLAGS=$CFLAGS make',
    'DATA_PATH=$DATA_PATH/a make',
    'DATA_PATH=a rsync host:$DATA_PATH .',
    'IMAGE=$IMAGE:latest make',
  ])
    assert.match(checked(script), /\?add it/, script);
});

test('a GitLab job checks only the variables that the import does not provide', async (t) => {
  const text = `variables: { MODE: a }
deploy:
  script:
    - curl $API_URL $MODE $CI_COMMIT_SHA $CI_PIPELINE_URL $API_TOKEN
`;
  const { yaml } = await importWritten(t, text);
  assert.match(yaml, /curl \$\{API_URL\?[\w ]+\} \$MODE \$CI_COMMIT_SHA \$CI_PIPELINE_URL \$API_T/);
});

test('a GitHub step checks only the variables that no step or runner provides', async (t) => {
  const text = `on: push
jobs:
  build:
    runs-on: ubuntu-latest
    env: { MODE: a }
    steps:
      - if: failure()
        run: printf 'FLAG=-v\\n' >> "$GITHUB_ENV"
      - run: make $ANDROID_HOME $MODE $FLAG $RUNNER_DEBUG "\${{ format('$A{0}', 1) }}"
`;
  const { yaml } = await importWritten(t, text);
  assert.deepEqual(yaml.match(/\w+(?=\?add it)/g), ['ANDROID_HOME']);
});
