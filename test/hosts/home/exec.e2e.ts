/**
 * The user's files, the output and the exit code of `skein exec` are those of GNU parallel, or Skein
 * names the difference and a remedy that works. `EXEC_LINES=REGEX` selects lines by name.
 */
import assert from 'node:assert/strict';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { noParallel } from '../../e2e/support/features/gnu-parallel.ts';
import { homeTest } from '../support/home-cluster.ts';
import type { HomeHost } from '../support/home-host.ts';
import { FILES, LINES, RARE_PROGRAM, type Line } from './exec-lines.ts';

const selection = new RegExp(process.env['EXEC_LINES'] ?? '');
const ADVISED = /^(?:skein|hint): .*?: ((?:cat .* \| )?skein exec (?!--resume).*)$/m;
/** On a busy machine, Skein may also report the state of the cluster. */
const MESSAGE = /^(?:skein: (?!waiting|Can't reach|The cluster is reachable)|error|hint)/m;
const PLACES = '~/case /tmp/results $NAS';
const LIST_FILES = `{ find ${PLACES} -printf '%p %y %m %l\\n'; find ${PLACES} -type f -exec cksum {} +; } | sort`;
/** GNU parallel exits with the number of failures, so this reads the first one's code from its log. */
const FIRST_FAILURE = `(exit $(awk -F '\\t' 'NR > 1 && $7 { print $7; exit }' ~/jobs))`;

interface Outcome {
  readonly compared: { readonly code: number; readonly stdout: string; readonly files: string[] };
  readonly stderr: string;
}

/** Types a command on fresh files, after the line's list. */
async function type(
  desk: HomeHost,
  nas: string,
  { setup = '', list = 'ls *.txt' }: Line,
  command: string,
  afterwards = '',
): Promise<Outcome> {
  const files = await desk.run(`set -e; umask 022; NAS=${nas}
    find ~/.cache/skein -mindepth 1 -maxdepth 1 ! -name compiled -exec rm -r {} +
    rm -rf ~/case /tmp/results/* ${nas}/*; mkdir -p ~/case/work; cd ~/case/work; : > ~/jobs
    ${FILES}
    ${setup}
    set +e; { ${list && `${list} | `}${command}; } > ~/stdout 2> ~/stderr; echo $? > ~/code
    ${afterwards}
    ${LIST_FILES}`);
  const read = (name: string): string => readFileSync(desk.path(name), 'utf8');
  const compared = { code: Number(read('code')), stdout: read('stdout'), files: files.split('\n') };
  return { compared, stderr: read('stderr') };
}

function isScript({ command }: Line): boolean {
  return command.startsWith("'");
}

function withSkein(line: Line): string {
  return `skein exec ${line.options ?? ''} ${isScript(line) ? '--shell' : ''} -- ${line.command}`;
}

function withParallel(line: Line): string {
  const { parallel = `${isScript(line) ? '' : '--quote'} ${line.command}` } = line;
  return `PARALLEL_SHELL=/bin/bash parallel -j 1 --joblog ~/jobs ${parallel}; ${FIRST_FAILURE}`;
}

async function compare(desk: HomeHost, nas: string, line: Line): Promise<void> {
  const { says, remedy } = line;
  const expected = await type(desk, nas, line, withParallel(line));
  const check = ({ compared, stderr }: Outcome, message: RegExp | undefined): void => {
    // With both sides the same, a failure shows the messages next to the difference.
    assert.deepEqual({ stderr, ...compared }, { stderr, ...expected.compared });
    if (message === undefined) assert.doesNotMatch(stderr, MESSAGE);
    else assert.match(stderr, message);
  };
  const afterwards = typeof remedy === 'object' && 'afterwards' in remedy ? remedy.afterwards : '';
  const first = await type(desk, nas, line, withSkein(line), afterwards);
  // Whatever the table expects, a line that Skein offers must do what the typed one does here.
  const advised = ADVISED.exec(first.stderr)?.[1];
  if (advised !== undefined) check(await type(desk, nas, line, advised), undefined);
  else assert.notEqual(remedy, 'advised', first.stderr);
  if (line.isGuess === true) assert.equal(advised, undefined);
  if (remedy === undefined || afterwards !== '') return check(first, says);

  assert.match(first.stderr, says!);
  assert.notDeepEqual(first.compared, expected.compared, 'the warning was needless');
  assert.equal(expected.compared.code, 0, expected.stderr);
  if (remedy === 'advised' || !('instead' in remedy)) return;
  const remedied = { ...line, ...remedy.instead };
  check(await type(desk, nas, remedied, withSkein(remedied)), undefined);
}

homeTest(
  '`skein exec` does what GNU parallel does, or gives advice that works',
  async (home, t) => {
    const { desk, tower, hosts } = home;
    // The hosts have their own /tmp, but the same /run.
    const nas = mkdtempSync('/run/skein-nas-');
    t.after(() => rmSync(nas, { recursive: true }));
    chmodSync(nas, 0o777);
    writeFileSync(`${nas}/.mounted`, '');
    for (const host of hosts) await host.run('mkdir /tmp/results');
    for (const host of [desk, tower])
      writeFileSync(
        host.path('../../opt/bin', RARE_PROGRAM),
        '#!/bin/sh\nsleep 0.2; wc -l "$1"\n',
        { mode: 0o755 },
      );
    // A command that ran on desk would find the user's absolute paths.
    const slots = '$(test $(uname -n) = desk && echo 0 || echo 2)';
    await home.form(undefined, `skein --share nas=${nas} --slots ${slots}`);

    const chosen = Object.entries(LINES).filter(([name]) => selection.test(name));
    assert.notEqual(chosen.length, 0, 'EXEC_LINES matches no line');
    for (const [name, line] of chosen) await t.test(name, () => compare(desk, nas, line));
  },
  { skip: noParallel },
);
