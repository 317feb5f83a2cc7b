/** Working hours, the scaling commands and a real Wake-on-LAN packet. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { LanHost } from '../../../sim/hosts/lan.ts';
import type { RunExplanationJson } from '../../../src/http/views/queue.ts';
import { until } from '../../e2e/support/until.ts';
import type { HostCase } from '../support/world.ts';

const LISTENER = `require('node:dgram').createSocket('udp4')
  .on('message', (packet, from) => console.log(from.address, packet.toString('hex')))
  .bind(9, () => console.log('listening'));`;

/** Stands in for the network card of a host that is off. The LAN ends the process. */
async function listen({ prefix: [program, ...args] }: LanHost): Promise<() => string[]> {
  const child = spawn(program!, [...args, process.execPath, '-e', LISTENER]);
  let output = '';
  child.stdout.on('data', (text: Buffer) => (output += text.toString()));
  await until('the listener', () => output.includes('\n') || undefined);
  return () => output.split('\n').slice(1, -1);
}

function macOf({ prefix: [program, ...args] }: LanHost): string {
  const text = execFileSync(program!, [...args, 'ip', 'link', 'show', 'eth0']).toString();
  return /link\/ether (\S+)/.exec(text)![1]!;
}

const wakeOnLan: HostCase = {
  name: 'wake-on-lan',
  what: 'an idle node powers off and is woken for work, and only the remaining work counts as backlog',
  hosts: 2,
  size: 0,
  profile: 'test',
  async body(world) {
    const { cluster } = world;
    const facts = join(cluster.root, 'backlog.json');
    const hour = new Date().getUTCHours();
    const closed = ['--hours', `${(hour + 3) % 24}-${(hour + 4) % 24}`];
    const hook = ['--on-backlog', `cat > ${facts}.new; mv ${facts}.new ${facts}`];
    const home = await cluster.launch('n0', {
      args: [...closed, ...hook, '--backlog-after', '1s', '--label', 'night'],
      env: { TZ: 'UTC' },
    });
    // Otherwise n1 could found the cluster, and become idle before it has met n0.
    await until('n0 to lead', () => home.event('leader-elected'));
    const args = ['--wake-on-lan', 'auto', '--label', 'big'];
    const off = ['--on-idle', 'kill $PPID', '--idle-after', '1s'];
    const box = await cluster.launch('n1', { args: [...args, ...off] });
    const packets = await listen(world.home('n1'));
    await until('n1 to power off', () => !box.alive || undefined);
    await until('n1 to be listed as asleep', async () => (await home.status()).health?.asleep);
    await until('a healthy cluster', async () => (await home.status()).health?.code === 'healthy');

    const module = (label: string) => ({ run: 'true', requires: { labels: [label] } });
    const night = { ...module('night'), mutex: 'one' };
    const modules = { big: module('big'), a: night, b: night, c: night };
    const runId = await cluster.submit(home, { ledger: cluster.ledger, modules });
    const packet = await until('the packet', () => packets()[0]);
    const magic = 'ff'.repeat(6) + macOf(world.home('n1')).replaceAll(':', '').repeat(16);
    assert.equal(packet, `${world.home('n0').address} ${magic}`);
    const { groups } = await home.get<RunExplanationJson>(`/api/v1/runs/${runId}/explain`);
    const summaries = groups.map(({ summary }) => summary).join('\n');
    assert.match(summaries, /n1 is asleep and is being woken \(Wake-on-LAN attempt \d of 5\)/);
    assert.match(summaries, /n0 takes no work outside its hours \(\d\d:00-\d\d:00 UTC\)/);

    await until('the backlog command', () => existsSync(facts) || undefined);
    const backlog = JSON.parse(readFileSync(facts, 'utf8')) as { demands: object[] };
    assert.partialDeepStrictEqual(backlog, { modules: 1, demands: [{ labels: ['night'] }] });

    await cluster.launch('n1', { args: [...args, '--label', 'night'] });
    await cluster.final(runId, home);
    assert.equal((await home.status()).health?.asleep, undefined);
  },
};

export const elasticCases: readonly HostCase[] = [wakeOnLan];
