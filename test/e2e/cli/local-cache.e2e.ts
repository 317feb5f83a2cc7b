/** `--cache-dir` keeps the cached results of `--local`, and nothing else. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { restoreImage } from '../../../src/runtime/member/snapshot-image.ts';
import { decodeBackup } from '../../../src/io/backup/format.ts';
import { loadResults } from '../../../src/cli/local/saved-results.ts';
import { loadNodeKey } from '../../../src/io/key/node-key.ts';
import { checkLog } from '../../../src/io/log-directory/check-log.ts';
import { logDirectory } from '../../../src/io/log-directory/directories.ts';
import { scenario } from '../support/scenario.ts';
import { Workspace } from '../support/workspace.ts';

const SECRET = 'a-long-secret';
const PIPELINE = `name: kept
source: .
params: { size: { default: "3" }, then: { default: "true" } }
modules:
  make: { cache: strict, run: "seq \${{ params.size }} > made", outputs: { made: made } }
  sign:
    cache: true
    env: { KEY: "\${{ secrets.TOKEN }}" }
    run: echo $KEY > signed; echo $KEY | rev | sed s/^/value=/ | tee "$SKEIN_OUTPUT"
    outputs: { signed: signed }
  use:
    needs: [make, sign]
    inputs: { MADE: "\${{ needs.make.outputs.made }}" }
    run: cat "$MADE" > used; head -c 1000000 /dev/urandom > noise; \${{ params.then }}
    outputs: { used: used, noise: noise }
`;

/** Each value that begins with `private-` reaches another part of the run's record. */
const DEPLOYMENT = `name: deployment
params: { token: { default: private-default }, hosts: { default: '["private-host"]' } }
concurrency: deploy-\${{ params.token }}
modules:
  build:
    cache: true
    env-file: build.env
    env: { TOKEN: "\${{ params.token }}" }
    run: echo compiling; echo version=7 > "$SKEIN_OUTPUT"
  upload:
    needs: [build]
    foreach: \${{ fromJSON(params.hosts) }}
    env-file: upload.env
    run: echo \${{ item }} $PASSWORD private-command; test \${{ needs.build.outputs.version }} = 7
  restart:
    uses: ./restart.yaml
    strategy: { matrix: { host: "\${{ fromJSON(params.hosts) }}" } }
  check:
    needs: [upload, restart]
    env-file: upload.env
    uses: ./check.mjs#check
`;

scenario('--cache-dir and the values that a run was given', {}, async (cluster, step) => {
  const user = new Workspace(cluster, {
    'pipeline.yaml': DEPLOYMENT,
    'restart.yaml': 'modules: { service: { cache: true, run: "true" } }',
    'check.mjs': 'export function check() { throw new Error(process.env.PASSWORD); }',
    'build.env': 'LICENCE=private-licence',
    'upload.env': 'PASSWORD=private-password',
  });
  const run = async (token: string) => {
    const { stdout } = await user.run(`skein run --local --cache-dir cache -p token=${token}`);
    assert.match(stdout, /FAILED check.*private-password/);
    const saved = readFileSync(join(user.cwd, 'cache/results.cache'), 'latin1');
    assert.deepEqual(saved.match(/private-\w+/g), null);
    assert.match(saved, /compiling/);
    return stdout;
  };

  await step('none is saved, but the values and the log of a cached module are', async () => {
    assert.match(await run('private-token'), /build succeeded/);
    assert.match(await run('private-token'), /build cached/);
  });

  await step('a result is not reused for another value', async () => {
    assert.match(await run('private-other'), /build succeeded/);
  });
});

scenario('--local with --cache-dir', {}, async (cluster, step) => {
  const user = new Workspace(cluster, { 'pipeline.yaml': PIPELINE });
  user.env['TOKEN'] = SECRET;
  const file = join(user.cwd, 'cache/results.cache');
  const run = (flags = '') => user.run(`skein run --local --cache-dir cache --out out ${flags}`);
  const savedState = async () => {
    const sections: Uint8Array[] = [];
    const bytes = readFileSync(file);
    const backup = Readable.from([bytes.subarray(bytes.indexOf('\n') + 1)]);
    await decodeBackup(backup, { section: (section) => void sections.push(section) });
    return restoreImage(sections);
  };

  await step('a run reuses the result of a failed one, and prints only its JSON', async () => {
    assert.equal((await run('-p then=false')).code, 1);
    const { code, stdout, stderr } = await run('-o json');
    assert.equal(code, 0, stderr);
    const { moduleList } = JSON.parse(stdout) as { moduleList: { phase: string }[] };
    assert.deepEqual(
      moduleList.map(({ phase }) => phase),
      ['cached', 'succeeded', 'succeeded'],
    );
    assert.equal(user.read('out/used'), '1\n2\n3\n');
  });

  await step('the cache has no secret, no uncached output and no useless run', async () => {
    assert.deepEqual(readdirSync(join(file, '..')), ['.gitignore', 'results.cache']);
    const bytes = readFileSync(file);
    for (const text of [SECRET, Array.from(SECRET).toReversed().join('')])
      assert.equal(bytes.includes(text), false, text);
    assert.ok(bytes.length < 100_000, `${bytes.length} bytes`);
    const { runs, tables } = await savedState();
    assert.deepEqual([runs.size, tables.secrets.rows.size], [1, 0]);
    // The hash of `signed` would let anyone check a guess of the secret.
    const [saved] = runs.values();
    const artifacts = saved!.modules.flatMap(({ outcome }) => Object.keys(outcome?.files ?? {}));
    assert.deepEqual(artifacts, ['made']);
  });

  await step('a new node counts as a holder of the files before it has started', async () => {
    const dataDir = join(user.cwd, '../restored');
    assert.equal(await loadResults(join(file, '..'), dataDir), undefined);
    const { nodeId } = await loadNodeKey(dataDir);
    const [restored] = checkLog(logDirectory(dataDir), nodeId).salvaged.state.runs.values();
    assert.ok(restored!.modules[0]!.holders.includes(nodeId));
  });

  await step('a run that timed out is not continued', async () => {
    assert.equal((await run(`-p 'then=sleep 600' --timeout 5s`)).code, 124);
    const { runs, finished } = await savedState();
    assert.equal(runs.size, finished.size);
    assert.match((await run()).stdout, /make cached/);
  });

  await step('only the results of the last five runs are kept', async () => {
    for (const size of [4, 5, 6, 7, 8])
      assert.equal((await run(`--only make -p size=${size}`)).code, 0);
    assert.equal((await savedState()).runs.size, 5);
    assert.match((await run('--only make -p size=4')).stdout, /make cached/);
  });

  await step('a damaged cache is replaced with a warning', async () => {
    for (const damage of [
      () => truncateSync(file, 200),
      () => writeFileSync(file, 'skein backup 1\n'),
    ]) {
      damage();
      const { code, stderr } = await run('--only make');
      assert.equal(code, 0, stderr);
      assert.match(stderr, /warning: starting with an empty cache/);
    }
    assert.match((await run('--only make')).stdout, /make cached/);
  });

  await step('a directory with other files is refused, and so is a cluster', async () => {
    const other = await user.run('skein run --local --cache-dir .');
    assert.equal(other.code, 2);
    assert.match(other.stderr, /has other files than the cache/);
    assert.match(
      (await user.run('skein run --cache-dir cache')).stderr,
      /only be used with --local/,
    );
  });
});
