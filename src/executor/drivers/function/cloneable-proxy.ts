/** The real `process.env` can be cloned, as in the `workerData` of a thread, but a proxy for it cannot. */
import { MessagePort } from 'node:worker_threads';

/** Makes `structuredClone` and messages to threads clone a copy of `proxy` in its place. */
export function keepCloneable(proxy: object): void {
  for (const [target, name] of [
    [globalThis, 'structuredClone'],
    [MessagePort.prototype, 'postMessage'],
  ] as const) {
    const patched = new Proxy(Reflect.get(target, name) as () => unknown, {
      apply(clone, self, args: unknown[]) {
        try {
          return Reflect.apply(clone, self, args);
        } catch (error) {
          if ((error as Error | undefined)?.name !== 'DataCloneError') throw error;
          const copies = new Map<unknown, unknown>([[proxy, { ...proxy }]]);
          return Reflect.apply(clone, self, args.with(0, copyOf(args[0], copies)));
        }
      },
    });
    Reflect.set(target, name, patched);
  }
}

/** Copies the arrays and ordinary objects in a value, apart from those that have a copy already. */
function copyOf(value: unknown, copies: Map<unknown, unknown>): unknown {
  if (copies.has(value)) return copies.get(value);
  if (typeof value !== 'object' || value === null) return value;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (!Array.isArray(value) && prototype !== Object.prototype && prototype !== null) return value;
  const copy = Array.isArray(value) ? [] : {};
  copies.set(value, copy);
  for (const [key, field] of Object.entries(value)) Reflect.set(copy, key, copyOf(field, copies));
  return copy;
}
