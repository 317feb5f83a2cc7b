/** A directory in which a user types shell commands that call the built `skein`. */
import type { ChildProcess } from 'node:child_process';
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { cacheRoot } from '../../../src/io/paths.ts';
import { plainEnvironment } from '../../support/environment.ts';
import type { Cluster } from './cluster.ts';
import { script, spawnTied } from './test-node.ts';

export interface Finished {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Links a new cache to the code that test nodes and other commands have already compiled. */
function shareCompiledCode(cache: string): void {
  const compiled = join(cacheRoot(plainEnvironment()), 'compiled');
  if (!existsSync(compiled)) return;
  mkdirSync(cache, { recursive: true, mode: 0o700 });
  symlinkSync(compiled, join(cache, 'compiled'));
}

export class Workspace {
  /** The current directory. Its parent belongs to this workspace too. */
  readonly cwd: string;
  readonly env: Record<string, string>;

  constructor(cluster: Cluster, files: Readonly<Record<string, string | Buffer>> = {}) {
    const root = mkdtempSync(join(cluster.root, 'user-'));
    this.cwd = join(root, 'home', 'project');
    for (const directory of [this.cwd, join(root, 'bin'), join(root, 'tmp')])
      mkdirSync(directory, { recursive: true });
    const launcher = `#!/bin/sh\nexec '${process.execPath}' '${script}' "$@"\n`;
    writeFileSync(join(root, 'bin', 'skein'), launcher, { mode: 0o755 });
    this.env = {
      ...cluster.environmentOf('user'),
      PATH: `${join(root, 'bin')}:/usr/bin:/bin`,
      TMPDIR: join(root, 'tmp'),
      XDG_CACHE_HOME: join(root, 'cache'),
    };
    shareCompiledCode(cacheRoot(this.env));
    for (const [name, content] of Object.entries(files)) {
      mkdirSync(dirname(join(this.cwd, name)), { recursive: true });
      writeFileSync(join(this.cwd, name), content);
    }
  }

  /** @param command Shell code. It should begin with `exec` if the test sends it signals. */
  start(command: string): { readonly child: ChildProcess; readonly done: Promise<Finished> } {
    const child = spawnTied('/bin/sh', ['-c', `cd "$0" && ${command}`, this.cwd], this.env);
    const streams = { stdout: '', stderr: '' };
    for (const name of ['stdout', 'stderr'] as const)
      child[name]!.setEncoding('utf8').on('data', (text: string) => (streams[name] += text));
    const done = new Promise<Finished>((resolve) => {
      child.once('close', (code) => resolve({ code, ...streams }));
    });
    return { child, done };
  }

  run(command: string): Promise<Finished> {
    return this.start(command).done;
  }

  read(name: string): string {
    return readFileSync(join(this.cwd, name), 'utf8');
  }

  find(pattern: string): string[] {
    return globSync(pattern, { cwd: this.cwd }).sort();
  }
}
