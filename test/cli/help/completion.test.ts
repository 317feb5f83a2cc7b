/** Completion follows the command definitions. test/e2e/cli/completion.e2e.ts runs the real shells. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { completionReply } from '../../../src/cli/help/completions.ts';
import { fullName } from '../../../src/cli/help/help-page.ts';
import { commandTree, TestBed } from '../harness.ts';

const tree = commandTree();

/** Returns the kind of completion followed by the candidates, for a line that ends at the cursor. */
function offered(commandLine: string): string[] {
  const reply = completionReply(tree[0]!, commandLine.split(' ').slice(1));
  return reply
    .trimEnd()
    .split('\n')
    .map((line) => line.split('\t')[0]!);
}

test('shell completion offers every command, option and allowed value', () => {
  for (const command of tree) {
    const name = fullName(command);
    for (const each of command.commands) assert.ok(offered(`${name} `).includes(each.name()), name);
    for (const { long = '', argChoices } of command.options) {
      assert.ok(offered(`${name} --`).includes(long), `${name} ${long}`);
      if (argChoices !== undefined)
        assert.deepEqual(offered(`${name} ${long} `), ['words', ...argChoices]);
    }
  }
});

test('shell completion suggests values for the argument or option at the cursor', () => {
  for (const [commandLine, expected] of [
    ['skein run ', 'files'],
    ['skein run --logs -p a=b ', 'files'],
    ['skein run -- -', 'files'],
    ['skein run a.yaml ', 'words'],
    ['skein run a.yaml --out ', 'directories'],
    ['skein run --params-file=', 'files'],
    ['skein --data-dir ', 'directories'],
    ['skein --name run --log-level ', 'words debug info warn error'],
    ['skein --takeover ', 'words two always never'],
    ['skein runs rm a ', 'words latest'],
    ['skein completion ', 'words bash zsh fish'],
    ['skein nonsense ', 'words'],
  ] as const)
    assert.equal(offered(commandLine).join(' '), expected, commandLine);
  assert.ok(offered('skein queue -o ').includes('json'));
  assert.ok(offered('skein runs ls -').includes('--limit'));
  assert.ok(offered('skein help runs ').includes('list'));
});

test('requesting completion for an unsupported shell is a usage error', async (t) => {
  const { code, stderr } = await new TestBed(t).run(['completion', 'csh']);
  assert.equal(code, 2);
  assert.match(stderr, /bash, zsh, fish/);
});
