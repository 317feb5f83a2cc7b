/** A file counts as unread only if no program read, changed, moved or linked it. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'node:test';
import { watchReads } from '../../../src/io/executor/hooks/unread.ts';

test(
  'reads by real programs are noticed',
  { skip: process.platform === 'win32' && 'needs sh' },
  (t) => {
    const cwd = mkdtempSync(path.join(tmpdir(), 'skein-unread-'));
    t.after(() => rmSync(cwd, { recursive: true, force: true }));
    const file = path.join(cwd, 'p.yaml');
    const isUnreadAfter = (command: string, before = 'true'): boolean => {
      rmSync(file, { force: true });
      writeFileSync(file, 'modules: {}\n');
      execFileSync('sh', ['-c', before], { cwd });
      const isUnread = watchReads(file);
      execFileSync('sh', ['-c', command], { cwd, stdio: 'ignore' });
      return isUnread();
    };
    const uses = [
      'cat *',
      'grep -r modules .',
      'tar cf - . | cat',
      'mv p.yaml q',
      'ln p.yaml link',
    ];
    for (const command of uses) assert.equal(isUnreadAfter(command), false, command);
    assert.equal(isUnreadAfter('true', 'ln p.yaml shared'), false, 'a file with a hard link');
    assert.equal(watchReads(path.join(cwd, 'absent'))(), false);
    if (!isUnreadAfter('true')) return t.skip('this file system does not record access times');
    assert.equal(isUnreadAfter('ls -l; echo x > other; cat other'), true);
  },
);
