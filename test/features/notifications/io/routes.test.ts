/** The routes of receivers, against a simulated cluster. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { ReceiverListJson } from '../../../../src/features/notifications/http/receivers.ts';
import { accessCluster, OWNER } from '../../../http/auth/access-cluster.ts';

test('the API validates, replaces and removes notification receivers without exposing their addresses [full]', async () => {
  const { servers } = accessCluster('receivers', 1);
  const call = async (route: string, status: number, payload?: object): Promise<string> => {
    const { statusCode, body } = await servers[0]!(OWNER, route, payload && { payload });
    assert.equal(statusCode, status, body);
    assert.doesNotMatch(body, /hush/);
    return body;
  };
  const add = (status: number, receiver: object): Promise<string> =>
    call('POST /api/v1/receivers', status, { name: 'ops', ...receiver });
  const list = async (): Promise<string[]> =>
    (JSON.parse(await call('GET /api/v1/receivers', 200)) as ReceiverListJson).receivers.map(
      ({ format, address, on, pipeline }) => `${format} ${address} ${on.join()} ${pipeline}`,
    );
  const url = 'ntfy+https://:hush@x.test/hush';
  assert.match(await add(400, { url: 'x.test/hush' }), /known scheme/);
  assert.match(await add(400, { url, format: 'slack' }), /format ntfy, not slack/);
  await add(400, { url, on: [] });
  await add(400, { url, name: url });
  await add(200, { url });
  assert.deepEqual(await list(), [
    'ntfy ntfy+https://x.test failure,recovery,approval,unplaceable,offline,stalled,disk-full null',
  ]);
  await add(200, { url: 'https://x.test/hush', format: 'slack', on: ['success'], pipeline: 'a' });
  assert.deepEqual(await list(), ['slack https://x.test success a']);
  await call('DELETE /api/v1/receivers/ops', 200);
  await call('POST /api/v1/receivers/ops:test', 404);
  assert.match(await call('GET /api/v1/audit', 200), /receivers\.delete[^]*receivers\.add/);
});
