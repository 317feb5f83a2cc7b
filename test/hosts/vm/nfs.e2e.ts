/** A share on the kernel's NFS server and client: one boot and one node for all cases. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import type { RunJson } from '../../../src/http/views/runs.ts';
import { TEST_MS_MAX } from '../../support/time-limits.ts';
import { skipWithoutVirtualMachine as skip, VirtualMachine } from './virtual-machine.ts';

/** Changes in the server's own directory bypass the client's caches, like those of another client. */
const SERVER = '/srv/lab';
const MOUNT = '/mnt/lab';
const CURL = 'curl -sS --fail-with-body --unix-socket /srv/data/node.sock http://localhost';

/** Each clip holds the number of its frames. */
const PIPELINE = `name: frames
deadline: 5m
modules:
  render:
    foreach: share:lab/clips
    cache: strict
    run: |
      mkdir "\${{ item.stem }}"
      for i in $(seq "$(cat "\${{ item }}")"); do echo "$i" > "\${{ item.stem }}/$i"; done
    outputs: { frames: "\${{ item.stem }}" }
    publish: share:lab/frames
    leftovers: remove
`;

async function startNode(machine: VirtualMachine): Promise<void> {
  await machine.loadKernelModules(['nfsd', 'nfsv4']);
  await machine.run(`
    /skein/test/hosts/vm/guest/serve-nfs
    mkdir ${MOUNT}/clips
    export SKEIN_PROFILE=wifi SKEIN_NO_MDNS=1
    # A node asks the programs on its PATH for their versions, which is slow under emulation.
    mkdir /srv/bin
    ln -s /opt/bin/skein /usr/bin/{bash,cat,mkdir,seq,sh} /srv/bin
    PATH=/srv/bin skein --data-dir /srv/data --share lab=${MOUNT} > /srv/node.log 2>&1 &
    until [ -e /srv/data/log ] && ${CURL}/readyz > /dev/null 2>&1; do
      kill -0 $! || { cat /srv/node.log; exit 1; }
      sleep 2
    done`);
}

/** Returns the names of the run's items, and the note of its publisher. */
async function render(machine: VirtualMachine): Promise<{ items: string[]; note: string }> {
  writeFileSync(join(machine.share, 'request.json'), JSON.stringify({ pipeline: PIPELINE }));
  const submitted = await machine.run(`${CURL}/api/v1/runs --json @/share/request.json`);
  const { runId } = JSON.parse(submitted) as { runId: string };
  const log = await machine.run(`${CURL}/api/v1/runs/${runId}/log?follow=true`);
  const view = await machine.run(`${CURL}/api/v1/runs/${runId}`);
  const { phase, moduleList } = JSON.parse(view) as RunJson;
  assert.equal(phase, 'succeeded', log + view);
  return {
    items: moduleList.flatMap(({ item }) => item?.name ?? []),
    note: moduleList.find(({ name }) => name === 'publish render')!.note,
  };
}

test('a node reads and publishes files on NFS', { skip, timeout: TEST_MS_MAX }, async (t) => {
  const machine = await VirtualMachine.boot();
  t.after(() => machine.stop());
  await startNode(machine);

  await t.test('snapshots and deleted files that are still open are not items', async () => {
    const listing = await machine.run(`
      cd ${MOUNT}/clips
      mkdir -p .snapshot/hourly.0
      echo 5 | tee intro deleted > .snapshot/hourly.0/old
      exec 3< deleted
      sleep infinity &
      rm deleted
      ls -A`);
    assert.match(listing, /^\.nfs[\da-f]+$/m);
    assert.deepEqual(await render(machine), {
      items: ['intro'],
      note: '5 files written to share:lab/frames, 0 up to date',
    });
  });

  await t.test('changes on the server repeat an item, and protect a leftover', async () => {
    await machine.run(`
      cat ${MOUNT}/clips/intro ${MOUNT}/frames/intro/*
      exec 3< ${MOUNT}/frames/intro/5
      sleep infinity &
      echo 2 > ${SERVER}/clips/intro
      echo x > ${SERVER}/frames/intro/3`);
    const { note } = await render(machine);
    assert.match(note, /2 up to date, 2 removed; warning: .* remain: intro\/3;/);
    assert.match(await machine.run(`ls -A ${SERVER}/frames/intro`), /^\.nfs\w+\n1\n2\n3\n$/);
  });
});
