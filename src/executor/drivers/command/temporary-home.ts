/** Gives the shells of one execution a home directory that is deleted with the execution. */
import { temporaryHomeOf, type ExecutionDirectory } from '../../workdir/working-directory.ts';
import { makeModuleDirectory } from '../../workdir/isolation/hand-over.ts';

type Variables = Readonly<Record<string, string>>;

/** These variables would lead programs back to the directories of the node's user. */
const USER_DIRECTORIES = /^(?:XDG_[A-Z]+_HOME|XDG_RUNTIME_DIR)$/;

/**
 * Creates the directory, and returns the node's environment with it. Throws file-system errors.
 * @param folder The directory of a command, a step or a service. They all have the same `work`.
 */
export function withTemporaryHome(nodeEnv: Variables, folder: ExecutionDirectory): Variables {
  const home = temporaryHomeOf(folder);
  makeModuleDirectory(home);
  const kept = Object.entries(nodeEnv).filter(([name]) => !USER_DIRECTORIES.test(name));
  return {
    ...Object.fromEntries(kept),
    HOME: home,
    ...(process.platform === 'win32' && { USERPROFILE: home }),
  };
}
