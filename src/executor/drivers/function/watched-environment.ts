/**
 * Records which environment variables a bundle reads while it loads. Loading continues in start-up
 * work that nothing awaits, and in the modules that a function imports later.
 */
import type * as ChildProcesses from 'node:child_process';
import { hash } from 'node:crypto';
import { createRequire, syncBuiltinESMExports } from 'node:module';
import * as util from 'node:util';
import { keepCloneable } from './cloneable-proxy.ts';
import { callOrigins } from './unhandled.ts';

/** Matches the functions in which esbuild or Node.js runs the top level of a module. */
const LOADS_MODULE = /^(?:__init|__require\d*|.+\.[cm]?[jt]sx?)$/;
const FRAMES_MAX = 100;

export class WatchedEnvironment {
  readonly #real = process.env;
  readonly #proxy: NodeJS.ProcessEnv;
  readonly #names: readonly string[];
  readonly #report: (digests: Readonly<Record<string, string>>) => void;
  /** The digests of the values that loading has read, or may have read. */
  readonly #digests = new Map<string, string>();
  #undos: readonly (() => void)[] | undefined;

  /** @param report Receives all those digests after loading, and whenever one is added later. */
  constructor(
    names: readonly string[],
    report: (digests: Readonly<Record<string, string>>) => void,
  ) {
    this.#names = names;
    this.#report = report;
    this.#proxy = recordingProxy(this.#real, names, (name) => this.#onRead(name));
    process.env = this.#proxy;
    keepCloneable(this.#proxy);
    // Child processes, addons and worker threads get the variables in native code, past the proxy.
    const readAll = (): void => names.forEach((name) => this.#onRead(name));
    const children = createRequire(process.execPath)('node:child_process') as typeof ChildProcesses;
    process.on('worker', readAll);
    this.#undos = [
      () => process.off('worker', readAll),
      beforeCalls(process, 'dlopen', readAll),
      beforeCalls(children.ChildProcess.prototype, 'spawn', readAll),
      ...['spawnSync', 'execSync', 'execFileSync'].map((name) =>
        beforeCalls(children, name, readAll),
      ),
    ];
    // This covers named imports of `env` and of those functions.
    syncBuiltinESMExports();
  }

  /** Call this once the bundle has been imported. */
  loaded(): void {
    for (const undo of this.#undos ?? []) undo();
    this.#undos = undefined;
    this.#report(Object.fromEntries(this.#digests));
  }

  /** Returns the variables for reads that are not the bundle's. */
  unwatched(): NodeJS.ProcessEnv {
    return process.env === this.#proxy ? this.#real : process.env;
  }

  #onRead(given: string | symbol): void {
    // Windows ignores the case of names.
    const upperCase = String(given).toUpperCase();
    for (const name of this.#names) {
      if (name.toUpperCase() !== upperCase || this.#digests.has(name)) continue;
      const isImporting = this.#undos !== undefined;
      if (!isImporting && callOrigins.getStore() !== undefined && !isLoadingModule()) continue;
      this.#digests.set(name, hash('sha256', this.#real[name] ?? ''));
      if (!isImporting) this.#report(Object.fromEntries(this.#digests));
    }
  }
}

function isLoadingModule(): boolean {
  return util
    .getCallSites(FRAMES_MAX, { sourceMap: false })
    .some(
      ({ functionName, scriptName }) =>
        LOADS_MODULE.test(functionName) || scriptName.startsWith('node:internal/modules/'),
    );
}

function recordingProxy(
  real: NodeJS.ProcessEnv,
  names: readonly string[],
  onRead: (name: string | symbol) => void,
): NodeJS.ProcessEnv {
  let listed = new Set<string | symbol>();
  const get = (name: string | symbol): unknown => {
    onRead(name);
    return Reflect.get(real, name);
  };
  return new Proxy(real, {
    get: (_, name) => get(name),
    set: (_, name, value) => Reflect.set(real, name, value),
    ownKeys() {
      listed = new Set(names);
      return Reflect.ownKeys(real);
    },
    getOwnPropertyDescriptor(_, name) {
      // Packages such as `debug` list all names. That requests each descriptor, but reads no value.
      if (listed.delete(name) && name in real)
        return { get: () => get(name), enumerable: true, configurable: true };
      onRead(name);
      return Reflect.getOwnPropertyDescriptor(real, name);
    },
  });
}

/** Makes a method call `listener` first. Returns a function that undoes this. */
function beforeCalls(target: object, name: string, listener: () => void): () => void {
  const watched = new Proxy(Reflect.get(target, name) as () => unknown, {
    apply(method, self, args) {
      listener();
      return Reflect.apply(method, self, args);
    },
  });
  return replace(target, name, watched);
}

/** Sets a property. Returns a function that undoes this, unless the bundle has set it too. */
function replace(target: object, name: string, value: unknown): () => void {
  const before: unknown = Reflect.get(target, name);
  Reflect.set(target, name, value);
  return () => {
    if (Reflect.get(target, name) === value) Reflect.set(target, name, before);
  };
}
