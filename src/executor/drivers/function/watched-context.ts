/** Records what the cached functions and the items of this process have read from their contexts. */
import { inspect } from 'node:util';
import { CONTEXT_BITS } from '../../../core/cell/cache/context-bits.ts';
import type { EndHead } from '../../shared/messages.ts';
import type { CachedCall } from './messages.ts';

const bitsByMember = Object.entries({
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

export function watchContext(context: object): void {
  watch(context, bitsByMember);
}

function watch(target: object, members: readonly (readonly [name: string, bits: number])[]): void {
  read ??= 0;
  for (const [member, bits] of members) {
    const own = Object.getOwnPropertyDescriptor(target, member);
    if (own === undefined) continue;
    let valueOf = (): unknown => own.get?.() ?? own.value;
    Object.defineProperty(target, member, {
      get() {
        read = (read ?? 0) | bits;
        return valueOf();
      },
      set: (next: unknown) => {
        valueOf = () => next;
      },
    });
  }
  Object.defineProperty(target, inspect.custom, { value: () => ({ ...target }) });
}

/** Also makes withheld parameters throw when they are read, instead of being undefined. */
export function watchParams(params: object, { watched, withheld }: CachedCall): void {
  if (watched.length > 0)
    watch(
      params,
      watched.map((name) => [name, CONTEXT_BITS.params]),
    );
  if (withheld.length === 0) return;
  const guards = withheld.map((name) => [name, { get: () => refuse(name) }] as const);
  Object.setPrototypeOf(params, Object.defineProperties({}, Object.fromEntries(guards)));
}

function refuse(name: string): never {
  throw new Error(
    `parameter ${name} is withheld by \`cache: strict\`; name it in the module's \`env\`, as \${{ params.${name} }}`,
  );
}
