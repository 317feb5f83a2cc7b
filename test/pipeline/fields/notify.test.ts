/** The key `notify`, and the addresses of receivers. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { pipelineToJson } from '../../../src/pipeline/print/to-json.ts';
import { parseAddress } from '../../../src/pipeline/text/notify-address.ts';

function load(notify: string): ReturnType<typeof loadPipeline> {
  return loadPipeline({ text: `modules: { a: { run: a } }\nnotify: ${notify}` });
}

test('notification settings get a default format and default events, and survive serialisation', async () => {
  const pipeline = await load(`
  - url: https://x.test/hook
  - { url: 'ntfy+https://:\${{secrets.T}}@x.test/ops', on: success }
  - { url: '\${{ secrets.HOOK }}', format: slack, on: [approval, failure, failure] }
  - url: smtp://me:\${{ secrets.P }}@x.test?to=a@x.test`);
  const on = ['failure', 'recovery'];
  const expected = [
    { url: 'https://x.test/hook', format: 'json', on },
    { url: 'ntfy+https://:${{ secrets.T }}@x.test/ops', format: 'ntfy', on: ['success'] },
    { url: '${{ secrets.HOOK }}', format: 'slack', on: ['failure', 'approval'] },
    { url: 'smtp://me:${{ secrets.P }}@x.test?to=a@x.test', format: 'email', on },
  ];
  assert.deepEqual((await compileRun(pipeline)).notify, expected);
  assert.deepEqual(pipeline.origin.doubts, []);
  const printed = await loadPipeline({ text: JSON.stringify(pipelineToJson(pipeline)) });
  assert.deepEqual(printed.notify, expected);
  assert.ok(!('notify' in (await compileRun(await load('[]')))));
});

test('rejects invalid notification receivers and hard-coded secrets without printing them', async () => {
  const cases = {
    'https://x.test/hush': /must be a map with `url`/,
    '{ url: "smtp://me:hush@x.test?to=a@x.test" }': /contains a password[^]*skein secret set/,
    '{ url: "https://:hush@x.test/${{ secrets.A }}" }': /contains a password/,
    '{ url: "https://hooks.slack.com/services/hush" }': /chat hook is a secret/,
    '{ url: "https://discord.com/api/webhooks/1/hush" }': /chat hook is a secret/,
    '{ url: "https://x.test/hush", format: slack }': /chat hook is a secret/,
    '{ url: "https://x.test/hush/${{ params.a }}" }': /no expression other than/,
    '{ url: "ftp://hush/${{ secrets.A }}" }': /known scheme/,
    '{ url: "ntfy+https://x.test/${{ secrets.A }}", format: slack }': /format ntfy, not slack/,
    '{ url: "https://x.test", on: failur }': /did you mean `failure`/,
    '{ url: "https://x.test", on: offline }': /unknown value `offline`/,
    '{ url: "https://x.test", on: [] }': /`on` is empty/,
    [`[${'{ url: "https://x.test" },'.repeat(11)}]`]: /11 receivers/,
  };
  for (const [notify, expected] of Object.entries(cases))
    await assert.rejects(load(notify), ({ message }: Error) => {
      assert.match(message, expected);
      assert.doesNotMatch(message, /hush/);
      return true;
    });
});

test('warns about a notification address that appears to contain a secret', async () => {
  for (const url of [
    'https://ntfy.sh/mine',
    'https://x.test/?token=1',
    'https://prod-1.westus.logic.azure.com:443/workflows/1',
    'https://a.b.environment.api.powerplatform.com/powerautomate/1',
    'https://lab.webhook.office.com/webhookb2/1',
  ])
    assert.match((await load(`{ url: "${url}" }`)).origin.doubts.join(), /every viewer can read/);
});

test('derives the format, port and encryption from a notification address', () => {
  const cases = {
    'https://x.test/a@b': 'json https://x.test/a@b',
    'https://x.test:8443/a@b': 'json https://x.test:8443/a@b',
    'https://hooks.slack.com/services/a': 'slack https://hooks.slack.com/services/a',
    'https://ntfy.sh/ops': 'ntfy https://ntfy.sh/',
    'NTFY+http://:t@x.test/base/ops/': 'ntfy http://x.test/base/',
    'smtp://x.test?to=a@x.test': 'starttls x.test 587 a@x.test',
    'smtp://x.test?to=a@x.test&starttls=false&from=b@x.test': 'none x.test 25 b@x.test',
    'smtp://[::1]:1025?to=a@x.test': 'none ::1 1025 a@x.test',
    'smtp://127.0.0.1.x.test?to=a@x.test': 'starttls 127.0.0.1.x.test 587 a@x.test',
    'smtps://me%40x.test:p@x.test?to=a@x.test': 'tls x.test 465 me@x.test',
  };
  for (const [text, expected] of Object.entries(cases)) {
    const address = parseAddress(text);
    assert.ok(!('fault' in address), text);
    const parts =
      address.format === 'email'
        ? [address.encryption, address.host, address.port, address.from]
        : [address.format, address.url.href];
    assert.equal(parts.join(' '), expected);
  }
  for (const text of [
    'x.test',
    'https:///x',
    'https://x.test/a b',
    'https://me:12#3@x.test',
    'https://me:%zz@x.test',
    'ntfy+https://x.test/',
    'smtp://x.test',
    'smtp://me:12/3@x.test?to=a@x.test',
    'smtp://me@x.test?to=a@x.test',
    'smtp://x.test?to=a@x.test%0D%0ABcc:b@x.test',
    'smtp://x.test?to=a@x.test&cc=b@x.test',
    'smtps://x.test?to=a@x.test&starttls=false',
  ])
    assert.ok('fault' in parseAddress(text), text);
});
