/** Runs `skein trigger add --repo` against one real node and a local repository. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import test from 'node:test';
import { startNode } from '../../../docs/support/cluster-of-one.ts';
import { checkout, commit, git, home, skip } from '../../../pipeline/git/checkout.ts';
import { TestBed } from '../../../cli/harness.ts';

const PIPELINE = `
name: app
on: push
params: { word: { default: plain } }
modules:
  show: { run: 'echo "\${{ params.word }} on \${{ git.ref }}"' }
`;

test('`skein trigger` follows a repository [full]', { skip }, async (t) => {
  const bed = new TestBed(t);
  const repository = checkout(await home(t), 'app', { 'skein.yaml': PIPELINE });
  const { httpPort, authorization } = await startNode(t, bed.env);
  const skein = async (command: string, succeeds = true): Promise<string> => {
    const { code, stdout, stderr } = await bed.run(command.split(' '), { now: Date.now });
    assert.equal(code === 0, succeeds, `${command}: ${stdout}${stderr}`);
    return stdout + stderr;
  };
  const send = async (route: string, body: object, token?: string) => {
    const [method, path] = route.split(' ') as [string, string];
    const headers = {
      'content-type': 'application/json',
      authorization: token === undefined ? authorization : `Bearer ${token}`,
    };
    const response = await fetch(`http://127.0.0.1:${httpPort}/api/v1/${path}`, {
      method,
      headers,
      body: JSON.stringify(body),
    });
    return {
      ...((await response.json()) as { token?: string; detail?: string; warnings?: string[] }),
      status: response.status,
    };
  };
  const add = `trigger add --repo ${repository} --poll off`;
  await send('PUT secrets/KEY', { value: 'a-long-value' });

  await t.test('refuses wrong settings, and registers nothing', async () => {
    for (const [command, message] of [
      ['trigger add', /Give a pipeline file, or --repo/],
      ['trigger add ci.yaml --poll 1m', /--poll cannot be combined with a pipeline file/],
      [`trigger add --repo ${repository}-gone`, /FAILED: cannot read \S+-gone: (?!cannot read)/],
      ['trigger add --repo app', /must be https:/],
      [
        `trigger add --repo http://me:hidden@127.0.0.1:${httpPort}/a/b`,
        /^(?!.*hidden).*contains credentials/s,
      ],
      [`${add} --file ../ci.yaml`, /--file must be/],
      [`${add} --file ci.ts`, /--file must be/],
      [`${add} --poll 5ms`, /--poll.* 1 ?s/],
      [`${add} --webhook-secret KEY`, /needs --forge/],
      [`${add} --allow-secret KEY`, /who may use it/],
      [`${add} --allow-secret KEY=refs/heads/main`, /short names/],
      [`${add} --allow-secret LOST=main`, /SECRET_UNAVAILABLE.*LOST/],
      [`${add} --schedule often`, /often/],
      [`${add} --timezone UTC`, /needs --schedule/],
      [`${add} -p word=a -p word=b`, /single value/],
    ] as const)
      assert.match(await skein(command, false), message);
    assert.match(await skein('trigger list'), /^No triggers/);
  });

  await t.test('says what it found, and what adding it again changes', async () => {
    const first = `${add} --allow-secret KEY={a,b}/*,tag:v*`;
    assert.match(await skein(first), /^Added the trigger app.*on main is valid.*without --forge/s);
    assert.match(await skein(first), /^The trigger app is unchanged/);
    assert.match(await skein('secret list -o json'), /"app"/);
    assert.match(
      await skein(`${add} -p word=kept`),
      /Secrets changed from KEY for \{a,b\}\/\*, tag:v\* to none/,
    );
    await skein(`${add} --approver ada`);
    assert.match(await skein(add), /^The trigger app is unchanged/);
    assert.match(await skein(`${add} --approver=`), /^Updated.* changed from ada to /s);
    assert.match(await skein(`${add} --file b.yaml`, false), /app exists, and runs skein\.yaml/);
    assert.match(await skein(`${add} --file b.yaml --name b`), /main cannot run: .*b\.yaml/);
  });

  await t.test(
    'a file with `on.push` gets a warning, and does not replace it unasked',
    async () => {
      const addFile = `trigger add ${repository}/skein.yaml`;
      assert.match(await skein(addFile, false), /app exists, and runs skein\.yaml.*--name app/s);
      const warning = /`on\.push` starts runs only in a followed repository/;
      const output = await skein(`${addFile} --name plain`);
      assert.match(output, warning);
      assert.doesNotMatch(output, /has no `on`/);
      const body = { pipeline: 'on: push\nmodules: { a: { run: make } }' };
      assert.match(JSON.stringify(await send('POST pipelines:check', body)), warning);
      const { status: _status, ...compiled } = await send('POST triggers:compile', body);
      assert.match(String(compiled.warnings), warning);
      assert.equal((await send('POST triggers', { ...compiled, name: 'sent' })).status, 200);
    },
  );

  await t.test('runs the default branch or a given ref by hand', async () => {
    git(repository, 'tag', 'v1');
    assert.match(await skein('trigger run app --logs'), /kept on refs\/heads\/main/);
    assert.match(await skein('runs rerun latest'), /^(?!.*--resume).*uses the same commit/s);
    commit(repository, { 'skein.yaml': 'modules:\n  a: { rn: make }\n' });
    assert.match(
      await skein('trigger run app --ref v1 -p word=3.10 --logs'),
      /3\.10 on refs\/tags\/v1/,
    );
    assert.match(
      await skein('trigger run app', false),
      /skein\.yaml:2.*\n +2 \| +a: \{ rn: make \}\n +\| +\^.*Retry: skein trigger run app --ref refs\/heads\/main/s,
    );
    assert.match(await skein('trigger run app --ref lost', false), /^(?!.*openapi).*lost/s);
    assert.match(await skein('trigger view app'), /manual, tag v1, commit \w+ .* succeeded/);
  });

  await t.test('never shows the stand-in pipeline', async () => {
    assert.match(await skein('trigger view app --pipeline', false), /stores no pipeline/);
    const spec = await fetch(
      `http://127.0.0.1:${httpPort}/api/v1/runs/latest/modules/pipeline/spec`,
      { headers: { authorization } },
    );
    assert.match(await spec.text(), /^(?!.*stands in).*"command":""/s);
  });

  await t.test('a token that may only start the trigger cannot choose the ref', async () => {
    const { token } = JSON.parse(
      await bed
        .run('token create starter --start app -o json'.split(' '))
        .then(({ stdout }) => stdout),
    ) as { token: string };
    assert.match(
      (await send('POST triggers/app:run', { ref: 'v1' }, token)).detail!,
      /only the default branch/,
    );
  });

  await t.test('sends a limited token only to a URL that an admin has given', async () => {
    const seen: unknown[] = [];
    const server = createServer((request, response) => {
      seen.push(request.headers.authorization);
      response.writeHead(404).end();
    }).listen(0, '127.0.0.1');
    t.after(() => server.close());
    await once(server, 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/app.git`;
    await send('PUT secrets/KEY/limit', { triggers: ['app'] });
    const { token } = await send('POST tokens', { name: 'runner', role: 'runner' });
    const request = { url, tokenSecret: 'KEY', pollMs: 0 };
    assert.equal((await send('POST triggers:follow', request, token)).status, 403);
    assert.equal(seen.length, 0);
    const waiver = { url: repository, name: 'forks', trustsForks: true };
    assert.match((await send('POST triggers:follow', waiver, token)).detail!, /Only an admin/);
    assert.match((await send('POST triggers:follow', request)).detail!, /is stored, but/);
    assert.match(String(seen[0]), /^Basic /);
  });
});

test('`skein trigger add` says what would not run [full]', { skip }, async (t) => {
  const bed = new TestBed(t);
  const root = await home(t);
  await startNode(t, bed.env);
  const skein = async (command: string, succeeds = true): Promise<string> => {
    const { code, stdout, stderr } = await bed.run(command.split(' '), { now: Date.now });
    assert.equal(code === 0, succeeds, `${command}: ${stdout}${stderr}`);
    return stdout + stderr;
  };
  const follow = (repository: string): string => `trigger add --poll off --repo ${repository}`;
  const withPipeline = (name: string, text: string): string =>
    checkout(root, name, { 'skein.yaml': text });

  await t.test('names pipeline.yaml, and accepts the corrected path without --name', async () => {
    const add = follow(checkout(root, 'fresh', { 'pipeline.yaml': PIPELINE }));
    assert.match(await skein(add), /no skein\.yaml.*--file pipeline\.yaml/);
    assert.match(await skein(`${add} --file other.yaml`, false), /fresh exists/);
    assert.match(await skein(`${add} --file pipeline.yaml`), /^Updated.*on main is valid/s);
    assert.match(await skein(add, false), /fresh exists, and runs pipeline\.yaml/);
  });

  await t.test('warns only about a shared group that cancels', async () => {
    for (const [name, concurrency, isShared] of [
      ['branch', '{ group: "ci-${{ git.branch }}", queue: single }', true],
      ['ordered', 'archive', false],
      ['keyed', '"ci-${{ git.ref-key }}"', false],
      ['turns', '{ group: deploy, queue: max }', false],
    ] as const) {
      const text = `${PIPELINE}concurrency: ${concurrency}`;
      assert.doesNotMatch(await skein(follow(withPipeline(`${name}1`, text))), /group/);
      const output = await skein(follow(withPipeline(`${name}2`, text)));
      assert.equal(output.includes(`is shared with ${name}1,`), isShared, output);
    }
  });

  await t.test('warns if all pull requests would share a group', async () => {
    const text =
      'concurrency: { group: "pulls-${{ git.branch }}", queue: single }\nmodules: { a: { run: make } }';
    assert.match(await skein(follow(withPipeline('pulls', text))), /all pull requests share one/);
  });

  await t.test('warns if every module would be skipped', async () => {
    const text = `modules: { a: { run: make, if: "git.event == 'push'" }, b: { run: make, needs: a } }`;
    const repository = withPipeline('pushes', text);
    assert.doesNotMatch(await skein(follow(repository)), /skipped/);
    assert.match(
      await skein(`${follow(repository)} --schedule @yearly`),
      /for a schedule, every module/,
    );
    assert.match(
      await skein(`trigger add ${repository}/skein.yaml --name idle`),
      /every module would be skipped on main/,
    );
  });

  await t.test('names the modules that no node can run, and skips them on request', async () => {
    const installer = '  installer: { run: make, requires: { labels: [signing] } }';
    const repository = withPipeline('signed', PIPELINE + installer);
    for (const [name, add] of [
      ['signed', follow(repository)],
      ['stored', `trigger add ${repository}/skein.yaml --name stored`],
    ] as const) {
      assert.match(
        await skein(add),
        /signing, so runs will wait for installer.*--skip-unplaceable/,
      );
      assert.match(await skein(`${add} --skip-unplaceable`), /runs will skip installer/);
      assert.match(await skein(`${add} --skip-unplaceable`), /is unchanged/);
      assert.match(await skein(`trigger view ${name}`), /modules that need .*signing/);
      for (const params of ['', ' -p word=other'])
        assert.match(await skein(`trigger run ${name}${params}`), /installer skipped: no node/);
    }
    commit(repository, { 'skein.yaml': `modules:\n${installer}` });
    assert.match(await skein('trigger run signed', false), /would skip every module/);
  });
});
