/** The keys that relate a module to other modules: `needs`, `after` and `together`. */
import { NAME_LENGTH_MAX, PIPELINE_MODULES_MAX, REQUIRES_MAX } from '../../limits.ts';
import type { Fields } from '../../text/map-reader.ts';
import { quote, type Problems, type Span } from '../../text/problems.ts';
import * as types from '../value-types.ts';
import { defineField, type CompileContext } from './field.ts';

export interface Needs {
  /** The modules that must succeed first, in the order written and without duplicates. */
  readonly needs: readonly string[];
}

export interface After {
  /** The modules that must finish first, with any result. */
  readonly after: readonly string[];
}

export interface Together {
  /**
   * Group names. When a module fails its last attempt, the other modules in its groups are
   * cancelled.
   */
  readonly together: readonly string[];
}

export interface NeedSpans {
  /**
   * The position in the file of each module name listed in `needs`. `afterField` later adds the
   * names listed in `after`.
   */
  readonly needSpans: ReadonlyMap<string, Span>;
}

const names = types.oneOrList(types.text());

export const needsField = defineField({
  keys: {
    needs: {
      type: names,
      description:
        'The modules that must succeed before this one starts. This module can use their outputs.',
      reference: [
        'With `needs: [build, test]`, the module can read `needs.build.outputs.NAME` and `needs.test.result`. It is skipped if either fails or is skipped, unless its [`if`](docs/reference/pipeline/control-flow.md#if) says otherwise.',
      ],
    },
    dependsOn: { type: names, description: 'An alias of `needs`.' },
  },
  draft: (fields, problems): NeedSpans => ({ needSpans: checkNeeds(fields, problems) }),
  read: (_fields, _problems, { needSpans }): Needs => ({ needs: [...needSpans.keys()] }),
  compile: ({ needs }, context) => ({ needs: positionsOf(needs, context) }),
  toJson: ({ needs }) => ({ needs }),
});

export const afterField = defineField({
  keys: {
    after: {
      type: names,
      description:
        'The modules that must finish before this one starts, whether or not they succeed.',
      reference: [
        '`after: backup` only orders the modules. It gives no access to the result or outputs of `backup`.',
      ],
    },
  },
  dependsOn: [needsField],
  draft(fields, problems, { needSpans }): NeedSpans {
    const after = checkAfter(fields, needSpans, problems);
    return { needSpans: after.size === 0 ? needSpans : new Map([...needSpans, ...after]) };
  },
  read: (_fields, _problems, { needSpans, module }): After => ({
    after:
      needSpans.size === module.needs.length
        ? []
        : [...needSpans.keys()].slice(module.needs.length),
  }),
  compile({ needs, after }, context) {
    if (after.length === 0) return {};
    const others = after.filter((name) => !needs.includes(name));
    const positions = positionsOf(others, context);
    if (positions.length === 0) return {};
    return { needs: positionsOf([...new Set([...needs, ...others])], context), after: positions };
  },
  toJson: ({ after }) => (after.length === 0 ? {} : { after }),
});

export const togetherField = defineField({
  keys: {
    together: {
      type: names,
      description:
        'Group names of your choice. When a module fails its last attempt, the other modules in its groups are cancelled.',
      reference: [
        'For example, give `lint` and `test` the line `together: checks`. Cleanup modules are not cancelled.',
      ],
    },
  },
  read: (fields): Together => ({ together: checkTogether(fields) }),
  compile: ({ together }) => (together.length === 0 ? {} : { together }),
  toJson: ({ together }) => (together.length === 0 ? {} : { together }),
});

/**
 * Converts module names to their indexes in the run, skipping modules that `--only` has excluded.
 */
function positionsOf(modules: readonly string[], { positions }: CompileContext): number[] {
  return modules.map((name) => positions.get(name)).filter((position) => position !== undefined);
}

function checkNeeds(fields: Fields, problems: Problems): Map<string, Span> {
  const both = fields.get('needs') !== undefined && fields.get('dependsOn') !== undefined;
  if (both)
    problems.add(
      fields.keySpan('dependsOn'),
      `${fields.label('dependsOn')} and \`needs\` are aliases and cannot be used together`,
      { hint: 'remove one of them' },
    );
  const key = fields.get('needs') === undefined ? 'dependsOn' : 'needs';
  const spans = new Map<string, Span>();
  for (const { text, span } of fields.texts(key, PIPELINE_MODULES_MAX) ?? []) {
    if (spans.has(text)) problems.add(span, `${fields.label(key)} lists ${quote(text)} twice`);
    else spans.set(text, span);
  }
  return spans;
}

function checkAfter(
  fields: Fields,
  needs: ReadonlyMap<string, Span>,
  problems: Problems,
): Map<string, Span> {
  const spans = new Map<string, Span>();
  for (const { text, span } of fields.texts('after', PIPELINE_MODULES_MAX) ?? [])
    if (needs.has(text))
      problems.add(
        span,
        `${fields.label('after')} lists ${quote(text)}, which is already in \`needs\``,
        {
          hint: 'keep it in `needs` if it must succeed, or in `after` if it only has to finish',
        },
      );
    else spans.set(text, span);
  return spans;
}

function checkTogether(fields: Fields): readonly string[] {
  const names = fields.texts('together', REQUIRES_MAX) ?? [];
  for (const { text } of names)
    if (text === '' || text.length > NAME_LENGTH_MAX || !text.isWellFormed())
      fields.wrong(fields.get('together')!, 'together', 'contains an invalid name', {
        allowed: `a string of at most ${NAME_LENGTH_MAX} characters`,
      });
  return [...new Set(names.map(({ text }) => text))];
}
