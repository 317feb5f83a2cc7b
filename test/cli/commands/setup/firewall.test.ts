/** Tests the interpretation of firewall rules. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { checkFirewall } from '../../../../src/io/diagnosis/firewall.ts';

const port = { port: 9000, protocol: 'tcp' } as const;

/** @param outputs The output of each installed program, or false if it fails. */
function check(outputs: Record<string, string | false>, file = '') {
  return checkFirewall(port, {
    run: async (program) => {
      const output = outputs[program];
      return output === undefined ? undefined : { ok: output !== false, stdout: output || '' };
    },
    read: async () => file,
  });
}

test('the firewall check uses the first matching ufw rule, or else the default policy', async () => {
  const head = 'Status: active\nDefault: deny (incoming), allow (outgoing), disabled (routed)\n\n';
  for (const [rules, state, command = 'sudo ufw allow 9000/tcp'] of [
    ['22/tcp                     ALLOW IN    Anywhere', 'blocked'],
    ['9000/udp                   ALLOW IN    Anywhere', 'blocked'],
    ['9000                       ALLOW IN    Anywhere', 'open'],
    ['80,8990:9010/tcp           ALLOW IN    Anywhere', 'open'],
    ['Anywhere                   ALLOW IN    10.0.0.0/8', 'open'],
    ['Anywhere on eth0           ALLOW IN    Anywhere', 'open'],
    ['9000/tcp (Skein)           ALLOW IN    Anywhere', 'open'],
    [
      '9000 DENY IN Anywhere\n9000/tcp ALLOW IN Anywhere',
      'blocked',
      'sudo ufw prepend allow 9000/tcp',
    ],
  ] as const)
    assert.deepEqual(
      await check({ ufw: head + rules }),
      { firewall: 'ufw', state, command },
      rules,
    );
  assert.equal(await check({ ufw: 'Status: inactive' }), undefined);
  assert.equal((await check({ ufw: false }, 'ENABLED=yes'))?.state, 'unknown');
  assert.equal(await check({ ufw: false }, 'ENABLED=no'), undefined);
});

test("the firewall check reads the open ports of firewalld's default zone", async () => {
  const zone = (ports: string) =>
    check({ 'firewall-cmd': `public\n  target: default\n  ports: ${ports}\n` });
  assert.equal((await zone('80/tcp 8990-9010/tcp'))?.state, 'open');
  assert.deepEqual(await zone('9000/udp'), {
    firewall: 'firewalld',
    state: 'blocked',
    command: 'sudo firewall-cmd --permanent --add-port=9000/tcp && sudo firewall-cmd --reload',
  });
});
