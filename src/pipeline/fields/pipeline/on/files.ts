/** Reads `on.files`, which starts a run for each new, complete file in a directory. */
import path from 'node:path';
import {
  isSharePath,
  readSharePath,
  sharePathText,
} from '../../../../core/cell/spec/shares/share-path.ts';
import {
  POLL_MS_MIN,
  SETTLED_MS_MIN,
  WATCH_INTERVAL_MS_MAX,
  WATCH_PATTERNS_MAX,
  type FilesTrigger,
} from '../../../../records/automation/files.ts';
import type { Json } from '../../../../records/json.ts';
import { PATTERN_LENGTH_MAX, SOURCE_NAME_LENGTH_MAX } from '../../../../records/limits.ts';
import type { ParamSpecs } from '../../../params/spec.ts';
import { Fields, NO_EXPRESSION } from '../../../text/map-reader.ts';
import { quote, type Problems, type Span } from '../../../text/problems.ts';
import { checkLabels } from '../../module/requirements.ts';
import * as types from '../../value-types.ts';
import { defineTriggerKind } from './kind.ts';

const SETTLED_MS = 10_000;
const POLL_MS = 5000;

export interface OnFiles {
  readonly files?: FilesTrigger;
}

const patterns = types.oneOrList(types.nonEmptyText(), { maxItems: WATCH_PATTERNS_MAX });
const filesType = types.map({
  path: {
    type: types.nonEmptyText(SOURCE_NAME_LENGTH_MAX),
    description: 'The absolute path of the directory on the watching nodes, or `share:NAME/PATH`.',
    required: true,
  },
  glob: {
    type: patterns,
    description:
      'Patterns for the paths of the files, relative to the directory. `**/` includes subdirectories, and a leading `!` excludes files.',
    default: '`*`',
  },
  settled: {
    type: types.duration,
    description: 'How long a file must stay unchanged before it counts as complete. At least `1s`.',
    default: '`10s`',
  },
  poll: {
    type: types.duration,
    description: 'The pause between two scans of the directory.',
    default: '`5s`',
  },
  param: {
    type: types.nonEmptyText(),
    description: 'The parameter of type `file` that receives the file.',
    default: 'the only parameter of that type',
  },
  labels: {
    type: patterns,
    description: 'Every node with all these labels watches. Each is `key` or `key=value`.',
    default: 'every node with the share watches, or else the node on which the trigger was added',
  },
});

const foreign = {
  pattern: 'use `glob`',
  recursive: 'write `glob: "**/*"`',
  node: 'give the node a label, and use `labels`',
};

export const filesKind = defineTriggerKind({
  keys: {
    files: {
      type: filesType,
      description: 'Starts a run for each new, complete file in a watched directory.',
      reference: 'src/pipeline/fields/pipeline/on/files.md',
    },
  },
  read(on, problems, { params }): OnFiles {
    const map = on.map('files');
    if (map === undefined) return {};
    const vocabulary = { known: types.keyNames(filesType), foreign };
    const fields = new Fields(map, on.label('files'), vocabulary, problems);
    const max = WATCH_INTERVAL_MS_MAX;
    return {
      files: {
        path: readPath(fields, map.span, problems),
        glob: readGlob(fields, problems),
        settledMs: fields.duration('settled', { min: SETTLED_MS_MIN, max }) ?? SETTLED_MS,
        pollMs: fields.duration('poll', { min: POLL_MS_MIN, max }) ?? POLL_MS,
        param: readParam(fields, map.span, params, problems),
        labels: checkLabels(fields, problems, WATCH_PATTERNS_MAX),
        node: '',
      },
    };
  },
  toJson({ files }): Record<string, Json> {
    if (files === undefined) return {};
    const { glob, settledMs, pollMs, param, labels } = files;
    const times = { settled: `${settledMs}ms`, poll: `${pollMs}ms` };
    return { files: { path: files.path, glob, ...times, param, labels } };
  },
  suppliedParams: ({ files }) => (files === undefined ? [] : [files.param]),
  recompiles: ({ files }) => files !== undefined,
});

function readPath(fields: Fields, span: Span, problems: Problems): string {
  const node = fields.get('path');
  if (node === undefined) problems.add(span, `${fields.where} has no \`path\``);
  const text = fields.text('path');
  if (node === undefined || text === undefined) return '';
  const fault = textFault(text, SOURCE_NAME_LENGTH_MAX);
  if (fault !== undefined) fields.wrong(node, 'path', fault);
  else if (text.includes('*'))
    fields.wrong(node, 'path', 'must be a directory', { hint: 'put the pattern in `glob`' });
  else if (isSharePath(text)) {
    const where = readSharePath(text);
    if (!('problem' in where)) return sharePathText(where);
    fields.wrong(node, 'path', where.problem);
  }
  // The watching node may run another operating system, and the Windows rule accepts both forms.
  else if (!path.win32.isAbsolute(text))
    fields.wrong(node, 'path', 'must be an absolute path', {
      hint: 'it names a directory on the watching nodes, such as /srv/incoming',
    });
  return text;
}

function readGlob(fields: Fields, problems: Problems): string[] {
  const written = fields.texts('glob', WATCH_PATTERNS_MAX);
  for (const { text, span } of written ?? []) {
    const fault = textFault(text, PATTERN_LENGTH_MAX) ?? patternFault(text.replace(/^!/, ''));
    if (fault !== undefined) problems.add(span, `${fields.label('glob')}: ${quote(text)} ${fault}`);
  }
  const glob = written?.map(({ text }) => text) ?? ['*'];
  if (glob.every((pattern) => pattern.startsWith('!')))
    problems.add(fields.keySpan('glob'), `${fields.label('glob')} includes no files`, {
      hint: 'add a pattern without `!`, such as `*`',
    });
  return glob;
}

function textFault(text: string, lengthMax: number): string | undefined {
  if (text.includes('${{')) return NO_EXPRESSION;
  const isValid = text.length <= lengthMax && text.isWellFormed() && !/\p{Cc}/u.test(text);
  return isValid ? undefined : `must be at most ${lengthMax} characters on one line`;
}

function patternFault(pattern: string): string | undefined {
  const parts = pattern.split('/');
  if (parts.some((part) => /^\.{0,2}$/.test(part)))
    return 'must be a pattern for files inside the directory, such as `*.pdf` or `scans/**/*.pdf`';
  if (parts.some((part) => part.startsWith('.')))
    return 'names hidden files, which are always ignored';
  return undefined;
}

function readParam(fields: Fields, span: Span, params: ParamSpecs, problems: Problems): string {
  const names = Object.keys(params).filter((name) => params[name]!.type === 'file');
  const given = fields.text('param');
  const name = given ?? (names.length === 1 ? names[0] : undefined);
  if (name !== undefined && names.includes(name)) return name;
  const help =
    names.length === 0
      ? { hint: 'declare one, such as `params: { scan: { type: file } }`' }
      : { allowed: names.join(', ') };
  problems.add(
    fields.get('param')?.span ?? span,
    `${fields.label('param')} must name a parameter of type \`file\``,
    help,
  );
  return '';
}
