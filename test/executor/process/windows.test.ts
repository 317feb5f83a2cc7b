/** The logic for Windows, which runs here on any system. test/windows/smoke.ts runs it for real. */
import assert from 'node:assert/strict';
import { ChildProcess } from 'node:child_process';
import test from 'node:test';
import { findShell, shellPaths } from '../../../src/executor/drivers/command/shell.ts';
import { WindowsKiller } from '../../../src/executor/process/windows-killer.ts';
import {
  parseMsysProcesses,
  parseWindowsProcesses,
  type MsysProcess,
  type WindowsProcess,
} from '../../../src/executor/process/windows-processes.ts';
import { baseEnvironment, mergeEnvironments } from '../../../src/executor/shared/environment.ts';
import { invocationOf, programFileNames } from '../../../src/executor/shared/search-path.ts';

test('environment variable names are case-insensitive only on Windows', () => {
  const env = { Path: 'C:\\bin', skein_key: 'secret', windir: 'C:\\Windows' };
  assert.deepEqual(baseEnvironment(env, 'win32'), {
    PATH: 'C:\\bin',
    windir: 'C:\\Windows',
    CI: 'true',
    PYTHONUNBUFFERED: '1',
  });
  assert.deepEqual(baseEnvironment(env, 'linux'), { ...env, CI: 'true', PYTHONUNBUFFERED: '1' });
  const layers = [{ PATH: 'node' }, { Path: 'module' }];
  assert.deepEqual(mergeEnvironments(layers, 'win32'), { Path: 'module' });
  assert.deepEqual(mergeEnvironments(layers, 'linux'), { PATH: 'node', Path: 'module' });
  assert.deepEqual(shellPaths({ A: 'C:\\a\\b' }, 'win32'), { A: 'C:/a/b' });
  assert.deepEqual(shellPaths({ A: '/a\\b' }, 'linux'), { A: '/a\\b' });
});

test("on Windows, commands run in Git Bash, never in WSL's bash", () => {
  const files = [
    'C:\\Windows\\System32\\bash.exe',
    'C:\\Local\\WindowsApps\\bash.exe',
    'D:\\My Git\\cmd\\git.exe',
    'D:\\My Git\\bin\\bash.exe',
    'D:\\My Git\\usr\\bin\\ps.exe',
    'C:\\Programs\\Git\\bin\\bash.exe',
  ];
  const find = (path: string, env = {}): ReturnType<typeof findShell> =>
    findShell(path, { platform: 'win32', env, canRun: (file) => files.includes(file) });
  const wsl = 'C:\\Windows\\System32\\;C:\\Local\\WindowsApps';
  assert.equal(find(wsl), undefined);
  const shell = find(`${wsl};"D:\\My Git\\cmd"`);
  assert.deepEqual([shell?.path, shell?.ps], [files[3], files[4]]);
  assert.equal(find(wsl, { ProgramFiles: 'C:\\Programs' })?.path, files[5]);
});

test('on Windows, tools are found using PATHEXT, and batch files run through cmd.exe', () => {
  assert.deepEqual(programFileNames('npm', 'win32', '.CMD;.JS;.EXE'), ['npm.cmd', 'npm.exe']);
  assert.ok(programFileNames('python3.12', 'win32', '').includes('python3.12.exe'));
  assert.deepEqual(programFileNames('npm.cmd', 'win32', ''), ['npm.cmd']);
  assert.deepEqual(programFileNames('npm', 'linux', '.CMD'), ['npm']);
  const { file, args } = invocationOf('C:\\a b\\npm.CMD', ['--version'], 'win32');
  assert.match(file, /System32\\cmd\.exe$/);
  assert.deepEqual(args, ['/d', '/s', '/c', '""C:\\a b\\npm.CMD" --version"']);
});

test('parses Windows process lists, and does not mistake an error message for an empty list', () => {
  const wmic =
    'CreationDate  ParentProcessId  ProcessId\n   0  4\n20260301143000.250999+060  4  88  \n';
  assert.deepEqual(parseWindowsProcesses(wmic), [
    { pid: 88, ppid: 4, startedAt: Date.parse('2026-03-01T13:30:00.250Z') },
  ]);
  for (const text of ['', 'ERROR: denied\nTry again'])
    assert.equal(parseWindowsProcesses(text), undefined);
  const ps = [
    '      PID    PPID    PGID     WINPID   TTY         UID    STIME COMMAND',
    'S    1021    1020    1019       7340  ?         197609 10:00:00 /usr/bin/sleep',
    '     1022    1020    1019       7344  ?         197609 10:00:00 /usr/bin/cat <defunct>',
  ];
  assert.deepEqual(parseMsysProcesses(ps.join('\n')), [
    { pid: 1021, ppid: 1020, group: 1019, windowsPid: 7340 },
  ]);
});

/** A system in which process 10 was spawned at time 1000 as the root of a tree, and it is now 2000. */
function system(rows: readonly (readonly [pid: number, ppid: number, startedAt: number])[]) {
  const state = {
    processes: rows.map(([pid, ppid, startedAt]): WindowsProcess => ({ pid, ppid, startedAt })),
    msys: [] as MsysProcess[],
    canList: true,
    taskkilled: [] as number[],
    onKill: (_pid: number): void => {},
    alive: (): number[] => state.processes.map(({ pid }) => pid),
  };
  const killer = new WindowsKiller(
    (pid) => {
      state.processes = state.processes.filter((row) => row.pid !== pid);
      state.onKill(pid);
    },
    {
      list: async () => (state.canList ? state.processes : undefined),
      listMsys: async () => state.msys,
      taskkill: async (pid) => state.taskkilled.push(pid),
      now: () => 2000,
    },
  );
  const child = Object.assign(new ChildProcess(), { pid: 10 });
  killer.track(child, 1000, 'ps.exe');
  return { state, child, kill: () => killer.kill(new Set([10])) };
}

test('killing a process tree spares the children of an earlier process with the same PID', async () => {
  const { state, kill } = system([
    [12, 11, 1200],
    [11, 10, 1100],
    [10, 1, 1000],
    [20, 10, 500],
    [21, 11, 1050],
  ]);
  assert.equal(await kill(), true);
  assert.deepEqual(state.alive(), [20, 21]);
});

test('kills programs started by bash even if their Windows parent process has exited', async () => {
  const { state, kill } = system([
    [10, 1, 1000],
    [12, 99, 1200],
    [13, 12, 1300],
    [14, 98, 1400],
    [30, 97, 1200],
  ]);
  state.msys = [
    { pid: 500, ppid: 1, group: 500, windowsPid: 10 },
    { pid: 501, ppid: 1, group: 500, windowsPid: 12 },
    { pid: 502, ppid: 500, group: 502, windowsPid: 14 },
    { pid: 600, ppid: 1, group: 600, windowsPid: 30 },
  ];
  assert.equal(await kill(), true);
  assert.deepEqual(state.alive(), [30]);
});

test('kills a child spawned during termination, but spares a process that reuses a PID', async () => {
  const { state, kill } = system([
    [10, 1, 1000],
    [11, 10, 1100],
  ]);
  state.onKill = (pid) => {
    if (pid !== 11) return;
    state.processes.push(
      { pid: 12, ppid: 11, startedAt: 1999 },
      { pid: 11, ppid: 1, startedAt: 2001 },
      { pid: 13, ppid: 11, startedAt: 2002 },
    );
  };
  assert.equal(await kill(), true);
  assert.deepEqual(state.alive(), [11, 13]);
});

test('kills the orphans of a root process that just exited, then stops tracking its PID', async () => {
  const { state, child, kill } = system([
    [11, 10, 1100],
    [10, 1, 2001],
  ]);
  child.emit('exit');
  assert.equal(await kill(), true);
  assert.deepEqual(state.alive(), [10]);
  state.canList = false;
  assert.equal(await kill(), true);
});

test('falls back to taskkill if processes cannot be listed, and reports the kill as unconfirmed', async () => {
  const { state, kill } = system([[10, 1, 1000]]);
  state.canList = false;
  assert.equal(await kill(), false);
  assert.deepEqual([state.taskkilled, state.alive()], [[10], []]);
});
