/** Types command lines with a tab into real shells, and checks the arguments that result. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { TEST_MS_MAX } from '../../support/time-limits.ts';
import { script } from '../support/test-node.ts';

/** What is typed before the tab, and the arguments that the program then receives. */
const cases = [
  ['pipeline val', 'pipeline|validate'],
  ['runs list --lim', 'runs|list|--limit'],
  ['runs list -o ya', 'runs|list|-o|yaml'],
  ['runs list --output=ya', 'runs|list|--output=yaml'],
  ['run -p a=b --api http://a:1 my', 'run|-p|a=b|--api|http://a:1|my pipeline.yaml'],
  ['run x --out=res', 'run|x|--out=results'],
  ['init res', 'init|res'],
] as const;

const shells = {
  bash: ['bash --norc -i', 'source <(skein completion bash)'],
  zsh: ['zsh -f -i', 'autoload -Uz compinit; compinit -u; source <(skein completion zsh)'],
  fish: ['fish --no-config -i', 'skein completion fish | source'],
} as const;

/** Completion reaches the real program. Any other call only prints its arguments. */
const wrapper = `#!/bin/sh
case $1 in __complete | completion) exec '${process.execPath}' '${script}' "$@" ;; esac
IFS='|'; echo "<<$*>>"
`;

for (const [name, [start, load]] of Object.entries(shells)) {
  const missing = [name, 'script'].find((each) => spawnSync(each, ['--version']).status !== 0);
  const skip = missing === undefined ? false : `${missing} is not installed`;
  test(`shell completion works in ${name}`, { skip, timeout: TEST_MS_MAX }, async (t) => {
    const home = mkdtempSync(join(tmpdir(), 'skein-completion-'));
    for (const directory of ['bin', 'results', '.local/share/fish/generated_completions'])
      mkdirSync(join(home, directory), { recursive: true });
    writeFileSync(join(home, 'bin', 'skein'), wrapper, { mode: 0o755 });
    for (const file of ['my pipeline.yaml', 'result.txt']) writeFileSync(join(home, file), '');
    // `script` gives the shell a terminal.
    const shell = spawn('script', ['-qc', start, '/dev/null'], {
      cwd: home,
      env: { HOME: home, TERM: 'dumb', PATH: `${home}/bin:${process.env['PATH']}` },
    });
    const closed = once(shell, 'close');
    t.after(async () => {
      shell.kill('SIGKILL');
      await closed;
      rmSync(home, { recursive: true, force: true, maxRetries: 5 });
    });
    let output = '';
    shell.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
    const type = async (keys: string): Promise<string> => {
      output = '';
      shell.stdin.write(`${keys}\n`);
      while (!/<<.*>>/.test(output)) await once(shell.stdout, 'data', { signal: t.signal });
      return /<<(.*?)\/?>>/.exec(output)![1]!;
    };
    await type(`${load}; skein ready`);
    for (const [typed, expected] of cases) assert.equal(await type(`skein ${typed}\t`), expected);
  });
}
