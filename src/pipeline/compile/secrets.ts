/**
 * Lists the secrets that each module uses, and refuses those that would be stored or shown. Loading
 * a file finds only direct references. The values of `with` and `env` can carry a secret further.
 */
import type { ModuleSpec } from '../../core/cell/spec/types.ts';
import { SkeinError } from '../../errors.ts';
import { SECRETS_PER_MODULE_MAX } from '../../records/automation/secret.ts';
import { templatesOfContainer } from '../../records/container.ts';
import { templatesIn } from '../expressions/json-templates.ts';
import { namesIn, namesOf, type Name } from '../expressions/renaming.ts';
import { readsSecret, secretNamesIn, secretVariables } from '../expressions/secret-references.ts';
import { actionField } from '../fields/module/action/action.ts';
import { envField } from '../fields/module/env.ts';
import { moduleFields } from '../fields/module/registry.ts';
import { SECRETS_HINT } from '../fields/references.ts';
import type { Pipeline, PipelineModule } from '../model.ts';
import { NOWHERE, Problems, quote } from '../text/problems.ts';

type Reference = Pick<Name, 'context' | 'path'>;
/** A key that must not read a secret, and a reference in it that does. */
type Leak = readonly [key: string, reference: Reference];

/** @throws SkeinError PIPELINE_INVALID */
export function checkSecretUses({ modules, env, outputs, origin }: Pipeline): void {
  const problems = new Problems(origin.file, origin.text);
  const shared = secretVariables(env);
  const report = (where: string, [key, { context, path }]: Leak, module = ''): void =>
    problems.add(
      origin.actionSpans.get(module) ?? NOWHERE,
      `${where}${key} cannot read ${quote([context, ...path.slice(0, 1)].join('.'))}, because the secret would be stored or shown`,
      { hint: SECRETS_HINT },
    );
  for (const module of modules) {
    const named = (module.variableSecrets ?? []).map((name) => name.toLowerCase());
    if (shared.size + named.length === 0 && !JSON.stringify(module).includes('secrets')) continue;
    const [leak] = leaksOf(module, secretVariables({ ...env, ...module.env }, named));
    if (leak !== undefined) report(`module ${quote(module.name)}: `, leak, module.name);
  }
  for (const leak of leaksIn('`outputs`', Object.values(outputs), shared)) report('', leak);
  problems.throwIfAny();
}

function leaksOf(module: PipelineModule, variables: ReadonlySet<string>): Leak[] {
  const leaks = leaksOfAction(module, variables);
  for (const field of moduleFields) {
    if (field === actionField || field === envField) continue;
    const key = Object.keys(field.keys).map(quote).join(' or ');
    field.rewrite?.(module, (context, path) => {
      if (readsSecret({ context, path }, variables)) leaks.push([key, { context, path }]);
      return undefined;
    });
  }
  return leaks;
}

function leaksOfAction({ action }: PipelineModule, variables: ReadonlySet<string>): Leak[] {
  if (action.type === 'worker') return leaksIn('`with`', templatesIn(action.with), variables);
  const containers = ('services' in action ? (action.services ?? []) : []).flatMap(
    ({ container }) => (container === undefined ? [] : templatesOfContainer(container)),
  );
  const ofModule = [
    ...leaksIn('`working-directory`', ['folder' in action && action.folder], variables),
    ...leaksIn("a service's `container`", containers, variables),
  ];
  if (action.type !== 'steps') return ofModule;
  const ofSteps = action.steps.flatMap((step) => {
    const own = secretVariables(step.env, variables);
    return [
      ...leaksIn("a step's `name`", [step.name], own),
      ...leaksIn('`working-directory`', [step.folder], own),
      ...leaksIn('`continue-on-error`', [step.continueOnError], own),
      ...leaksIn('`timeout-minutes`', [step.timeoutMinutes], own),
      // A step's condition may test a variable, because it is evaluated on the node and not shown.
      ...(step.condition === undefined ? [] : namesIn(step.condition))
        .filter(({ context }) => context === 'secrets')
        .map((name): Leak => ["a step's `if`", name]),
    ];
  });
  const ofValues = leaksIn('`output-values`', Object.values(action.outputValues), variables);
  return [...ofModule, ...ofSteps, ...ofValues];
}

/** @param values Those that are strings are templates. */
function leaksIn(key: string, values: readonly unknown[], variables: ReadonlySet<string>): Leak[] {
  return values
    .flatMap((value) => (typeof value === 'string' ? namesOf(value) : []))
    .filter((name) => readsSecret(name, variables))
    .map((name) => [key, name]);
}

/**
 * Returns a function that adds `secrets` to a compiled module.
 * @param env The pipeline's variables. Their secrets count for every module that inherits them.
 */
export function secretsLister(env: ModuleSpec['env']): (module: ModuleSpec) => ModuleSpec {
  const shared = Object.entries(env).filter(([, text]) => secretNamesIn([text]).length > 0);
  return (module) => {
    if (module.wait !== undefined || module.action.type === 'worker') return module;
    const steps = module.action.type === 'steps' ? module.action.steps : [];
    const { variableSecrets: named = [], ...rest } = module;
    const read = secretNamesIn([
      ...shared.filter(([name]) => !Object.hasOwn(module.env, name)).map(([, text]) => text),
      ...Object.values(module.env),
      ...steps.flatMap((step) => [step.env, step.expressions].flatMap(Object.values<string>)),
    ]);
    const secrets = [...new Set([...read, ...named])].sort();
    if (secrets.length > SECRETS_PER_MODULE_MAX)
      throw new SkeinError(
        'PIPELINE_INVALID',
        `module ${quote(module.name)} uses ${secrets.length} secrets; the limit is ${SECRETS_PER_MODULE_MAX}`,
      );
    if (secrets.length === 0) return module;
    // A secret that an expression reads must exist, so the node's variable cannot stand in for it.
    const variableSecrets = named.filter((name) => !read.includes(name));
    const required = named
      .filter((name) => read.includes(name))
      .map((name) => [name, `\${{ secrets.${name} }}`] as const);
    return {
      ...rest,
      env: { ...module.env, ...Object.fromEntries(required) },
      secrets,
      ...(variableSecrets.length > 0 && { variableSecrets }),
    };
  };
}
