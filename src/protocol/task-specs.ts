/**
 * Remembers the latest specification of each task with its bytes. The next run of that task differs
 * only in a few fields, so nothing else is encoded or decoded again, and the two share their modules.
 */
import { isTemplate } from '../core/cell/spec/templates.ts';
import type { RunSpec } from '../core/cell/spec/types.ts';
import { concatBytes, equalBytes } from '../core/lib/bytes.ts';
import { trimOldest } from '../core/lib/collections/trim-oldest.ts';
import { runToCompletion } from '../core/lib/slice.ts';
import { encodeWire } from './encoding/message-bytes.ts';
import { flat } from './encoding/reader.ts';
import { CborCursor } from './encoding/wire-cbor.ts';

const SPEC_BYTES_MAX = 64 * 1024;
const TASKS_MAX = 64;

/** A field of a specification in which the jobs of one task differ. */
export interface OwnField {
  readonly name: keyof RunSpec;
  /** Its position in the encoded list. */
  readonly position: number;
  /** Returns its value for the wire. */
  readonly write: (spec: RunSpec) => unknown;
}

interface Known {
  readonly spec: RunSpec;
  /** The own fields that the specification has. The first is `params`. */
  readonly own: readonly OwnField[];
  /** The bytes before, between and after those fields. */
  readonly common: readonly Uint8Array[];
}

export class TaskSpecs {
  readonly #byName = new Map<string, Known>();
  readonly #fields: readonly OwnField[];

  /** @param later The own fields that follow `params`, in their order. */
  constructor(later: readonly OwnField[] = []) {
    this.#fields = [{ name: 'params', position: 1, write: ({ params }) => flat(params) }, ...later];
  }

  remember(spec: RunSpec, bytes: Uint8Array): void {
    if (bytes.length > SPEC_BYTES_MAX || !isTemplate(spec.modules)) return;
    const own = this.#fields.filter(({ name }) => spec[name] !== undefined);
    const cursor = new CborCursor(bytes);
    const skip = (count: number): number => {
      runToCompletion((slice) => cursor.skip(count, slice));
      return cursor.position;
    };
    cursor.list();
    // These are copies, because the bytes may be part of a large message.
    const common: Uint8Array[] = [];
    let [start, next] = [0, 0];
    for (const { position } of own) {
      common.push(new Uint8Array(bytes.subarray(start, skip(position - next))));
      [start, next] = [skip(1), position + 1];
    }
    common.push(new Uint8Array(bytes.subarray(start)));
    this.#byName.set(spec.name, { spec, own, common });
    trimOldest(this.#byName, TASKS_MAX);
  }

  /** Returns a specification whose bytes differ from these only in the parameters. */
  withSameBytes(name: string, bytes: Uint8Array, paramsEnd: number): RunSpec | undefined {
    const known = this.#byName.get(name);
    if (known?.own.length !== 1) return undefined;
    const [beforeParams, afterParams] = known.common as [Uint8Array, Uint8Array];
    const isSame =
      equalBytes(beforeParams, bytes.subarray(0, beforeParams.length)) &&
      equalBytes(afterParams, bytes.subarray(paramsEnd));
    return isSame ? known.spec : undefined;
  }

  /** Returns the bytes of a specification that shares all but its own fields with a known one. */
  encode(spec: RunSpec): Uint8Array | undefined {
    const known = this.#byName.get(spec.name);
    if (known === undefined || !differsOnlyInOwn(spec, known)) return undefined;
    const parts = [known.common[0]!];
    for (const [at, { write }] of known.own.entries())
      parts.push(encodeWire(write(spec)), known.common[at + 1]!);
    return concatBytes(parts);
  }
}

function differsOnlyInOwn(spec: RunSpec, known: Known): boolean {
  const names = Object.keys(spec) as (keyof RunSpec)[];
  const isOwn = (name: keyof RunSpec): boolean => known.own.some((field) => field.name === name);
  return (
    names.length === Object.keys(known.spec).length &&
    names.every(
      (name) => spec[name] !== undefined && (spec[name] === known.spec[name] || isOwn(name)),
    )
  );
}
