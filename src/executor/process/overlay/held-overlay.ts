/** An overlay that several programs share, such as the steps and services of one execution. */
import { close, openSync } from 'node:fs';
import { failureText, runProgram, type Program } from '../../../process/run-program.ts';
import type { OverlayKind } from '../../../ports/packages.ts';
import type { ModuleUser } from '../../shared/confinement.ts';
import { inNewOverlay, inOverlay, type OverlayPlan, type Start } from './program.ts';

const MOUNT_MS_MAX = 60_000;
/** Reports that the overlay is mounted, and lives until its standard input ends. */
const FIRST_PROCESS = { argv: ['/bin/sh', '-c', 'echo; read -r line; exit 0'], env: {}, cwd: '/' };

export interface HeldOverlay {
  /** The paths of its user namespace, if it has one, and of its mount namespace, joined by `:`. */
  readonly namespaces: string;
  /** Lets the kernel unmount the overlay once its last process has ended. */
  readonly release: () => void;
}

/** Mounts an overlay, and keeps it through open descriptors, so that a crash leaves no mount behind. */
export function holdOverlay(plan: OverlayPlan): Promise<HeldOverlay> {
  return holdNamespaces(plan.kind, (first) => inNewOverlay(first, plan));
}

/** @param inNew Makes a program start in the new namespaces. */
export async function holdNamespaces(
  kind: OverlayKind,
  inNew: (first: Start) => Start,
): Promise<HeldOverlay> {
  const names = kind === 'unprivileged' ? ['user', 'mnt'] : ['mnt'];
  const descriptors: number[] = [];
  const release = (): void => {
    for (const descriptor of descriptors.splice(0)) close(descriptor, () => undefined);
  };
  const { argv, env, cwd } = inNew(FIRST_PROCESS);
  const settled = Promise.withResolvers<void>();
  let pid = 0;
  try {
    const result = await runProgram({
      argv: [argv[0]!, ...argv.slice(1)],
      env,
      cwd,
      timeoutMs: MOUNT_MS_MAX,
      onSpawn: (spawned) => (pid = spawned),
      output(stdout) {
        stdout.on('data', () => settled.resolve()).on('close', () => settled.resolve());
        return settled.promise;
      },
      async input(stdin) {
        await settled.promise;
        try {
          for (const name of names) descriptors.push(openSync(`/proc/${pid}/ns/${name}`, 'r'));
        } finally {
          stdin.end();
        }
      },
    });
    if (!result.ok) throw new Error(failureText(result));
  } catch (error) {
    release();
    throw error;
  }
  const paths = descriptors.map((descriptor) => `/proc/${process.pid}/fd/${descriptor}`);
  return { namespaces: paths.join(':'), release };
}

/** Runs a helper program, found on PATH, in an overlay. Throws if it fails. */
export async function runInOverlay(
  { namespaces }: HeldOverlay,
  program: readonly string[],
  user: ModuleUser | undefined,
  options: Pick<Program, 'timeoutMs' | 'mode'>,
): Promise<void> {
  const start = { argv: program, env: { PATH: process.env['PATH'] ?? '' }, cwd: '/' };
  const { argv, env, cwd } = inOverlay(start, namespaces, user);
  const result = await runProgram({ ...options, argv: [argv[0]!, ...argv.slice(1)], env, cwd });
  if (!result.ok) throw new Error(failureText(result));
}
