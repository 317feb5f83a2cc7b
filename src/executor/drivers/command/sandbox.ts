/**
 * Runs the shells of a module with `sandbox: true` through bubblewrap. They share the node's process
 * namespace, so they are found and killed like any command, and a step can signal the background
 * processes of an earlier one.
 */
import { dirname, join } from 'node:path';
import { findTool } from '../../capabilities/tools.ts';
import { SkeinError } from '../../../errors.ts';
import { runProgramSync } from '../../../process/run-program.ts';
import type { ExecutionDirectory } from '../../workdir/working-directory.ts';
import { asModuleSees, FIXED_PATH } from '../../shared/fixed-path.ts';
import { withTemporaryHome } from './temporary-home.ts';
import { makeModuleDirectory } from '../../workdir/isolation/hand-over.ts';
import { isIsolated } from '../../workdir/isolation/module-user.ts';

type Variables = Readonly<Record<string, string>>;

/** These variables would lead programs away from the sandbox's own /tmp. */
const TEMP_DIRECTORIES = /^(?:TMPDIR|TMP|TEMP)$/;

const ENV = '/usr/bin/env';
let envSetsSignals: boolean | undefined;

/**
 * Returns the node's environment as a sandbox sees it.
 * @param folder The directory of a command, a step or a service. They all have the same `work`.
 */
export function sandboxEnvironment(nodeEnv: Variables, folder: ExecutionDirectory): Variables {
  const kept = Object.entries(nodeEnv).filter(([name]) => !TEMP_DIRECTORIES.test(name));
  return withTemporaryHome(Object.fromEntries(kept), folder);
}

/** Returns the command line that runs `argv` in the sandbox. Throws file-system errors. */
export function sandboxArguments(
  argv: readonly string[],
  { work, fixedRoot }: ExecutionDirectory,
  node: { readonly env: Variables; readonly workDir: string },
  shareRoots: readonly string[] = [],
): string[] {
  const bwrap = findTool('bwrap', node.env['PATH'] ?? '');
  if (bwrap === undefined)
    throw new SkeinError('MODULE_SPAWN', '`sandbox` needs bubblewrap, but bwrap is not on PATH');
  const own = dirname(work);
  const tmp = join(own, 'tmp');
  makeModuleDirectory(tmp);
  const options = [
    ['--ro-bind', '/', '/'],
    // GPUs and /dev/kvm stay usable.
    ['--dev-bind', '/dev', '/dev'],
    ['--bind', '/proc', '/proc'],
    ['--bind', tmp, '/tmp'],
    ['--bind', tmp, '/var/tmp'],
    // A share may be below /tmp or /dev.
    shareRoots.flatMap((root) => ['--ro-bind', root, root]),
    // The node's directory may be below /tmp, and has links to the execution's directory.
    ['--ro-bind', node.workDir, node.workDir],
    ['--bind', own, own],
    fixedRoot === undefined ? [] : ['--bind', FIXED_PATH, FIXED_PATH],
    // Root could otherwise make the system writable again.
    process.getuid?.() === 0 && !isIsolated() ? ['--cap-drop', 'CAP_SYS_ADMIN'] : [],
    ['--chdir', asModuleSees(work, fixedRoot)],
  ].flat();
  // bubblewrap reports the shell's exit, so it must outlive the SIGTERM that their group receives.
  envSetsSignals ??= runProgramSync(ENV, '--default-signal=TERM', 'true').ok;
  return envSetsSignals
    ? [ENV, '--ignore-signal=TERM', bwrap, ...options, ENV, '--default-signal=TERM', ...argv]
    : [bwrap, ...options, ...argv];
}
