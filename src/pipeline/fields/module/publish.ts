/** Reads `publish`, which names the directories on shares that receive a module's outputs. */
import { PATTERN_LENGTH_MAX } from '../../../core/cell/spec/limits.ts';
import { leftoverActions } from '../../../core/cell/spec/shares/result-identity.ts';
import { readSharePath } from '../../../core/cell/spec/shares/share-path.ts';
import { isVariable } from '../../../core/lib/paths/output-pattern.ts';
import { namesOf, renamedTemplate } from '../../expressions/renaming.ts';
import { hasExpression, unlessInvalid } from '../../expressions/syntax.ts';
import { defineField } from './field.ts';
import { filesField, outputPattern } from './files.ts';
import { checkTemplate } from '../references.ts';
import * as types from '../value-types.ts';
import { describe } from '../../text/map-reader.ts';
import { didYouMean, quote, type Span } from '../../text/problems.ts';
import { suggest } from '../../text/suggest.ts';

export interface Publish {
  /** The destination of each published output. It may contain expressions. */
  readonly publish?: Readonly<Record<string, string>>;
  /** It is absent for the default, `warn`. */
  readonly leftovers?: 'remove' | 'keep';
}

export interface PublishDraft {
  readonly destinations: readonly {
    readonly outputs: readonly string[];
    readonly template: string;
    readonly span: Span;
  }[];
}

const OWN_PATH_HINT =
  'to give each item its own directory, put it in the path of the output, as in outputs: { result: "out/${{ item.sample }}/*" }';

/** Returns the advice for a destination that is not on a share. */
export function localDestinationHint(destination: string): string | undefined {
  return destination.startsWith('share:')
    ? undefined
    : 'to save the files in a local directory, remove `publish` and use `skein run --out DIR`, or start the node with `--share NAME=DIR`';
}

/** This decides only about a warning, because a directory can have such a name too. */
function looksLikeOneFile(pattern: string): boolean {
  return !isVariable(pattern) && /[^/]\.[a-z]\w*$/i.test(pattern);
}

const destinationType = types.nonEmptyText(PATTERN_LENGTH_MAX);

export const publishField = defineField({
  keys: {
    publish: {
      type: types.anyOf(
        destinationType,
        types.mapOf(types.matching(outputPattern), destinationType),
      ),
      description:
        'The directory on a share that receives all `outputs`, as `share:NAME/PATH`, or a map from output names to such directories. An expression may use `params` and `git`.',
      reference: 'src/pipeline/fields/module/publish.md',
      expressions: true,
    },
    leftovers: {
      type: types.choice(leftoverActions),
      description:
        'What `publish` does with the files of an earlier result that the new one lacks. By default they move to a hidden directory. `remove` deletes only unchanged files that the same module and item published.',
      reference: 'src/pipeline/fields/module/leftovers.md',
      default: '`warn`',
    },
  },
  dependsOn: [filesField],
  draft(fields, problems, { files }): PublishDraft {
    const node = fields.get('publish');
    if (node === undefined) return { destinations: [] };
    const label = fields.label('publish');
    const names = files.outputs.map(({ name }) => name);
    if (fields.get('outputs') === undefined) {
      problems.add(fields.keySpan('publish'), `${label} can only be used with \`outputs\``);
      return { destinations: [] };
    }
    const entries = node.kind === 'map' ? node.entries : undefined;
    for (const { key, keySpan } of entries ?? [])
      if (!names.includes(key))
        problems.add(keySpan, `${label}: the module has no output named ${quote(key)}`, {
          allowed: names.join(', '),
          hint: didYouMean(suggest(key, names)),
        });
    const written = entries?.map(({ key, value }) => ({ outputs: [key], value }));
    return {
      destinations: (written ?? [{ outputs: names, value: node }]).flatMap(({ outputs, value }) => {
        if (value.kind === 'scalar' && typeof value.value === 'string')
          return [{ outputs, template: value.value, span: value.span }];
        problems.add(value.span, `${label} must name a directory on a share`, {
          found: describe(value),
          allowed: 'share:NAME/PATH, or { OUTPUT: share:NAME/PATH }',
        });
        return [];
      }),
    };
  },
  read(fields, problems, { destinations }): Publish {
    const node = fields.get('leftovers');
    const leftovers = leftoverActions.find(
      (word) => node?.kind === 'scalar' && node.value === word,
    );
    if (node !== undefined && leftovers === undefined)
      problems.add(node.span, `${fields.label('leftovers')} must name an action`, {
        found: describe(node),
        allowed: leftoverActions.join(', '),
      });
    if (node !== undefined && fields.get('publish') === undefined)
      problems.add(
        fields.keySpan('leftovers'),
        `${fields.label('leftovers')} can only be used with \`publish\``,
        { hint: 'for downloads, use --leftovers' },
      );
    const entries = destinations.flatMap(({ outputs, template }) =>
      outputs.map((output) => [output, template] as const),
    );
    if (entries.length === 0) return {};
    const publish = Object.fromEntries(entries);
    return leftovers === undefined || leftovers === 'warn' ? { publish } : { publish, leftovers };
  },
  check({ destinations, files }, { scope, text, problems }) {
    for (const { outputs, template, span } of destinations) {
      const label = `${scope.label}: \`publish\``;
      for (const { name, pattern } of scope.item === 'none' ? [] : files.outputs)
        if (outputs.includes(name) && looksLikeOneFile(pattern))
          problems.warn(
            span,
            `${label}: every item has the output ${quote(pattern)}, so publishing will fail if that is a file and differs between items; ${OWN_PATH_HINT}`,
          );
      const read = readSharePath(template);
      const other = unlessInvalid(() => namesOf(template))?.find(
        ({ context }) => context !== 'params' && context !== 'git',
      );
      if (other !== undefined)
        problems.add(span, `${label} cannot refer to ${quote(other.context)}`, {
          allowed: 'expressions over params and git',
          hint: ['item', 'matrix'].includes(other.context) ? OWN_PATH_HINT : undefined,
        });
      else if (hasExpression(template))
        checkTemplate(template, span, text, { ...scope, label }, problems);
      else if ('problem' in read)
        problems.add(span, `${label}: ${quote(template)} ${read.problem}`, {
          hint: localDestinationHint(template),
        });
    }
  },
  rewrite({ publish }, rename) {
    if (publish === undefined) return {};
    const entries = Object.entries(publish).map(
      ([output, template]) => [output, renamedTemplate(template, rename)] as const,
    );
    return { publish: Object.fromEntries(entries) };
  },
  toJson: ({ publish, leftovers }) => ({
    ...(publish && { publish }),
    ...(leftovers && { leftovers }),
  }),
});
