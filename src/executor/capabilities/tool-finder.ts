/**
 * Looks for tools repeatedly while runs require them. An unchanged executable is not probed again.
 * A tool is never executed unless its version is needed, because a pipeline may name any program,
 * including one that ignores its options.
 */
import { statSync } from 'node:fs';
import { access } from 'node:fs/promises';
import { homedir } from 'node:os';
import { normalize } from 'node:path';
import {
  absentProgram,
  ENGINE_TOOL,
  PACKAGES_TOOL,
  PROBE_FILE_PATTERN,
  SANDBOX_TOOL,
} from '../../core/cell/spec/builtin-tools.ts';
import type { WantedTool } from '../../core/lib/wanted-tool.ts';
import type { ToolFinder } from '../../ports/tools.ts';
import type { Confinement } from '../shared/confinement.ts';
import { confinementProblem, engineError, findEngine } from './container-engine.ts';
import { inParallel } from '../../io/in-parallel.ts';
import { canSandbox } from './bubblewrap.ts';
import { hasMicromamba } from './micromamba.ts';
import { probeToolVersion, findTool, isKnownTool } from './tools.ts';
import type { OnProbeError } from './probe-error.ts';

/**
 * A tool that failed its probe, such as docker without its daemon, is probed again after this long.
 */
const ASK_AGAIN_MS = 30_000;
/** The maximum number of cached probe results. This is far more than a node needs at one time. */
const ANSWERS_MAX = 1024;

interface Answer {
  /** Identifies the executable that was probed; see `identityOf`. */
  readonly identity: string;
  readonly version: string | undefined;
  readonly error: string | undefined;
  readonly askedAt: number;
}

export interface ToolFinderInit {
  /** Returns the search path, in the format of PATH. */
  readonly path: () => string;
  /** The tools named with `--tool`, which are always probed for their version. */
  readonly named: readonly string[];
  /** Returns monotonic time in ms. */
  readonly now: () => number;
  /** A container engine that cannot apply these restrictions counts as missing. Tools run as the module user. */
  readonly confinement?: Confinement;
}

export class PathToolFinder implements ToolFinder {
  readonly #init: ToolFinderInit;
  readonly #answers = new Map<string, Answer>();
  #lastFileCheck = Promise.resolve(false);

  constructor(init: ToolFinderInit) {
    this.#init = init;
  }

  find(
    tools: readonly WantedTool[],
    done: (found: ReadonlyMap<string, string>, failures: ReadonlyMap<string, string>) => void,
  ): void {
    const failures = new Map<string, string>();
    const found = new Map<string, string>();
    const look = async (tool: WantedTool): Promise<void> => {
      const version = await this.#versionOf(tool, (error) => failures.set(tool.name, error));
      if (version !== undefined) found.set(tool.name, version);
    };
    const end = (): void => done(found, failures);
    void inParallel(tools, look).then(end, end);
  }

  /**
   * Checks one file at a time, because a mount that hangs would otherwise take all the threads that
   * the node needs for its own files. Resolving `..` on the disk would reveal other directories.
   */
  #seesFile(file: string): Promise<boolean> {
    this.#lastFileCheck = this.#lastFileCheck
      .then(() => access(normalize(file)))
      .then(
        () => true,
        () => false,
      );
    return this.#lastFileCheck;
  }

  /** Returns the version of a tool, or undefined if the tool is not available. */
  async #versionOf(
    { name, withVersion }: WantedTool,
    onError: OnProbeError,
  ): Promise<string | undefined> {
    // The engine has no version, so that Docker and podman share cached results.
    if (name === ENGINE_TOOL) {
      const engine = await findEngine();
      const { confinement = { enforcesLimits: false } } = this.#init;
      const problem =
        engine === undefined ? engineError() : confinementProblem(engine, confinement);
      if (problem !== '') onError(problem);
      return engine !== undefined && problem === '' ? '' : undefined;
    }
    const path = this.#init.path();
    const program = absentProgram(name);
    if (program !== undefined) return findTool(program, path) === undefined ? '' : undefined;
    const user = this.#init.confinement?.user;
    const probeFile = PROBE_FILE_PATTERN.exec(name)?.[1]?.replace(
      /^~/,
      () => user?.home ?? homedir(),
    );
    if (probeFile !== undefined) return (await this.#seesFile(probeFile)) ? '' : undefined;
    if (name === SANDBOX_TOOL) return (await canSandbox(path, onError, user)) ? '' : undefined;
    if (name === PACKAGES_TOOL) return (await hasMicromamba(path, onError, user)) ? '' : undefined;
    const file = findTool(name, path);
    const identity = file === undefined ? '' : identityOf(file);
    if (identity === '') return undefined;
    const known = this.#answers.get(name);
    const now = this.#init.now();
    if (
      known?.identity === identity &&
      (known.version !== undefined || now - known.askedAt < ASK_AGAIN_MS)
    ) {
      if (known.error !== undefined) onError(known.error);
      return known.version;
    }
    const isNamed = this.#init.named.includes(name);
    if (!withVersion && !isNamed && !isKnownTool(name)) return '';
    let error: string | undefined;
    const version = await probeToolVersion(
      name,
      path,
      isNamed,
      (text) => onError((error = text)),
      user,
    );
    if (this.#answers.size >= ANSWERS_MAX) this.#answers.clear();
    this.#answers.set(name, { identity, version, error, askedAt: now });
    return version;
  }
}

/** Returns a string that changes when the file is updated, or '' if the file no longer exists. */
function identityOf(file: string): string {
  const found = statSync(file, { throwIfNoEntry: false });
  return found === undefined ? '' : `${file} ${found.ino} ${found.size} ${found.mtimeMs}`;
}
