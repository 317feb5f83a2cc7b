/** Reads `affinity`, a preference for the node on which a dependency ran. */
import { AFFINITY_WAIT_MS_MAX } from '../../../records/limits.ts';
import { Fields } from '../../text/map-reader.ts';
import { didYouMean, quote, type Problems, type Span } from '../../text/problems.ts';
import { suggest } from '../../text/suggest.ts';
import * as types from '../value-types.ts';
import { defineField } from './field.ts';
import { afterField, needsField } from './needs.ts';

const WAIT_MS_DEFAULT = 10_000;

export interface Affinity {
  /** The dependency whose node is preferred, and the time to wait if that node is busy. */
  readonly affinity?: { readonly with: string; readonly waitMs: number } | null;
}

export interface AffinityDraft {
  readonly affinityDraft: (Affinity['affinity'] & { readonly span: Span }) | undefined;
}

const affinityType = types.map({
  with: {
    type: types.nonEmptyText(),
    description: 'The module whose node is preferred. It must be in `needs` or `after`.',
    required: true,
  },
  wait: {
    type: types.duration,
    description: 'How long to wait for that node if it is busy and others are free. At most `10m`.',
    default: '`10s`',
  },
});

export const affinityField = defineField({
  keys: {
    affinity: {
      type: affinityType,
      description:
        'Prefers the node on which a dependency ran. The module runs elsewhere if that node stays busy, is offline or does not meet `requires`.',
      reference: 'src/pipeline/fields/module/affinity.md',
    },
  },
  dependsOn: [needsField, afterField],
  draft: (fields, problems): AffinityDraft => ({ affinityDraft: readAffinity(fields, problems) }),
  read: (_fields, _problems, { affinityDraft: draft }): Affinity => ({
    affinity: draft === undefined ? null : { with: draft.with, waitMs: draft.waitMs },
  }),
  check({ affinityDraft, needSpans }, { scope, problems }) {
    if (affinityDraft === undefined) return;
    const { with: name, span } = affinityDraft;
    const refuse = (fault: string, hint: string | undefined): void =>
      problems.add(span, `${scope.label}: \`affinity\` names ${quote(name)}, which ${fault}`, {
        hint,
      });
    if (!scope.modules.has(name))
      refuse('does not exist', didYouMean(suggest(name, scope.modules)));
    else if (!needSpans.has(name))
      refuse('is not a dependency', 'add it to `needs` or `after`, so that it runs first');
    else if (scope.parts.has(name))
      refuse('includes a reusable pipeline', 'name a module that runs on one node');
  },
  compile({ affinity = null }, { positions }) {
    // `--only` may have left out a module that is only in `after`.
    const module = affinity === null ? undefined : positions.get(affinity.with);
    return module === undefined ? {} : { affinity: { module, waitMs: affinity!.waitMs } };
  },
  toJson: ({ affinity = null }) =>
    affinity === null ? {} : { affinity: { with: affinity.with, wait: `${affinity.waitMs}ms` } },
});

function readAffinity(fields: Fields, problems: Problems): AffinityDraft['affinityDraft'] {
  const node = fields.get('affinity');
  if (node === undefined) return undefined;
  if (node.kind !== 'map' || !node.entries.some(({ key }) => key === 'with'))
    return fields.wrong(node, 'affinity', 'must name a module in `with`', {
      allowed: '{ with: MODULE }',
      hint: 'to choose nodes by their labels, use `requires`',
    });
  const known = types.keyNames(affinityType);
  const own = new Fields(node, fields.label('affinity'), { known }, problems);
  const name = own.text('with');
  const waitMs = own.duration('wait', { min: 0, max: AFFINITY_WAIT_MS_MAX }) ?? WAIT_MS_DEFAULT;
  return name === undefined ? undefined : { with: name, waitMs, span: own.get('with')!.span };
}
