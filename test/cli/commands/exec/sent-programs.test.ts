/** Where a compiled program runs that `skein exec` sends. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { planRun } from '../../../../src/cli/commands/exec/compile.ts';
import type { ExecFlags } from '../../../../src/cli/commands/exec/flags.ts';
import { findLocalFiles } from '../../../../src/cli/commands/exec/inputs/local-files.ts';
import {
  choosePlatform,
  onPlatformOf,
  sentPrograms,
} from '../../../../src/cli/commands/exec/sent-programs.ts';
import type { NodeJson } from '../../../../src/http/views/cluster.ts';
import { module, spec } from '../../../core/cell/support/cells.ts';

const convert = { name: './convert', os: 'linux', archs: ['x64'] };
const run = spec([module('command')]);

function node(name: string, arch: string, state = 'alive'): NodeJson {
  const resources = { slots: 2, memory: 2 ** 30, gpus: [], tools: {}, labels: {}, functions: [] };
  return { name, state, capabilities: { ...resources, os: 'linux', arch } } as unknown as NodeJson;
}

test('finds the compiled files that a command is sent and starts', async (t) => {
  const cwd = mkdtempSync(join(tmpdir(), 'skein-sent-'));
  t.after(() => rmSync(cwd, { recursive: true }));
  const arm = Buffer.from('7f454c460201010000000000000000000200b700', 'hex');
  for (const name of ['convert', 'unsent', 'item']) writeFileSync(join(cwd, name), arm);
  writeFileSync(join(cwd, 'script'), '#!/bin/sh\n');
  for (const [script, expected] of [
    ['nice -n 5 ./convert {}', './convert arm64'],
    ['./{} --self-test', './item arm64'],
    ['qemu-aarch64 ./convert {}', ''],
    ['./script {}; ./unsent {}', ''],
  ] as const) {
    const [words, flags] = [[script], { in: ['convert', 'script'] }];
    const local = await findLocalFiles(cwd, words, flags, ['item'], new Set());
    const streams = { hasStdin: false, capturesStdout: false };
    const invocation = {
      words,
      isShell: true,
      env: new Map(),
      directory: 'files',
      directories: [],
      ...streams,
    };
    const found = sentPrograms(cwd, {
      invocation,
      plan: await planRun(invocation, local, flags, cwd),
    });
    assert.equal(
      found.map(({ name, archs }) => `${name} ${archs.join()}`).join(),
      expected,
      script,
    );
  }
});

test('requires the platform only if that leaves a node, and the user has chosen none', () => {
  const [desk, pi] = [node('desk', 'x64'), node('pi', 'arm64')];
  const choose = (nodes: NodeJson[], flags: ExecFlags = {}) =>
    choosePlatform([convert], { flags }, run, nodes);
  assert.deepEqual(choose([desk]), { isRequired: true, messages: [] });
  assert.deepEqual(choose([desk, pi]), {
    isRequired: true,
    messages: ['./convert is built for linux on x64, so the command does not run on pi'],
  });
  for (const choice of [
    choose([pi]),
    choose([node('desk', 'x64', 'dead'), pi]),
    choose([desk, pi], { node: 'pi' }),
    choose([desk, pi], { allNodes: true }),
    choose([desk, pi], { container: 'debian' }),
  ])
    assert.deepEqual(choice, {
      isRequired: false,
      messages: ['warning: ./convert is built for linux on x64, so it needs an emulator on pi'],
    });
});

test('programs for different platforms are alternatives, and require none', () => {
  const { os, arch } = onPlatformOf([convert], run)!.modules[0]!.requires;
  assert.deepEqual([os, arch], [['linux'], ['x64']]);
  assert.equal(onPlatformOf([convert, { ...convert, archs: ['arm64'] }], run), undefined);
});
