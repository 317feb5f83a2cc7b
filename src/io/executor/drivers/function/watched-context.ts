/** Records which members of their contexts the cached functions of this process have read. */
import { inspect } from 'node:util';
import { CONTEXT_BITS } from '../../../../core/cell/cache/context-bits.ts';
import type { EndHead } from '../../shared/messages.ts';

const bitsByMember = Object.entries({
  params: CONTEXT_BITS.params,
  needs: CONTEXT_BITS.needs,
  runName: CONTEXT_BITS.names,
  // The name of an item ends in its index.
  module: CONTEXT_BITS.names | CONTEXT_BITS.index,
  itemIndex: CONTEXT_BITS.index,
});

/** It is never reset, because a function can keep what it read for later calls. */
let read: number | undefined;

export function contextReads(): Pick<EndHead, 'read'> {
  return read === undefined ? {} : { read };
}

/** @param withheld The parameters that throw when they are read, instead of being undefined. */
export function watchContext(context: object, params: object, withheld: readonly string[]): void {
  read ??= 0;
  for (const [member, bits] of bitsByMember) {
    if (!Object.hasOwn(context, member)) continue;
    let value: unknown = Reflect.get(context, member);
    Object.defineProperty(context, member, {
      get() {
        read = (read ?? 0) | bits;
        return value;
      },
      set(next: unknown) {
        value = next;
      },
    });
  }
  Object.defineProperty(context, inspect.custom, { value: () => ({ ...context }) });
  if (withheld.length === 0) return;
  const guards = withheld.map((name) => [name, { get: () => refuse(name) }] as const);
  Object.setPrototypeOf(params, Object.defineProperties({}, Object.fromEntries(guards)));
}

function refuse(name: string): never {
  throw new Error(
    `parameter ${name} is withheld by \`cache: strict\`; name it in the module's \`env\`, as \${{ params.${name} }}`,
  );
}
