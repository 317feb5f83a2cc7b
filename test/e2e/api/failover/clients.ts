/** The same actions with the command line, `skein/tasks` and the Python client. */
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { connect } from 'skein/tasks';
import { main } from '../../../../src/cli/main.ts';
import { runInProcess } from '../../support/cli-in-process.ts';

export const PYTHON_SCRIPT = join(import.meta.dirname, 'act.py');
export const PYTHON_PATH = join(import.meta.dirname, '../../../../clients/python/src');
export const hasPython = spawnSync('python3', ['-c', '']).status === 0;

export interface Actions {
  /** Returns the ID of the run. @param data The path of the file for the parameter `data`. */
  submit(file: string, data?: string): Promise<string>;
  /** Returns once the run has succeeded. */
  wait(run: string): Promise<unknown>;
  logs(run: string): Promise<string[]>;
  download(run: string, directory: string): Promise<unknown>;
}

export type NewClient = (api: readonly string[], env: Record<string, string>) => Actions;

const commandLine: NewClient = (api, env) => {
  const skein = async (...argv: string[]): Promise<string> => {
    const place = { cwd: process.cwd(), env: { ...env, SKEIN_API: api.join() } };
    const { code, stdout, stderr } = await runInProcess(main, argv, place);
    assert.equal(code, 0, stderr);
    return stdout.trim();
  };
  return {
    submit: (file, data) =>
      skein('run', file, '--detach', '-o', 'name', ...(data ? ['-p', `data=${data}`] : [])),
    wait: (run) => skein('runs', 'watch', run),
    logs: async (run) => (await skein('logs', '-f', run, 'make')).split('\n'),
    download: (run, directory) => skein('runs', 'download', run, '--out', directory),
  };
};

const tasks: NewClient = (api) => {
  const skein = connect({ api });
  return {
    submit: async (file, data) => (await skein.submitFile(file, data ? { data } : {})).id,
    wait: (run) => skein.attach(run).result(),
    logs: async (run) => {
      const lines: string[] = [];
      for await (const { text } of skein.attach(run).logs()) lines.push(text);
      return lines;
    },
    download: (run, directory) => skein.attach(run).download(directory),
  };
};

const python: NewClient = (api, given) => {
  const env = { ...given, PYTHONPATH: PYTHON_PATH, SKEIN_API: api.join() };
  const act = async (...words: string[]): Promise<string> =>
    (await promisify(execFile)('python3', ['-B', PYTHON_SCRIPT, ...words], { env })).stdout.trim();
  return {
    submit: (file, data) => act('submit', file, ...(data ? [data] : [])),
    wait: (run) => act('wait', run),
    logs: async (run) => (await act('logs', run)).split('\n'),
    download: (run, directory) => act('download', run, directory),
  };
};

export const CLIENTS: Readonly<Record<string, NewClient>> = {
  'the command line': commandLine,
  'skein/tasks': tasks,
  Python: python,
};
