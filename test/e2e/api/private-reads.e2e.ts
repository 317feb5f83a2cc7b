/** What tokens cannot read, and what `skein key rotate` revokes, on real nodes. */
import assert from 'node:assert/strict';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { operations } from '../../../src/http/operations.ts';
import type { RunJson } from '../../../src/http/views/runs.ts';
import { runCli } from '../support/cli.ts';
import { skein } from '../support/features/limited-tokens.ts';
import { scenario } from '../support/scenario.ts';
import { until } from '../support/until.ts';

const SUPPLIED = 'a-token-that-the-user-supplies';
const MAIL = `name: mail
modules: { send: { run: echo sent | tee receipt, outputs: { receipt: receipt } } }`;

scenario('tokens read only what their role needs', {}, async (cluster, step) => {
  const node = await cluster.launch('n0');
  await until('a leader', () => node.event('leader-elected'));
  // A node without a log asks the leader for every read.
  const worker = await cluster.launch('n1', { args: ['--no-vote'] });
  await cluster.ready();
  const { httpUrl } = await worker.status();
  const get = (token: string, path: string): Promise<Response> =>
    fetch(`${httpUrl}${path}`, { headers: { authorization: `Bearer ${token}` } });
  const as = (token: string, words: string): ReturnType<typeof runCli> =>
    runCli(cluster, words.split(' '), { SKEIN_API: httpUrl, SKEIN_HTTP_TOKEN: token });
  const create = (words: string): Promise<string> => skein(cluster, node, `token create ${words}`);

  /** Returns what all routes that read a run or the cluster show to a token. */
  const readAll = async (token: string, run: string, module: string): Promise<string> => {
    const params: Record<string, string> = { run, module, table: 'pauses', node: 'n0' };
    const paths = operations
      .filter(({ name }) => name.startsWith('GET /api/') && name !== 'GET /api/v1/events')
      .map(({ name }) =>
        name.slice(4).replaceAll(/\{(\w+)\}/g, (_all, key: string) => params[key] ?? 'x'),
      )
      .flatMap((path) => (path.endsWith('/events') ? [`${path}?after=0&results=true`] : [path]));
    let text = '';
    for (const path of paths) text += await (await get(token, path)).text();
    return text;
  };

  await step('a token with a scope reads only the runs of its triggers', async () => {
    const file = join(cluster.root, 'mail.yaml');
    writeFileSync(file, MAIL);
    await skein(cluster, node, `trigger add ${file}`);
    const token = await create('shop --start mail');
    const { body } = await get(token, '/api/v1/events?cluster=true&after=0');
    let events = '';
    void (async () => {
      for await (const text of body!.pipeThrough(new TextDecoderStream())) events += text;
    })().catch(() => undefined);
    const payroll = async (): Promise<string> => {
      const pipeline = '{ name: payroll, modules: { pay: { run: echo salaries } } }';
      const { runId } = (await node.ask('POST', '/api/v1/runs', { pipeline })).body as RunJson;
      return (await cluster.final(runId)).runId;
    };
    await payroll();
    const started = await as(token, 'trigger run mail --logs');
    assert.match(started.stdout, /sent/, started.stderr);
    const other = await payroll();
    await until('its own events', () => /"succeeded".*"runName":"mail"/.test(events));
    assert.doesNotMatch(events + (await readAll(token, other, 'pay')), /payroll|salaries/);
    for (const words of [
      'runs list',
      'runs history',
      'runs view latest',
      'runs view mail',
      'status',
    ]) {
      const { code, stdout, stderr } = await as(token, words);
      assert.equal(code, 0, stderr);
      assert.match(stdout, words === 'status' ? /n0/ : /mail/, words);
    }
    const out = cluster.newDirectory();
    const { code, stderr } = await as(token, `runs download latest --out ${out}`);
    assert.equal(code, 0, stderr);
    assert.match(readdirSync(out, { recursive: true }).join(), /receipt/);
  });

  await step('a metrics token reads the metrics', async () => {
    const token = await create('prometheus --role metrics');
    assert.match(await (await get(token, '/metrics')).text(), /^skein_nodes/m);
    assert.match(await skein(cluster, node, 'token list'), /prometheus +metrics .* -$/m);
  });

  await step('the output of a command with a secret is for its submitter and admins', async () => {
    await node.ask('PUT', '/api/v1/secrets/PASSWORD', { value: 'correct-horse' });
    const ada = await create('ada --role runner');
    const others = [await create('eve --role viewer'), await create('bob --role runner')];
    const outputOf = async (words: string): Promise<{ runId: string; cid: string }> => {
      const { stdout, stderr } = await as(ada, words);
      assert.equal(stdout, words.includes('--secret') ? 'correct-horse\n' : 'public\n', stderr);
      const { runId, moduleList } = await node.get<RunJson>('/api/v1/runs/latest');
      return { runId, cid: moduleList[0]!.files['stdout']!.cid };
    };
    const secret = await outputOf('exec --secret PASSWORD -- printenv PASSWORD');
    const open = await outputOf('exec -- echo public');
    for (const token of others) {
      const text = await readAll(token, secret.runId, 'command');
      assert.ok(!text.includes(secret.cid) && !text.includes('correct-horse'));
      assert.equal((await as(token, `runs view ${secret.runId}`)).code, 0);
      const download = await as(
        token,
        `runs download ${secret.runId} --out ${cluster.newDirectory()}`,
      );
      assert.match(download.stderr, /only its submitter and admins/);
      assert.ok((await readAll(token, open.runId, 'command')).includes(open.cid));
    }
    for (const token of [ada, await create('root --role admin')])
      assert.equal((await get(token, `/api/v1/runs/${secret.runId}/files`)).status, 200);
  });

  await step('a key rotation replaces generated tokens, and names the supplied ones', async () => {
    await cluster.launch('n2', { env: { SKEIN_HTTP_TOKEN: SUPPLIED } });
    await until('three nodes', async () => (await node.status()).nodes === 3);
    const [old, viewer] = [worker.token, await create('kept --role viewer')];
    const stream = await get(old, '/api/v1/events');
    const closed = assert.rejects(stream.text());
    const said = await skein(cluster, node, 'key rotate');
    assert.deepEqual(said.match(/\w+ still accepts the HTTP token in \w+/g), [
      'n2 still accepts the HTTP token in SKEIN_HTTP_TOKEN',
    ]);
    assert.equal((await get(old, '/api/v1/status')).status, 401);
    await closed;
    assert.equal((await get(viewer, '/api/v1/status')).status, 200);
    for (const one of [node, worker]) assert.equal((await one.fetch('/api/v1/status')).status, 200);
    assert.equal((await as('', 'status')).code, 0);
  });
});
