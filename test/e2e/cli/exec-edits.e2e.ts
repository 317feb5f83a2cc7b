/** `skein exec` edits files as a local command would, on the nodes that have its program. */
import assert from 'node:assert/strict';
import { chmodSync, chownSync, existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { write } from '../../pipeline/git/checkout.ts';
import { scenario } from '../support/scenario.ts';
import { Workspace } from '../support/workspace.ts';

scenario(
  '`skein exec` on two nodes with a share and different programs',
  {},
  async (cluster, step) => {
    const [nas, bin] = [cluster.newDirectory(), cluster.newDirectory()];
    write(nas, { keep: '' });
    write(bin, { squeeze: `#!/bin/sh\necho "$1" >> ${bin}/calls\n` });
    chmodSync(join(bin, 'squeeze'), 0o755);
    const args = ['--share', `nas=${nas}`];
    const desk = await cluster.launch('desk', { args, env: { PATH: '/usr/bin:/bin' } });
    await cluster.launch('tower', { args, env: { PATH: `${bin}:/usr/bin:/bin` } });
    await cluster.ready();
    const newUser = (files: Record<string, string> = {}): Workspace => {
      const user = new Workspace(cluster, files);
      user.env['SKEIN_DATA_DIR'] = desk.dataDir;
      return user;
    };
    const onShare = (...names: string[]): string[] =>
      names.map((name) => readFileSync(join(nas, name), 'utf8'));

    await step('an item on a share is edited or removed once', async () => {
      const user = newUser();
      write(nas, { 'edit/a': 'a', 'edit/b': 'b', 'edit/gone': '' });
      const script = 'if test -s {}; then printf + >> {}; else rm {}; fi';
      const first = await user.run(
        `echo 'share:nas/edit/*' | skein exec -j 1 --in share:nas/edit --shell '${script}'`,
      );
      assert.deepEqual(
        [first.code, first.stderr, existsSync(join(nas, 'edit/gone'))],
        [0, '', false],
      );
      write(nas, { 'edit/b': 'new' });
      const resumed = await user.run('skein exec --resume');
      assert.deepEqual(
        [resumed.code, ...onShare('edit/a', 'edit/b')],
        [0, 'a+', 'new+'],
        resumed.stderr,
      );
    });

    await step('a failed item is resumed only if it has not edited its file', async () => {
      const user = newUser();
      write(nas, { 'fail/edited': 'e', 'fail/empty': '' });
      const script = 'test -s {} && printf + >> {} && test {/} = empty';
      assert.equal(
        (await user.run(`echo 'share:nas/fail/*' | skein exec --shell '${script}'`)).code,
        1,
      );
      write(nas, { 'fail/empty': 'mended' });
      const { code, stderr } = await user.run('skein exec --resume');
      assert.deepEqual(
        [code, ...onShare('fail/edited', 'fail/empty')],
        [125, 'e+', 'mended+'],
        stderr,
      );
      assert.match(stderr, /share:nas\/fail\/edited does not run again/);
      assert.doesNotMatch(stderr, /to run the rest/);
    });

    await step('an item that was interrupted after its edit is not resumed', async () => {
      const user = newUser();
      write(nas, { 'stop/a': 'a', 'stop/b': 'b' });
      const script = 'printf + >> {}; test {/} = b || { kill -INT $CLIENT; sleep 600; }';
      await user.run(
        `exec skein exec -j 1 -e CLIENT=$$ --shell '${script}' ::: 'share:nas/stop/*' < /dev/null`,
      );
      write(nas, { 'stop/b': 'new' });
      const { code, stderr } = await user.run('skein exec --resume');
      assert.deepEqual([code, ...onShare('stop/a', 'stop/b')], [125, 'a+', 'new+'], stderr);
    });

    await step('an item that changed before its first execution runs', async () => {
      const user = newUser();
      write(nas, { 'read/a': 'a', 'read/b': 'b' });
      // This stands for a service that appends to the second file while the first one is read.
      write(bin, { scan: `#!/bin/sh\ncat "$1"; printf + >> ${nas}/read/b\n` });
      chmodSync(join(bin, 'scan'), 0o755);
      const { code, stdout, stderr } = await user.run(
        "echo 'share:nas/read/*' | skein exec -j 1 --node tower scan {}",
      );
      assert.deepEqual([code, stdout], [0, 'ab+'], stderr);
    });

    await step('items avoid the node that lacks their program', async () => {
      const user = newUser();
      const command = 'seq 8 | skein exec --request-key squeeze squeeze {}';
      const { code, stderr } = await user.run(command);
      assert.deepEqual(
        [code, stderr],
        [0, 'skein: squeeze is not installed on desk, so the command runs on the other nodes\n'],
      );
      const calls = readFileSync(join(bin, 'calls'), 'utf8').trim().split('\n');
      assert.equal(calls.sort().join(' '), '1 2 3 4 5 6 7 8');
      const named = await user.run('skein exec --node desk squeeze < /dev/null');
      assert.equal(named.code, 127, named.stderr);
      chmodSync(join(bin, 'squeeze'), 0o644);
      assert.equal(
        (await user.run(command)).code,
        0,
        'the request key does not depend on the nodes',
      );
      assert.equal((await user.run('seq 2 | skein exec installed-nowhere {}')).code, 127);
    });

    await step('an input of which only the time has changed is mentioned', async () => {
      const user = newUser({ photo: 'a', 'album/b': 'b', redate: 'touch -t 200101010000 "$1"' });
      const exec = (command: string) =>
        user.run(`skein exec --in redate -- ${command} ::: photo album < /dev/null`);
      await user.run('touch -t 201001010000 photo album/b redate');
      const modeOnly = await exec('chmod -R o-r redate {}');
      assert.deepEqual([modeOnly.code, modeOnly.stderr], [0, '']);
      const { stderr } = await exec('sh redate {}');
      assert.match(stderr, /^skein: note: [^\n]*modification time of photo[^\n]*\n$/);
    });

    await step('a replaced file keeps its owner, and a removed one is mentioned', async () => {
      const user = newUser({ edited: 'a', private: 'b', removed: 'c', key: 'd' });
      const accessOf = (name: string): number[] => {
        const { mode, uid, gid } = statSync(join(user.cwd, name));
        return [mode & 0o777, uid, gid];
      };
      chmodSync(join(user.cwd, 'edited'), 0o660);
      if (process.getuid?.() === 0) chownSync(join(user.cwd, 'edited'), 1500, 1600);
      const before = accessOf('edited');
      const script =
        'chmod 400 key; case {} in e*) printf + >> {};; p*) chmod 600 {};; r*) rm {};; esac';
      const { code, stderr } = await user.run(
        `umask 022; skein exec --in key --shell '${script}' ::: edited private removed < /dev/null`,
      );
      assert.deepEqual([code, user.read('edited'), user.read('removed')], [0, 'a+', 'c'], stderr);
      assert.deepEqual(accessOf('edited'), before);
      assert.deepEqual([accessOf('private')[0], accessOf('key')[0]], [0o600, 0o400]);
      assert.match(stderr, /^skein: note: the command removed removed on the node[^\n]*\n$/);
    });
  },
);
