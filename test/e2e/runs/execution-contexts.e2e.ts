/** Modules see their own paths, home directory and secrets, and unplaceable ones can be skipped. */
import assert from 'node:assert/strict';
import type { RunJson } from '../../../src/http/views/runs.ts';
import { NODE_WITH_TOOLS, scenario } from '../support/scenario.ts';
import { Workspace } from '../support/workspace.ts';

const CHECK =
  'test "$WORK" = "$PWD"; test "${{ paths.work }}" = "$PWD"; test -d "${{ paths.temp }}"; test "$HOME" = "${PWD%/*}/home"; test -d ~';

const CONTEXTS = `defaults: { home: temporary }
env: { WORK: "\${{ paths.work }}" }
modules:
  command:
    run: ${CHECK}; echo "\${{ module.name }} on \${{ node.os }}"
  moved:
    cache: { paths: d, key: "\${{ node.arch }}" }
    steps:
      - run: ${CHECK}
  owner:
    home: node
    run: test "$HOME" != "\${PWD%/*}/home"
`;

const PLATFORMS = `modules:
  other: { run: "false", requires: { os: win32 } }
  behind: { needs: other, run: "false" }
  test:
    run: echo "item \${{ item.index }}"
    strategy: { matrix: { os: [win32, ${process.platform}] } }
    requires: { os: "\${{ matrix.os }}" }
  release: { needs: test, run: "false" }
  report: { needs: test, if: always(), run: "true" }
`;

scenario('each execution runs in its own environment', NODE_WITH_TOOLS, async (cluster, step) => {
  const user = new Workspace(cluster, {
    'contexts.yaml': CONTEXTS,
    'platforms.yaml': PLATFORMS,
    'secret.yaml': `modules: { a: { secrets: [DEPLOY_KEY], run: 'echo "$DEPLOY_KEY \${#DEPLOY_KEY}"' } }`,
  });

  await step('each execution has its own paths and home directory', async () => {
    const { code, stdout } = await user.run('skein run contexts.yaml --logs');
    assert.equal(code, 0, stdout);
    assert.match(stdout, new RegExp(`command on ${process.platform}`));
  });

  await step(
    "a missing secret falls back to the node's environment variable, or fails the module",
    async () => {
      const missing = await user.run('skein run secret.yaml');
      assert.equal(missing.code, 1, missing.stderr);
      assert.match(missing.stdout, /secret DEPLOY_KEY does not exist, and node/);
      const own = await user.run('DEPLOY_KEY=of-the-node skein run secret.yaml --local --logs');
      assert.match(own.stdout, /\*\*\* 11/);
      await user.run('printf of-the-cluster | skein secret set DEPLOY_KEY');
      assert.match((await user.run('skein run secret.yaml --logs')).stdout, /\*\*\* 14/);
    },
  );

  await step("a module with a todo fails with the todo's message", async () => {
    const { stdout } = await user.run(
      `echo 'modules: { a: { todo: sign it } }' > todo.yaml; skein run todo.yaml`,
    );
    assert.match(stdout, /FAILED a .*: MODULE_EXIT todo: sign it$/m);
  });

  await step(
    'a waiting run suggests --skip-unplaceable, which lists the skipped modules',
    async () => {
      const waiting = await user.run('skein run platforms.yaml --place-timeout 1s');
      assert.equal(waiting.code, 5);
      assert.match(waiting.stderr, /--skip-unplaceable/);
      const { code, stdout, stderr } = await user.run(
        'skein run platforms.yaml --skip-unplaceable -o json',
      );
      assert.equal(code, 0, stderr);
      assert.match(stderr, /os win32: other, test \(win32\)/);
      const { runId, unplaceable, moduleList } = JSON.parse(stdout) as RunJson;
      assert.deepEqual(
        unplaceable?.map(({ name }) => name),
        ['other', 'test (win32)', 'release'],
      );
      const phases = Object.fromEntries(moduleList.map(({ name, phase }) => [name, phase]));
      assert.deepEqual(
        [phases['other'], phases['behind'], phases['release'], phases['report']],
        ['skipped', 'skipped', 'skipped', 'succeeded'],
      );
      const view = await user.run(`skein runs view ${runId}; skein logs ${runId}`);
      assert.match(view.stdout, /other, test \(win32\).*no node can run it.*item 1/s);
    },
  );

  await step('--skip-unplaceable searches for tools that no run has required yet', async () => {
    const needing = (tools: object): object => ({ requires: { tools }, run: 'true' });
    const modules = {
      fits: needing({ bash: '>=3' }),
      old: needing({ bash: '1' }),
      absent: needing({ 'no-such-tool': '*' }),
    };
    const { code, stdout, stderr } = await user.run(
      `echo '${JSON.stringify({ modules })}' > tools.json; skein run tools.json --skip-unplaceable -o json`,
    );
    assert.equal(code, 0, stderr);
    const { unplaceable = [] } = JSON.parse(stdout) as RunJson;
    assert.deepEqual(unplaceable.map(({ name }) => name).sort(), ['absent', 'old']);
  });
});
