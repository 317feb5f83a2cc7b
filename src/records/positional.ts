/**
 * Encodes records as lists of their fields in declaration order, for both the wire and snapshots.
 * The two formats differ in how scalar values are written and how lists are read, so each supplies
 * a `Form`. Each shape is compiled once into a pair of closures, so declarations are not
 * interpreted per message.
 */
import type {
  AddedShape,
  AnyShape,
  EitherShape,
  FieldsShape,
  Infer,
  StructShape,
  UnionShape,
  ValueShape,
} from './shape.ts';

/** The codec of a value that occupies one list element. */
export interface Item<R> {
  readonly write: (value: any) => unknown;
  readonly read: (reader: R) => any;
}

/** The codec of a record that is encoded as a list of fields. */
export interface Positional<T, R> {
  /** Returns the encoded fields of a value. */
  readonly fields: (value: T) => unknown[];
  /**
   * Reads this record's fields and leaves any further ones unread.
   * @param into The object to fill.
   * @default a new object
   */
  readonly read: (reader: R, into?: object) => T;
}

/** A cursor over a list. */
interface ListReader {
  readonly remaining: number;
  /**
   * Finishes reading.
   * @throws SkeinError if unread items remain.
   */
  end(): void;
}

/** The format-specific part of an encoding. `what` names the record in error messages. */
export interface Form<R extends ListReader> {
  readonly value: (shape: ValueShape, what: string) => Item<R>;
  /**
   * Whether the encoding of a two-variant `either` shape starts with a tag. Otherwise the variants
   * are distinguished by their number of fields.
   */
  readonly tagsVariants: boolean;
  /**
   * Reads a nested list.
   * @param countMax The maximum number of items. Omitted if the list holds the fields of a record.
   */
  readonly list: (reader: R, what: string, countMax?: number) => R;
  readonly lists: (reader: R, what: string, countMax: number) => readonly R[];
  readonly listOrNull: (reader: R, what: string) => R | null;
}

export function positional<S extends FieldsShape, R extends ListReader>(
  form: Form<R>,
  shape: S,
  what: string,
): Positional<Infer<S>, R> {
  return new Compiler(form).record(shape, what) as Positional<Infer<S>, R>;
}

/** Reads a record and checks that it takes up the whole list. */
export function readEntireList<T, R extends ListReader>(
  record: { readonly read: (reader: R) => T },
  reader: R,
): T {
  const value = record.read(reader);
  reader.end();
  return value;
}

interface NamedItem<R> extends Item<R> {
  readonly name: string;
}

/**
 * The codec of a field declared with `trailing(…)` or `added(…)`. Such fields are encoded last, and
 * absent ones at the end are omitted. Appending one therefore does not change the bytes of a record
 * that does not set it.
 */
interface LaterItem<R> extends NamedItem<R> {
  readonly since: number;
  readonly missing: unknown;
  /** Whether the field must be written. */
  readonly says: (value: unknown) => boolean;
}

function laterItem<R extends ListReader>(
  form: Form<R>,
  { since = 0, missing, omitsEmpty }: AddedShape,
  { name, write, read }: NamedItem<R>,
  what: string,
): LaterItem<R> {
  // An optional field is encoded as null or as a one-element list.
  if (missing === undefined)
    return {
      name,
      since,
      missing,
      says: (value) => value !== undefined,
      write: (value) => (value === undefined ? null : [write(value)]),
      read: (reader) => {
        const one = form.listOrNull(reader, what);
        return one === null ? undefined : readEntireList({ read }, one);
      },
    };
  return {
    name,
    since,
    missing,
    says: (value) => value !== undefined && !(omitsEmpty && (value as unknown[]).length === 0),
    write: (value) => write(value === undefined ? missing : value),
    read,
  };
}

class Compiler<R extends ListReader> {
  readonly #form: Form<R>;

  constructor(form: Form<R>) {
    this.#form = form;
  }

  record(shape: FieldsShape, what: string): Positional<any, R> {
    switch (shape.kind) {
      case 'struct':
        return shape.spread === undefined
          ? this.#struct(shape, what)
          : this.#spread(shape, shape.spread, what);
      case 'union':
        return this.#union(shape, what);
      case 'either':
        return this.#either(shape, what);
    }
  }

  #item(shape: AnyShape, what: string): Item<R> {
    const form = this.#form;
    switch (shape.kind) {
      case 'mark': {
        const { write, read } = form.value({ kind: 'flag' }, what);
        return {
          write: (value) => write(value === true),
          read: (reader) => (read(reader) === true ? true : undefined),
        };
      }
      case 'list': {
        const item = this.record(shape.item, what);
        return {
          write: (value: readonly unknown[]) => value.map(item.fields),
          read: (reader) =>
            form.lists(reader, what, shape.countMax).map((one) => readEntireList(item, one)),
        };
      }
      case 'values': {
        const { write, read } = form.value(shape.item, what);
        return {
          write: (value: readonly unknown[]) => value.map(write),
          read: (reader) => {
            const items = form.list(reader, what, shape.countMax);
            const out: unknown[] = [];
            while (items.remaining > 0) out.push(read(items));
            return out;
          },
        };
      }
      case 'optional': {
        const record = this.record(shape.shape, what);
        return {
          write: (value) => (value === shape.absent ? null : record.fields(value)),
          read: (reader) => {
            const fields = form.listOrNull(reader, what);
            return fields === null ? shape.absent : readEntireList(record, fields);
          },
        };
      }
      case 'added':
        return this.#item(shape.shape, what);
      case 'struct':
      case 'union':
      case 'either': {
        const record = this.record(shape, what);
        return {
          write: record.fields,
          read: (reader) => readEntireList(record, form.list(reader, what)),
        };
      }
      default:
        return form.value(shape, what);
    }
  }

  #struct(shape: StructShape, what: string): Positional<any, R> {
    const base: NamedItem<R>[] = [];
    const later: LaterItem<R>[] = [];
    for (const [name, field] of Object.entries(shape.fields)) {
      const item = { name, ...this.#item(field, `${what}, ${name}`) };
      if (field.kind !== 'added') base.push(item);
      else later.push(laterItem(this.#form, field, item, what));
    }
    // New fields come last, wherever they are declared. A struct may embed another struct's fields,
    // and that struct may gain new ones.
    later.sort((a, b) => a.since - b.since);
    const positions = new Map(later.map(({ name }, position) => [name, position]));
    return {
      fields: (value: Record<string, unknown>) => {
        const out: unknown[] = [];
        for (const { name, write } of base) out.push(write(value[name]));
        if (later.length === 0) return out;
        // Most added fields are absent, and looking up an absent property is slow.
        let last = -1;
        for (const name in value) {
          const position = positions.get(name) ?? -1;
          if (position > last && later[position]!.says(value[name])) last = position;
        }
        for (let i = 0; i <= last; i++) out.push(later[i]!.write(value[later[i]!.name]));
        return out;
      },
      read: (reader, into = {}) => {
        const value = into as Record<string, unknown>;
        for (const { name, read } of base) {
          const field: unknown = read(reader);
          if (field !== undefined) value[name] = field;
        }
        for (const { name, read, missing } of later) {
          const field: unknown = reader.remaining === 0 ? missing : read(reader);
          if (field !== undefined) value[name] = field;
        }
        return value;
      },
    };
  }

  /**
   * Encodes a struct whose union field is flattened into it (see `StructShape.spread`). The union's
   * tag comes first, then the struct's other fields, then the union's fields.
   */
  #spread({ fields }: StructShape, name: string, what: string): Positional<any, R> {
    const { [name]: inner, ...others } = fields;
    if (inner?.kind !== 'union' || Object.values(others).some(({ kind }) => kind === 'added'))
      throw new TypeError(
        `${name} cannot be spread: it must be a union in a struct without added fields`,
      );
    const { type, variants } = this.#variants(inner, what);
    const rest = this.#struct({ kind: 'struct', fields: others }, what);
    return {
      fields: (value) => {
        const { type: word } = value[name] as { readonly type: string };
        return [
          type.write(word),
          ...rest.fields(value),
          ...variants.get(word)!.fields(value[name]),
        ];
      },
      read: (reader) => {
        const word = type.read(reader) as string;
        const head = rest.read(reader);
        return { [name]: variants.get(word)!.read(reader, { type: word }), ...head };
      },
    };
  }

  #union(shape: UnionShape, what: string): Positional<any, R> {
    const { type, variants } = this.#variants(shape, what);
    return {
      fields: (value) => [type.write(value.type), ...variants.get(value.type)!.fields(value)],
      read: (reader) => {
        const word = type.read(reader) as string;
        return variants.get(word)!.read(reader, { type: word });
      },
    };
  }

  #variants(
    { variants }: UnionShape,
    what: string,
  ): { readonly type: Item<R>; readonly variants: ReadonlyMap<string, Positional<any, R>> } {
    return {
      type: this.#form.value({ kind: 'choice', words: Object.keys(variants) }, what),
      variants: new Map(
        Object.entries(variants).map(([type, shape]) => [
          type,
          this.record(shape, `${what}, ${type}`),
        ]),
      ),
    };
  }

  #either({ key, words, shapes }: EitherShape, what: string): Positional<any, R> {
    const [first, second] = [this.record(shapes[0], what), this.record(shapes[1], what)];
    if (!this.#form.tagsVariants) {
      const firstLength = Object.keys(shapes[0].fields).length;
      return {
        fields: (value) => (key in value ? first : second).fields(value),
        read: (reader) => (reader.remaining === firstLength ? first : second).read(reader),
      };
    }
    const word = this.#form.value({ kind: 'choice', words }, what);
    return {
      fields: (value) =>
        key in value
          ? [word.write(words[0]), ...first.fields(value)]
          : [word.write(words[1]), ...second.fields(value)],
      read: (reader) => (word.read(reader) === words[0] ? first : second).read(reader),
    };
  }
}
