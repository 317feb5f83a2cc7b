/** Parses one module of a pipeline file by calling the reader of each key (see `fields/module`). */
import { extractDeferred } from '../fields/module/deferred-values.ts';
import type { Reading, EnclosingPipeline } from '../fields/module/field.ts';
import { isModuleName } from '../fields/module/name.ts';
import { readOrder } from '../fields/module/order.ts';
import {
  MODULE_KEYS_SUMMARY,
  moduleVocabulary,
  type moduleFields,
} from '../fields/module/registry.ts';
import { NAME_LENGTH_MAX } from '../limits.ts';
import type { InputEntry } from '../text/input.ts';
import { describe, Fields } from '../text/map-reader.ts';
import { NOWHERE, Problems, quote } from '../text/problems.ts';

/** A parsed module plus the data that only validation needs, such as positions in the file. */
export type ModuleDraft = Reading<typeof moduleFields>;

/** Parses and validates one entry of `modules`. Returns undefined if its value is not a map. */
export function checkModule(
  { key: name, keySpan, value }: InputEntry,
  pipeline: EnclosingPipeline,
  problems: Problems,
): ModuleDraft | undefined {
  const where = `module ${quote(name)}`;
  if (!isModuleName(name)) {
    problems.add(keySpan, `${quote(name)} is not a valid module name`, {
      allowed: `1 to ${NAME_LENGTH_MAX} letters, digits and _ @ . : + / -, without ..`,
    });
  }
  if (value.kind !== 'map') {
    const hint =
      value.kind === 'scalar' && typeof value.value === 'string'
        ? `to run a command, write {run: ${value.value.slice(0, 40)}}`
        : undefined;
    problems.add(value.span, `${where} must be a map`, {
      found: describe(value),
      allowed: MODULE_KEYS_SUMMARY,
      hint,
    });
    return undefined;
  }
  const { plain, open } = extractDeferred(value);
  const fields = new Fields(plain, where, moduleVocabulary, problems);
  const draft = { module: { ...BLANK_MODULE, name }, keySpan, open, pipeline };
  return readFields(fields, problems, draft);
}

function readFields(fields: Fields, problems: Problems, draft: Reading<[]>): ModuleDraft {
  for (const field of readOrder) {
    if (field.draft !== undefined) Object.assign(draft, field.draft(fields, problems, draft));
    if (field.read !== undefined) Object.assign(draft.module, field.read(fields, problems, draft));
  }
  return draft as ModuleDraft;
}

/**
 * A module with default values for all properties. Every parsed module starts as a copy of it. If
 * its roughly twenty properties were added one by one, V8 would store the object as a hash table,
 * which nearly doubles the memory use of a large pipeline.
 */
const BLANK_MODULE = { ...blankModule() };

function blankModule(): object {
  const ignored = new Problems('', '');
  const fields = new Fields(
    { kind: 'map', span: NOWHERE, entries: [] },
    '',
    moduleVocabulary,
    ignored,
  );
  const pipeline = { source: [], env: new Map(), envFiles: new Map(), run: {}, parts: new Map() };
  return readFields(fields, ignored, { module: { name: '' }, keySpan: NOWHERE, open: [], pipeline })
    .module;
}
