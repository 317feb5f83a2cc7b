/**
 * Restarts the program with a Node.js that was installed with or for Skein, if the current one is too
 * old. This file runs on the old version, so it must not use features newer than Node.js 18.
 */
import { spawn } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { constants, homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { nodeProblem } from '../node-version.ts';

/** The environment variable that marks a process as started by this wrapper. */
export const WRAPPED_VARIABLE = 'SKEIN_REEXECUTED';

const USAGE_EXIT_CODE = 2;
const forwarded = [
  'SIGINT',
  'SIGTERM',
  'SIGHUP',
  'SIGQUIT',
  'SIGUSR1',
  'SIGUSR2',
  'SIGBREAK',
] as const;

interface ReexecuteInit {
  readonly script: string;
  readonly argv: readonly string[];
  /** The message that explains why the current Node.js is not supported. */
  readonly problem: string;
}

/**
 * Starts the program as a child process, forwards signals to it, and exits with its exit code or
 * signal.
 */
export function reexecute({ script, argv, problem }: ReexecuteInit): void {
  const binary =
    process.env[WRAPPED_VARIABLE] === undefined
      ? (bundledNode(script) ?? bundledNode(join(privatePrefix(), 'package.json')))
      : undefined;
  if (binary === undefined) {
    process.stderr.write(
      `${problem}: upgrade Node.js, or install a copy that only Skein uses with: ${installCommand()}\n`,
    );
    process.exit(USAGE_EXIT_CODE);
  }
  // The IPC channel closes when this process dies, even from SIGKILL, which makes the child exit
  // too.
  const child = spawn(binary, [...process.execArgv, script, ...argv], {
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
    env: { ...process.env, [WRAPPED_VARIABLE]: '1' },
  });
  const signals = forwarded.filter((signal) => signal in constants.signals);
  for (const signal of signals) process.on(signal, () => child.kill(signal));
  child.on('error', (error) => {
    process.stderr.write(`skein could not start ${binary}: ${error.message}\n`);
    process.exit(USAGE_EXIT_CODE);
  });
  child.on('exit', (code, signal) => {
    if (signal === null) process.exit(code ?? 1);
    for (const other of signals) process.removeAllListeners(other);
    process.kill(process.pid, signal);
  });
}

/**
 * Returns the directory for a Node.js that only Skein uses. It is outside the package, where npm
 * would also install Skein's development dependencies, and where an upgrade would delete it.
 */
function privatePrefix(): string {
  const data = process.env['XDG_DATA_HOME'] ?? '';
  return resolve(data === '' ? join(homedir(), '.local', 'share') : data, 'skein-node');
}

/**
 * Returns the command that installs Node.js into `privatePrefix()`. It names this platform's package,
 * because the package `node` needs an install script, which npm may be configured not to run.
 */
function installCommand(): string {
  const { platform, arch } = process;
  const family = platform === 'darwin' && arch === 'arm64' ? 'node-bin' : 'node';
  const processor = arch === 'arm' ? 'armv7l' : arch;
  const name = `${family}-${platform === 'win32' ? 'win' : platform}-${processor}`;
  const prefix = privatePrefix();
  const quoted = platform === 'win32' ? `"${prefix}"` : `'${prefix.replaceAll("'", "'\\''")}'`;
  return `npm install --prefix ${/^[\w./-]+$/.test(prefix) ? prefix : quoted} node@npm:${name}@24`;
}

/**
 * Returns the path of the Node.js binary from the npm package `node`, if that version is recent
 * enough. Resolving it as a module also works when Skein is installed as a dependency.
 * @param from The file from which the package is resolved. It need not exist.
 */
function bundledNode(from: string): string | undefined {
  try {
    const manifest = createRequire(from).resolve('node/package.json');
    const { version } = JSON.parse(readFileSync(manifest, 'utf8')) as { version: string };
    const binary = join(
      dirname(manifest),
      'bin',
      process.platform === 'win32' ? 'node.exe' : 'node',
    );
    return nodeProblem(version) === '' && existsSync(binary) ? binary : undefined;
  } catch {
    // The package `node` is not installed.
    return undefined;
  }
}
