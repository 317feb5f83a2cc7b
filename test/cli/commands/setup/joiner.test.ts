/** Tests which cluster a node asks for an invitation. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { CliIo } from '../../../../src/cli/io.ts';
import { Joiner } from '../../../../src/cli/join/joiner.ts';
import type { NodeOptions } from '../../../../src/options.ts';
import type { RunningNode } from '../../../../src/start/running-node.ts';

test('names the bootstrap address instead of a node that was found earlier, unless it is unreachable', (t) => {
  for (const answers of [true, false]) {
    const named: unknown[] = [];
    let text = '';
    const neighbours = [{ address: 'found:9000', source: 'discovered' }];
    const joiner = new Joiner({
      io: { stdout: { isTTY: false } } as CliIo,
      flags: {},
      options: { bootstrap: ['given:9000'] } as unknown as NodeOptions,
      observer: {
        notify({ data, message }) {
          named.push(data?.['address']);
          text = message;
        },
      },
      restart: () => undefined,
    });
    const node = { api: { status: () => ({ nodes: 1, neighbours }) } };
    t.after(joiner.watch(node as unknown as RunningNode));
    if (answers) neighbours.push({ address: 'given:9000', source: 'bootstrap' });
    const event = answers ? 'key-mismatch' : 'bootstrap-unreachable';
    joiner.notify({ level: 'warn', event, message: '' });
    assert.deepEqual(named, [answers ? 'given:9000' : 'found:9000']);
    assert.match(
      text,
      answers ? /needs an invitation/ : /To add it to this cluster, .* To join its cluster instead/,
    );
  }
});

test('replaces the warning about the key, and expects an invitation, only while the node is alone', (t) => {
  const status = { nodes: 1, neighbours: [{ address: 'given:9000', source: 'bootstrap' }] };
  const joiner = new Joiner({
    io: { stdout: { isTTY: false } } as CliIo,
    flags: {},
    options: { bootstrap: ['given:9000'] } as unknown as NodeOptions,
    observer: { notify: () => undefined },
    restart: () => undefined,
  });
  t.after(joiner.watch({ api: { status: () => status } } as unknown as RunningNode));
  const replaced = (): string[] =>
    ['key-mismatch', 'leader-elected', 'disk-full'].filter((event) =>
      joiner.replaces({ level: 'warn', event, message: '' }),
    );
  assert.deepEqual(
    [replaced(), joiner.expectsInvitation],
    [['key-mismatch', 'leader-elected'], true],
  );
  status.nodes = 2;
  assert.deepEqual([replaced(), joiner.expectsInvitation], [[], false]);
});
