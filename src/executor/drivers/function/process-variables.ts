/**
 * Decides which environment variables a JavaScript process has from before it loads its bundle. Code
 * outside the function may keep their values, and so may a client that is created on first use, so
 * only calls that agree on them share a process. The run's ID, a trigger's time and the item differ
 * for nearly every call, so they count only if loading reads them (`watched-environment.ts`).
 */
import { hash } from 'node:crypto';
import { isTaskModule } from '../../../core/cell/spec/task-modules.ts';
import { stringify } from '../../../core/lib/values/output-values.ts';
import { referencesIn, type Reference } from '../../../records/expression-names.ts';
import type { Task } from '../driver.ts';
import type { CallHead } from './messages.ts';

/** The variables with this prefix tell a bundle which task to call, and how. */
const TASK_PREFIX = '_SKEIN_';
const READS_SECRET = /\bsecrets[.[]/;
/** Matches an expression that only inserts the item, a field of it or another variable. */
const INSERTION = /\$\{\{\s*(?:toJSON\(\s*)?(?:item|env)(?:\.[\w-]+)*\s*\)?\s*\}\}/gi;
/** Node.js reads these variables in native code, where no read can be observed. */
const READ_NATIVELY =
  /^(?:TZ|LANG|HOME|USERPROFILE|PATH|TMPDIR|TMP|TEMP|(?:LC|NODE|UV|SSL|OPENSSL)_\w+)$/i;

export function processVariablesOf(task: Task): Pick<CallHead, 'processVariables'> {
  const { execution, env } = task;
  const { spec } = execution;
  // A plain function takes its arguments in `env`, and a matrix must not need a process for each.
  const ofModule = Object.keys(spec.env).filter((name) =>
    isTaskModule(spec) ? !name.startsWith(TASK_PREFIX) : READS_SECRET.test(spec.env[name]!),
  );
  const ofPipeline = Object.keys(execution.env).filter((name) => !Object.hasOwn(spec.env, name));
  const declared = [...ofPipeline, ...ofModule, ...(spec.variableSecrets ?? [])];
  if (declared.length === 0) return {};
  const names = [...new Set(declared)].filter((name) => Object.hasOwn(env, name)).sort();
  const perCall: [name: string, digest: string][] = [];
  const shared = names.map((name) => {
    const { isPerCall, others } = sourcesOf(name, task);
    if (!isPerCall || READ_NATIVELY.test(name)) return [name, env[name]];
    perCall.push([name, hash('sha256', env[name]!)]);
    return [name, others()];
  });
  const digest = hash('sha256', stringify(shared));
  return {
    processVariables: {
      names,
      digest,
      ...(perCall.length > 0 && { perCall: Object.fromEntries(perCall) }),
    },
  };
}

interface Sources {
  /** Whether the variable reads the run's ID, a trigger's time or the item. */
  readonly isPerCall: boolean;
  /** Returns everything else that its value is derived from: templates, parameters and so on. */
  readonly others: () => unknown[];
}

/** Calls share a process only if they agree on the whole value. */
const SEPARATING: Sources = { isPerCall: false, others: () => [] };

function sourcesOf(name: string, { execution, expressionContext }: Task): Sources {
  const { spec, env } = execution;
  const templates: string[] = [];
  const references: Reference[] = [];
  const variables = new Set([name]);
  for (const variable of variables) {
    const template = spec.env[variable] ?? env[variable];
    // The value is a secret, or comes from a variable that this scan cannot identify.
    if (typeof template !== 'string' || spec.variableSecrets?.includes(variable) === true)
      return SEPARATING;
    templates.push(template);
    for (const reference of referencesIn(template))
      if (reference.name === 'env') variables.add(reference.property ?? '');
      else references.push(reference);
  }
  if (mayChooseByItem(templates, references)) return SEPARATING;
  const isPerCall = (reference: Reference): boolean =>
    // Cached calls may differ in nothing but their item (`variants.ts`).
    reference.name === 'item' || (spec.cache !== true && identifiesRun(reference));
  return {
    isPerCall: references.some(isPerCall),
    others: () => [
      templates,
      ...references
        .filter((reference) => !isPerCall(reference))
        .map((reference) => valueOfReference(reference, expressionContext())),
    ],
  };
}

/**
 * Whether the item may select a constant, a parameter or a secret, as in `params.databases[item]`,
 * or the server that a secret is for. The values of a matrix are items too.
 */
function mayChooseByItem(templates: readonly string[], references: readonly Reference[]): boolean {
  if (references.every(({ name }) => name !== 'item')) return false;
  if (references.some(({ name }) => name === 'secrets')) return true;
  return templates
    .flatMap((template) => referencesIn(template.replaceAll(INSERTION, '')))
    .some(({ name }) => name === 'item' || name === 'env');
}

function identifiesRun({ name, property }: Reference): boolean {
  return (name === 'run' && property === 'id') || (name === 'trigger' && property === 'time');
}

/** Returns the whole context if the property is unknown, and null for a function or a literal. */
function valueOfReference({ name, property = '' }: Reference, contexts: object): unknown {
  const context: unknown = Reflect.get(contexts, name);
  if (typeof context !== 'object' || context === null) return null;
  return Object.hasOwn(context, property) ? Reflect.get(context, property) : context;
}
