/** Detects installed tools and their versions by running them, in parallel and once per process. */
import { accessSync, constants } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, isAbsolute, join } from 'node:path';
import { asUser } from '../process/module-spawner.ts';
import type { ModuleUser } from '../shared/confinement.ts';
import { baseEnvironment, environmentOfUser } from '../shared/environment.ts';
import { invocationOf, programFileNames, searchDirectories } from '../shared/search-path.ts';
import { failureText, runProgram } from '../../process/run-program.ts';
import { probeError, type OnProbeError } from './probe-error.ts';

/**
 * Every node looks for these tools at startup. It looks for other tools only if they are named with
 * `--tool NAME` or required by a run.
 */
export const standardTools = [
  'node',
  'python3',
  'git',
  'docker',
  'ffmpeg',
  'gcc',
  'make',
  'go',
  'java',
  'dotnet',
  'cargo',
] as const;

/** The maximum number of tools that one node probes. */
export const TOOLS_MAX = 256;
/** A tool that does not respond within this time counts as unavailable. */
const PROBE_MS = 5_000;
const ANSWER_BYTES_MAX = 64 * 1024;
const VERSION_LENGTH_MAX = 64;

/** The arguments that print the version, for tools that do not use `--version`. */
const questions: Readonly<Record<string, readonly (readonly string[])[]>> = {
  // Query the daemon, because the client alone cannot run containers.
  docker: [['version', '--format', '{{.Server.Version}}']],
  ffmpeg: [['-version']],
  ffprobe: [['-version']],
  // `gcc --version` may print the version of the toolchain first.
  gcc: [['-dumpfullversion', '-dumpversion'], ['-dumpversion']],
  go: [['version']],
  java: [['-version']],
  kubectl: [['version', '--client']],
  openssl: [['version']],
};

/**
 * The default arguments for printing a tool's version. The argument `version`, without dashes, is
 * tried only for tools named with `--tool`, because other programs may treat it as a file name.
 */
const usualQuestions = [['--version'], ['-version']] as const;

/**
 * Apple ships these tools as stubs, which open a dialog if the developer tools are not installed.
 */
const appleStubs: ReadonlySet<string> = new Set(['git', 'gcc', 'make', 'python3', 'clang', 'cc']);

const probed = new Map<string, Promise<string | undefined>>();
const probeErrors = new Map<string, string>();

/**
 * Returns the version of each available tool by name. The version is '' if the tool does not report
 * one.
 */
export async function probeTools(
  names: Iterable<string>,
  onError: (name: string, error: string) => void,
  user?: ModuleUser,
): Promise<Record<string, string>> {
  const asked = [...new Set(names)].slice(0, TOOLS_MAX).sort();
  const versions = await Promise.all(asked.map((name) => probeTool(name, user)));
  for (const name of asked) {
    const error = probeErrors.get(keyOf(name, user));
    if (error !== undefined) onError(name, error);
  }
  return Object.fromEntries(
    asked.flatMap((name, index) =>
      versions[index] === undefined ? [] : [[name, versions[index]]],
    ),
  );
}

function keyOf(name: string, user: ModuleUser | undefined): string {
  return `${name} ${user?.uid ?? ''}`;
}

function probeTool(name: string, user: ModuleUser | undefined): Promise<string | undefined> {
  const key = keyOf(name, user);
  let answer = probed.get(key);
  if (answer === undefined) {
    const record = (error: string): unknown => probeErrors.set(key, error);
    answer = probeToolVersion(name, process.env['PATH'] ?? '', true, record, user);
    if (probed.size < TOOLS_MAX) probed.set(key, answer);
  }
  return answer;
}

/**
 * Runs a tool to get its version.
 * @param path The search path, in the format of PATH.
 * @param isNamed Whether the tool was named with `--tool`.
 * @param user The module user, who runs the tool. A pipeline chooses the tool, and modules can
 * leave files that it would load.
 * @returns Undefined if the tool is not on the path, fails or times out.
 */
export async function probeToolVersion(
  name: string,
  path: string,
  isNamed = true,
  onError?: OnProbeError,
  user?: ModuleUser,
): Promise<string | undefined> {
  const file = findTool(name, path);
  if (file === undefined) return undefined;
  if (
    process.platform === 'darwin' &&
    file.startsWith('/usr/bin/') &&
    appleStubs.has(name) &&
    (await runProbe('/usr/bin/xcode-select', ['-p'])) === undefined
  ) {
    onError?.(`${name} needs Apple's developer tools (run xcode-select --install)`);
    return undefined;
  }
  const errors: string[] = [];
  for (const question of questions[name] ?? [
    ...usualQuestions,
    ...(isNamed ? [['version']] : []),
  ]) {
    const answer = await runProbe(file, question, PROBE_MS, (error) => errors.push(error), user);
    if (answer !== undefined) return parseVersion(answer);
  }
  // An unknown tool counts as available even if it has no version option.
  if (!isKnownTool(name)) return '';
  if (errors[0] !== undefined) onError?.(errors[0]);
  return undefined;
}

/**
 * Returns the first version number in `text`, or ''. For example, `1.8.0_392` gives `1.8.0` and
 * `go1.22rc1` gives `1.22`.
 */
export function parseVersion(text: string): string {
  const dotted = /(?<![\d.])\d{1,9}(?:\.\d{1,9}){1,3}/.exec(text);
  // A number without dots counts only where it looks like a version: `17`, `v24`, `version 7`.
  const lone = dotted ?? /(?:^|version[ "]+|\bv)(\d{1,9})(?![\w.-])/im.exec(text);
  return (lone?.[1] ?? lone?.[0] ?? '').slice(0, VERSION_LENGTH_MAX);
}

/**
 * Returns whether Skein knows how to probe a tool. Such a tool counts as available only if the
 * probe succeeds.
 */
export function isKnownTool(name: string): boolean {
  return Object.hasOwn(questions, name) || (standardTools as readonly string[]).includes(name);
}

export function findTool(name: string, path: string): string | undefined {
  if (!/^[\w.+-]+$/.test(name)) return undefined;
  for (const folder of searchDirectories(path)) {
    for (const fileName of programFileNames(name)) {
      const file = join(folder, fileName);
      try {
        accessSync(file, constants.X_OK);
        return file;
      } catch {
        // Try the next directory.
      }
    }
  }
  return undefined;
}

/** Runs a program and returns its stdout and stderr, or undefined if it fails or times out. */
export async function runProbe(
  file: string,
  args: readonly string[],
  timeoutMs = PROBE_MS,
  onError?: OnProbeError,
  user?: ModuleUser,
): Promise<string | undefined> {
  const { ok, output } = await probeOutput(file, args, timeoutMs, onError, user);
  return ok ? output : undefined;
}

/** Runs a program and returns its stdout and stderr, even if it fails. */
export async function probeOutput(
  file: string,
  args: readonly string[],
  timeoutMs: number,
  onError?: OnProbeError,
  user?: ModuleUser,
): Promise<{ readonly ok: boolean; readonly output: string }> {
  // Starting a program that does not exist costs a fork of this process.
  const path = process.env['PATH'];
  if (basename(file) === file && path !== undefined && findTool(file, path) === undefined)
    return { ok: false, output: '' };
  const start = invocationOf(file, args);
  const result = await runProgram({
    argv: asUser(user, [start.file, ...start.args]),
    windowsVerbatimArguments: start.windowsVerbatimArguments,
    cwd: user === undefined ? tmpdir() : '/',
    env: { ...environmentOfUser(baseEnvironment(process.env), user), LC_ALL: 'C' },
    stdoutLengthMax: ANSWER_BYTES_MAX,
    timeoutMs,
  });
  const { ok, end, stdout, stderr } = result;
  const output = `${stdout}\n${stderr}`.trim();
  if (ok) return { ok, output };
  const report = (reason: string): void => onError?.(probeError(file, reason));
  if (end === 'timeout') report(`no answer within ${timeoutMs / 1000} s`);
  else if (end !== 'missing') report(stderr.trim() || stdout.trim() || failureText(result));
  else if (isAbsolute(file)) report('its interpreter or loader does not exist (ENOENT)');
  return { ok, output };
}
