/**
 * Remembers the latest specification of each task with its bytes. The next run of that task differs
 * only in its parameters, so nothing else is encoded or decoded again, and the two share their modules.
 */
import { isTaskModule } from '../core/cell/spec/task-modules.ts';
import type { RunSpec } from '../core/cell/spec/types.ts';
import { concatBytes, equalBytes } from '../core/lib/bytes.ts';
import { trimOldest } from '../core/lib/collections/trim-oldest.ts';
import { runToCompletion } from '../core/lib/slice.ts';
import { encodeWire } from './encoding/message-bytes.ts';
import { flat } from './encoding/reader.ts';
import { CborCursor } from './encoding/wire-cbor.ts';

const SPEC_BYTES_MAX = 64 * 1024;
const TASKS_MAX = 64;

interface Known {
  readonly spec: RunSpec;
  readonly beforeParams: Uint8Array;
  readonly afterParams: Uint8Array;
}

export class TaskSpecs {
  readonly #byName = new Map<string, Known>();

  remember(spec: RunSpec, bytes: Uint8Array): void {
    if (bytes.length > SPEC_BYTES_MAX) return;
    // What is derived from the list of a `foreach` is cached by its module, and belongs to one run.
    if (!spec.modules.every((one) => isTaskModule(one) && one.foreach === undefined)) return;
    const cursor = new CborCursor(bytes);
    const endOfNextField = (): number => {
      runToCompletion((slice) => cursor.skip(1, slice));
      return cursor.position;
    };
    cursor.list();
    // These are copies, because the bytes may be part of a large message.
    const beforeParams = new Uint8Array(bytes.subarray(0, endOfNextField()));
    const afterParams = new Uint8Array(bytes.subarray(endOfNextField()));
    this.#byName.set(spec.name, { spec, beforeParams, afterParams });
    trimOldest(this.#byName, TASKS_MAX);
  }

  /** Returns a specification whose bytes differ from these only in the parameters. */
  withSameBytes(name: string, bytes: Uint8Array, paramsEnd: number): RunSpec | undefined {
    const known = this.#byName.get(name);
    if (known === undefined) return undefined;
    const { spec, beforeParams, afterParams } = known;
    const isSame =
      equalBytes(beforeParams, bytes.subarray(0, beforeParams.length)) &&
      equalBytes(afterParams, bytes.subarray(paramsEnd));
    return isSame ? spec : undefined;
  }

  /** Returns the bytes of a specification that shares all objects but `params` with a known one. */
  encode(spec: RunSpec): Uint8Array | undefined {
    const known = this.#byName.get(spec.name);
    if (known === undefined) return undefined;
    const fields = [...Object.keys(spec), ...Object.keys(known.spec)] as (keyof RunSpec)[];
    if (fields.some((field) => field !== 'params' && spec[field] !== known.spec[field]))
      return undefined;
    return concatBytes([known.beforeParams, encodeWire(flat(spec.params)), known.afterParams]);
  }
}
