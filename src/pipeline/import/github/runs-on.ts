/** Translates a job's `runs-on` into node requirements. */
import { hasExpression } from '../../expressions/syntax.ts';
import { at, itemsOf, textOf, textsOf, type YamlValue } from '../yaml-access.ts';
import type { InputNode } from '../../text/input.ts';
import type { Notes } from '../notes.ts';

export interface RunsOn {
  readonly requires: { readonly [key: string]: YamlValue };
  readonly comments: readonly string[];
  /** The expression that replaces `runner.os`, or undefined if the operating system is unknown. */
  readonly runnerOs: string | undefined;
  /**
   * How many of the job's matrix combinations run on Windows, where the default shell is
   * PowerShell.
   */
  readonly windows: 'all' | 'some' | 'none';
}

const namesOfSystems: Readonly<Record<string, string>> = {
  linux: "'Linux'",
  darwin: "'macOS'",
  win32: "'Windows'",
};

export function readRunsOn(job: InputNode, notes: Notes): RunsOn {
  const node = at(job, 'runs-on');
  if (node === undefined)
    return { requires: {}, comments: [], runnerOs: undefined, windows: 'none' };
  const written =
    node.kind === 'map'
      ? [...textsOf(at(node, 'labels')), ...textsOf(at(node, 'group'))]
      : textsOf(node);
  const key = /^\$\{\{\s*matrix\.([\w-]+)\s*\}\}$/.exec(written[0] ?? '')?.[1];
  if (key !== undefined && written.length === 1) return ofMatrix(key, job);
  const requires: { os?: string; arch?: string; labels?: string[] } = {};
  const comments: string[] = [];
  for (const label of written) {
    const lower = label.toLowerCase();
    const os = /^(?:ubuntu|linux|macos|windows)/.exec(lower)?.[0];
    if (hasExpression(label))
      comments.push(
        notes.add(
          node,
          `\`runs-on: ${label}\` cannot be converted`,
          'list the node requirements under `requires`',
        ),
      );
    else if (os !== undefined) {
      requires.os = os === 'macos' ? 'darwin' : os === 'windows' ? 'win32' : 'linux';
      if (/-arm(?:64)?$/.test(lower)) requires.arch = 'arm64';
    } else if (/^(?:x64|arm64)$/.test(lower)) requires.arch = lower;
    else if (lower !== 'self-hosted') (requires.labels ??= []).push(label);
  }
  return {
    requires,
    comments,
    runnerOs: namesOfSystems[requires.os ?? ''],
    windows: requires.os === 'win32' ? 'all' : 'none',
  };
}

function ofMatrix(key: string, job: InputNode): RunsOn {
  const matrix = at(job, 'strategy', 'matrix');
  const values = [
    ...itemsOf(at(matrix, key)),
    ...itemsOf(at(matrix, 'include')).flatMap((each) => at(each, key) ?? []),
  ].map((value) => textOf(value) ?? '');
  const name = `matrix.${key}`;
  const choice = (windows: string, mac: string, linux: string): string =>
    `startsWith(${name}, 'windows') && '${windows}' || startsWith(${name}, 'macos') && '${mac}' || '${linux}'`;
  const isWindows = (value: string): boolean => /^windows/i.test(value);
  const isAll = values.length > 0 && values.every(isWindows);
  const isPlain = values.length > 0 && values.every((value) => /^(?:ubuntu|linux)/i.test(value));
  return {
    requires: { os: isPlain ? 'linux' : `\${{ ${choice('win32', 'darwin', 'linux')} }}` },
    comments: [],
    runnerOs: isPlain ? "'Linux'" : `(${choice('Windows', 'macOS', 'Linux')})`,
    windows: isAll ? 'all' : values.some(isWindows) ? 'some' : 'none',
  };
}
