/** Reads `env` and `env-file`. The top level of a pipeline uses the same reader. */
import { asTemplate, renamedTemplate } from '../../expressions/renaming.ts';
import { templateReferences } from '../../expressions/syntax.ts';
import { withWrittenNumbers } from '../../params/number-params.ts';
import type { Fields } from '../../text/map-reader.ts';
import { NOWHERE, quote, type Problems, type Span } from '../../text/problems.ts';
import { checkTemplate, valuesOf, type CheckContext, type WrittenValues } from '../references.ts';
import type { Key } from '../value-types.ts';
import * as types from '../value-types.ts';
import { defineField, type EnvFiles } from './field.ts';
import { filesField, isOmitted } from './files.ts';
import { envType, readEnv } from './read-env.ts';

const ENV_FILES_MAX = 16;

export interface Env {
  /** The environment variables from `env-file` and `env`. Values may contain expressions. */
  readonly env: Readonly<Record<string, string>>;
}

export interface EnvDraft {
  readonly env: WrittenValues;
}

export const envFileKey: Key = {
  type: types.strings,
  description:
    'Files with `NAME=value` lines, relative to the pipeline file. They are read when the run is submitted, and `env` overrides them.',
};

export const envField = defineField({
  keys: {
    env: {
      type: envType,
      description:
        'Environment variables for this module. They override those of the pipeline. Names cannot start with `SKEIN_`.',
      reference: 'src/pipeline/fields/module/env.md',
      expressions: true,
    },
    'env-file': {
      ...envFileKey,
      reference: [
        'For example, `env-file: build.env`. Variables in it are not expanded. Outside quotes, `#` starts a comment, even within a word. Anyone who can see the run can read them, so use [secrets](docs/guides/secrets-and-approvals.md) for passwords.',
      ],
    },
  },
  dependsOn: [filesField],
  draft: (fields, problems, { pipeline }): EnvDraft => ({
    env: checkEnv(fields, pipeline.envFiles, problems),
  }),
  read: (_fields, _problems, { env }): Env => ({ env: env.size === 0 ? {} : valuesOf(env) }),
  check({ env, pipeline }, context) {
    if (env.size === 0) return;
    const label = `${context.scope.label}: \`env\``;
    checkEnvValues(env, label, context);
    checkEnvCycles(
      new Map([...pipeline.env, ...env]),
      new Set(env.keys()),
      label,
      context.problems,
    );
  },
  rewrite: ({ env }, rename) => ({
    env: Object.fromEntries(
      Object.entries(env).map(([name, value]) => [name, renamedTemplate(value, rename)]),
    ),
  }),
  templates: ({ env }) => Object.values(env),
  compile({ env, files }, { params, numbers }, spec) {
    // The variable of an omitted file parameter is empty, like any other omitted parameter.
    const omitted = files.inputs.filter((input) => isOmitted(input, params));
    const empty = Object.fromEntries(omitted.map(({ variable }) => [variable, '']));
    return { env: withWrittenNumbers({ ...env, ...empty, ...spec.env }, numbers) };
  },
  toJson: ({ env }) => ({ env }),
});

/**
 * Returns the variables from `env-file` and `env`. Those in `env` take precedence.
 * @param files The contents of the files that `env-file` names.
 */
export function checkEnv(fields: Fields, files: EnvFiles, problems: Problems): WrittenValues {
  return new Map([...envOfFiles(fields, files), ...readEnv(fields, problems)]);
}

/**
 * Returns the variables from the `env-file` files. A later file overrides an earlier one. Values
 * are literal text, even if they contain `${{`.
 */
function envOfFiles(
  fields: Fields,
  files: EnvFiles,
): [string, { readonly value: string; readonly span: Span }][] {
  return (fields.texts('env-file', ENV_FILES_MAX) ?? []).flatMap(({ text, span }) =>
    Object.entries(files.get(text) ?? {}).map(
      ([name, value]) =>
        [name, { value: asTemplate(value), span }] as [string, { value: string; span: Span }],
    ),
  );
}

export function checkEnvValues(
  env: WrittenValues,
  label: string,
  { scope, text, problems }: CheckContext,
): void {
  for (const [name, { value, span }] of env)
    checkTemplate(
      value,
      span,
      text,
      { ...scope, allowsSecrets: true, label: `${label}: ${quote(name)}` },
      problems,
    );
}

/**
 * Reports each cycle of environment variables that refer to one another through `env.NAME`.
 * @param own Only cycles through one of these variables are reported, so that a cycle in the
 * pipeline's variables is not repeated for every module.
 */
export function checkEnvCycles(
  env: WrittenValues,
  own: ReadonlySet<string>,
  label: string,
  problems: Problems,
): void {
  const reads = new Map(
    Array.from(env, ([name, { value }]) => [
      name,
      value.includes('env.') || value.includes('env[') ? envNames(value) : [],
    ]),
  );
  const done = new Set<string>();
  const visit = (name: string, path: readonly string[]): void => {
    const at = path.indexOf(name);
    if (at !== -1) {
      const circle = path.slice(at);
      const span = env.get(circle.at(-1) ?? name)?.span ?? NOWHERE;
      if (circle.some((member) => own.has(member)))
        problems.add(
          span,
          `${label}: environment variables form a cycle: ${[...circle, name].join(' → ')}`,
        );
      return;
    }
    if (done.has(name)) return;
    for (const next of reads.get(name) ?? []) visit(next, [...path, name]);
    done.add(name);
  };
  for (const name of reads.keys()) visit(name, []);
}

function envNames(template: string): string[] {
  return templateReferences(template)
    .filter(({ context }) => context === 'env')
    .flatMap(({ path }) => path[0] ?? []);
}
