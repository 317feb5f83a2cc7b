/** Records which environment variables a bundle reads while it loads. */
import type * as ChildProcesses from 'node:child_process';
import { createRequire, syncBuiltinESMExports } from 'node:module';

/**
 * Starts to watch these variables. Returns a function that stops watching, and returns those that
 * were read or may have been.
 */
export function watchEnvironment(names: readonly string[]): () => string[] {
  const real = process.env;
  const read = new Set<string | symbol>();
  const readAll = (): void => names.forEach((name) => read.add(name));
  const proxy = recordingProxy(real, names, read);
  // Child processes, addons and worker threads get the variables in native code, past the proxy.
  const children = createRequire(process.execPath)('node:child_process') as typeof ChildProcesses;
  const undos = [
    replace(process, 'env', proxy),
    beforeCalls(process, 'dlopen', readAll),
    beforeCalls(children.ChildProcess.prototype, 'spawn', readAll),
    ...['spawnSync', 'execSync', 'execFileSync'].map((name) =>
      beforeCalls(children, name, readAll),
    ),
  ];
  process.on('worker', readAll);
  // This covers named imports, such as `import { env } from 'node:process'`.
  syncBuiltinESMExports();
  keepCloneable(proxy);
  return () => {
    for (const undo of undos) undo();
    process.off('worker', readAll);
    // Windows ignores the case of names.
    const readNames = new Set(Array.from(read, (name) => String(name).toUpperCase()));
    return names.filter((name) => readNames.has(name.toUpperCase()));
  };
}

/** The bundle may keep the proxy, so it always forwards to `real`. */
function recordingProxy(
  real: NodeJS.ProcessEnv,
  names: readonly string[],
  read: Set<string | symbol>,
): NodeJS.ProcessEnv {
  let listed = new Set<string | symbol>();
  const get = (name: string | symbol): unknown => {
    read.add(name);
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
      read.add(name);
      return Reflect.getOwnPropertyDescriptor(real, name);
    },
  });
}

/** `structuredClone` accepts the real `process.env`, but no proxy. */
function keepCloneable(proxy: NodeJS.ProcessEnv): void {
  const clone = structuredClone;
  globalThis.structuredClone = (value, options) =>
    clone(value === proxy ? { ...value } : value, options);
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
