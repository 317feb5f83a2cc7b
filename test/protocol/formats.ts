/**
 * Lists what this version declares that it sends or stores: commands, messages, tables, their fields,
 * stored sentences and features. `released/COMMIT.formats.json` has the list of a release. Codecs
 * that are written by hand are not listed; `released/COMMIT.json` has samples of their bytes.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import {
  commands,
  commandShape,
  type CommandParts,
  type CommandRow,
} from '../../src/core/cell/spec/commands.ts';
import { featureLevels, LEVEL_MIN } from '../../src/core/cell/spec/level.ts';
import { errors, losses, notes, reasons } from '../../src/core/cell/spec/sentence-table.ts';
import { beaconShape, bulkMessage, workMessage } from '../../src/protocol/messages.ts';
import { nodeCapabilities } from '../../src/records/capabilities.ts';
import { moduleTemplate } from '../../src/records/module.ts';
import { runRest } from '../../src/records/run.ts';
import { flag, type AnyShape } from '../../src/records/shape.ts';
import { tables, type TableDefinition } from '../../src/records/tables.ts';
import { blobMessages } from './samples.ts';

/** A field of a record, a variant of a union, a word of a choice or a row of a list. */
export interface Declared {
  /** The path of what contains it, such as `command.rerun`. */
  readonly owner: string;
  readonly name: string;
  /** The level from which it may be written, or undefined if its declaration does not say. */
  readonly since: number | undefined;
}

type Names = Record<string, string[]>;

/** Stands in for every part of a command that has a hand-written codec. */
const opaqueParts = new Proxy({}, { get: () => flag }) as CommandParts;

export function declaredFormats(): Declared[] {
  const rows: Readonly<Record<string, CommandRow>> = commands;
  const listed = (owner: string, names: Iterable<string>): Declared[] =>
    Array.from(names, (name) => ({ owner, name, since: undefined }));
  return [
    ...Object.entries(commandShape(opaqueParts).variants).flatMap(([name, shape]) =>
      member('command', name, shape, rows[name]!.since ?? LEVEL_MIN),
    ),
    ...Object.entries<TableDefinition>(tables).flatMap(([name, { value, since }]) =>
      member('table', name, value, since ?? LEVEL_MIN),
    ),
    ...membersOf('module', moduleTemplate, 0),
    ...membersOf('run', runRest, 0),
    ...membersOf('capabilities', nodeCapabilities, 0),
    ...membersOf('beacon', beaconShape, 0),
    ...membersOf('work', workMessage, undefined),
    ...membersOf('bulk', bulkMessage, undefined),
    ...listed('blob', new Set(blobMessages.map(({ type }) => type))),
    ...listed('sentence', Object.keys({ ...notes, ...reasons, ...losses, ...errors })),
    ...Object.entries<number>(featureLevels).map(([name, since]) => ({
      owner: 'feature',
      name,
      since,
    })),
  ];
}

function member(
  owner: string,
  name: string,
  shape: AnyShape,
  inherited: number | undefined,
): Declared[] {
  const since =
    shape.kind === 'added' ? Math.max(shape.since ?? LEVEL_MIN, inherited ?? 0) : inherited;
  return [{ owner, name, since }, ...membersOf(`${owner}.${name}`, shape, since)];
}

function membersOf(owner: string, shape: AnyShape, since: number | undefined): Declared[] {
  switch (shape.kind) {
    case 'struct':
      // This is the order of the encoding, in which new fields come last.
      return Object.entries(shape.fields)
        .sort(([, a], [, b]) => levelOf(a) - levelOf(b))
        .flatMap(([name, field]) => member(owner, name, field, since));
    case 'union':
      return Object.entries(shape.variants).flatMap(([name, variant]) =>
        member(owner, name, variant, undefined),
      );
    case 'either':
      return shape.shapes.flatMap((variant, at) => member(owner, shape.words[at]!, variant, since));
    case 'choice':
      return shape.words.map((name) => ({ owner, name, since: undefined }));
    case 'list':
    case 'values':
      return membersOf(owner, shape.item, since);
    case 'added':
    case 'optional':
      return membersOf(owner, shape.shape, since);
    case 'byHand':
      return shape.record === undefined ? [] : membersOf(owner, shape.record, since);
    default:
      return [];
  }
}

function levelOf(field: AnyShape): number {
  return field.kind === 'added' ? (field.since ?? 0) : 0;
}

export function namesByOwner(declared: readonly Declared[]): Names {
  const names: Names = {};
  for (const { owner, name } of declared) (names[owner] ??= []).push(name);
  return names;
}

function fileOf(commit: string): URL {
  return new URL(`released/${commit}.formats.json`, import.meta.url);
}

export function recordedFormats(commit: string): Names {
  return JSON.parse(readFileSync(fileOf(commit), 'utf8')) as Names;
}

/** Writes the formats of this checkout, with one owner on each line. */
export function recordFormats(commit: string): void {
  const lines = Object.entries(namesByOwner(declaredFormats())).map(
    ([owner, names]) => `  ${JSON.stringify(owner)}: ${JSON.stringify(names)}`,
  );
  writeFileSync(fileOf(commit), `{\n${lines.join(',\n')}\n}\n`);
}
