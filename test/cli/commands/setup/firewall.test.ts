/** Tests the interpretation of firewall rules. The nftables rules are loaded into a real kernel. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { attempt, run } from '../../../../sim/hosts/shell.ts';
import { checkFirewall } from '../../../../src/io/diagnosis/firewall.ts';
import { blockingChains } from '../../../../src/io/diagnosis/nftables.ts';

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

const skip =
  attempt('unshare', ['--net', 'nft', 'list', 'ruleset']).code !== 0 &&
  'needs nft, and permission to create a network namespace';

test('the firewall check evaluates nftables rules, sets, maps and jumps', { skip }, () => {
  const usual =
    'policy drop; iif lo accept; ct state established,related accept; ip protocol icmp accept; icmpv6 type echo-request accept; tcp dport 22 accept';
  for (const [rules, isBlocked] of [
    ['policy accept', false],
    [usual, true],
    [`${usual}; udp dport 9000 accept`, true],
    [`${usual}; tcp dport { 80, 8990-9010 } accept`, false],
    [`${usual}; tcp dport @ports counter accept`, false],
    [`${usual}; ip saddr 10.0.0.0/8 accept`, false],
    [`${usual}; ct state vmap { invalid : drop, new : jump other }`, false],
    ['ip saddr 10.0.0.9 drop', false],
    ['tcp dport != 22 reject', true],
  ] as const) {
    const ruleset = `table inet t {
      set ports { type inet_service; elements = { 9000 }; }
      chain other { tcp dport 9000 accept; }
      chain in { type filter hook input priority 0; ${rules}; }
    }\n`;
    const json = run(
      'unshare',
      ['--net', 'sh', '-c', 'nft -f - && nft --json list ruleset'],
      ruleset,
    );
    assert.deepEqual(blockingChains(json, port), isBlocked ? [['inet', 't', 'in']] : [], rules);
  }
});
