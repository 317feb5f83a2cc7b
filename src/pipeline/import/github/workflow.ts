/**
 * Imports GitHub Actions workflows. Each job becomes a module, and its steps become one command.
 */
import { hasExpression } from '../../expressions/syntax.ts';
import type { InputNode } from '../../text/input.ts';
import { Draft } from '../draft.ts';
import {
  at,
  entriesOf,
  has,
  itemsOf,
  readEntries,
  yamlValueOf,
  markRead,
  textAt,
  textOf,
  textsOf,
  type YamlValue,
} from '../yaml-access.ts';
import { noNote, type Hints, type Notes } from '../notes.ts';
import type { ImportContext } from '../import-context.ts';
import type { Artifact } from './action-step.ts';
import { artifactsOf } from './artifacts.ts';
import { Expressions, ImportedParams, UntranslatableError } from './expressions.ts';
import { readJob } from './job.ts';
import { shellOf } from './shells.ts';
import { inlineLocalActions } from './local-actions.ts';
import { readVariables, type Variables } from './variables.ts';

export function isGithubWorkflow(root: InputNode): boolean {
  const jobs = entriesOf(entriesOf(root).find(({ key }) => key === 'jobs')?.value);
  return jobs.length > 0 && jobs.every(({ value }) => has(value, 'steps') || has(value, 'uses'));
}

export function readGithubWorkflow(root: InputNode, reading: ImportContext): Draft {
  return new Workflow(root, reading).read();
}

const hints: Hints = {
  permissions:
    'commands have the permissions of the user that runs the node, and there is no GitHub token',
  'run-name': "runs are named after the pipeline's `name`",
  'inputs.deprecationMessage': "put the message in the parameter's `description`",
  'workflow_call.secrets': 'set them as environment variables on the nodes that may use them',
  'outputs.description': noNote,
};

class Workflow {
  readonly #root: InputNode;
  readonly #reading: ImportContext;
  readonly #notes: Notes;
  readonly #params: ImportedParams;
  readonly #artifacts = new Map<string, Artifact[]>();

  constructor(root: InputNode, reading: ImportContext) {
    this.#root = root;
    this.#reading = reading;
    this.#notes = reading.notes;
    const inputs = ['workflow_dispatch', 'workflow_call'].flatMap((trigger) =>
      entriesOf(at(root, 'on', trigger, 'inputs')).map(({ key }) => key),
    );
    this.#params = new ImportedParams(reading.notes, new Set(inputs));
  }

  read(): Draft {
    const root = this.#root;
    const jobs = readEntries(at(root, 'jobs')).map((entry) => ({
      ...entry,
      value: inlineLocalActions(entry.value, this.#reading),
    }));
    for (const { key, value } of jobs)
      for (const [name, artifact] of itemsOf(at(value, 'steps')).flatMap((step) =>
        artifactsOf(step, key, has(value, 'strategy')),
      ))
        this.#artifacts.set(name, [...(this.#artifacts.get(name) ?? []), artifact]);
    const triggers = this.#triggers();
    const variables: Variables = { env: new Map(), inlined: new Map(), exports: [] };
    readVariables(at(root, 'env'), { params: this.#params, notes: this.#notes }, variables);
    const modules = new Draft();
    let hasSource = false;
    for (const entry of jobs) {
      const found = readJob(entry, {
        ...this.#reading,
        root,
        params: this.#params,
        variables,
        artifacts: this.#artifacts,
      });
      hasSource ||= found.hasSource;
      modules.set(entry.key, found.module);
    }
    const concurrency = this.#concurrency(at(root, 'concurrency'));
    const defaults = defaultsOf(root);
    const params = this.#paramsDraft();
    const outputs = this.#outputs();
    const rest = entriesOf(root).filter(({ key }) => key !== 'jobs');
    const draft = new Draft()
      .set('name', textAt(root, 'name'))
      .set('params', params)
      .set('env', Object.fromEntries(variables.env))
      .set('defaults', defaults)
      .set('source', hasSource ? '.' : undefined)
      .set('concurrency', concurrency)
      .set('outputs', outputs)
      .set('modules', modules);
    const all = { kind: 'map', span: root.span, entries: rest } as const;
    return draft.lead(...this.#notes.unread(all, hints), ...triggers);
  }

  /** Translates `concurrency`, which is either a group name or a map with a `group` key. */
  #concurrency(node: InputNode | undefined): YamlValue | undefined {
    if (node === undefined) return undefined;
    const expressions = new Expressions({
      id: '',
      changesEnv: false,
      runnerOs: undefined,
      asked: new Set(),
      tolerated: new Set(),
      ports: new Map(),
      params: this.#params,
      notes: this.#notes,
      env: new Set(),
      inlined: new Map(),
    });
    const translated = (value: InputNode): YamlValue => {
      const text = textOf(value) ?? '';
      return hasExpression(text) ? expressions.value(text, value) : yamlValueOf(value);
    };
    try {
      return node.kind === 'map'
        ? Object.fromEntries(readEntries(node).map(({ key, value }) => [key, translated(value)]))
        : translated(node);
    } catch (error) {
      if (!(error instanceof UntranslatableError)) throw error;
      this.#notes.add(
        node,
        `\`concurrency\` cannot be converted: ${error.message}`,
        'build the group name from parameters',
      );
      return undefined;
    }
  }

  #triggers(): string[] {
    const on = at(this.#root, 'on');
    if (on === undefined) return [];
    const names = on.kind === 'map' ? readEntries(on).map(({ key }) => key) : textsOf(on);
    const triggers = names.filter(
      (name) => name !== 'workflow_dispatch' && name !== 'workflow_call',
    );
    if (triggers.length === 0) return [];
    for (const name of triggers) markRead(at(on, name));
    const times = itemsOf(at(on, 'schedule')).flatMap((each) => textAt(each, 'cron') ?? []);
    return [
      this.#notes.add(
        on,
        `triggers are not converted (${triggers.join(', ')})`,
        `write \`on.schedule\`${times.length === 0 ? '' : ` (${times.join('; ')})`} or \`on.webhook\`, and use \`skein trigger add\``,
      ),
    ];
  }

  /** Translates the outputs that a reusable workflow declares under `workflow_call`. */
  #outputs(): YamlValue {
    return Object.fromEntries(
      readEntries(at(this.#root, 'on', 'workflow_call', 'outputs')).map(({ key, value }) => [
        key,
        (textAt(value, 'value') ?? '').replaceAll(/\bjobs\./g, 'modules.'),
      ]),
    );
  }

  #paramsDraft(): Draft {
    const draft = new Draft();
    // Triggers such as `push` supply no inputs. If the workflow has such a trigger, all its inputs
    // become optional parameters.
    const isOptional = entriesOf(at(this.#root, 'on')).some(
      ({ key }) => !/^workflow_(?:dispatch|call)$/.test(key),
    );
    for (const trigger of ['workflow_dispatch', 'workflow_call'])
      for (const { key, value } of readEntries(at(this.#root, 'on', trigger, 'inputs'))) {
        const type = textAt(value, 'type') ?? 'string';
        const options = at(value, 'options');
        const fallback = at(value, 'default');
        // Read `required` even if it is not needed, because unread keys are reported as
        // unsupported.
        const isRequired = textAt(value, 'required') === 'true';
        draft.set(key, {
          type: type === 'boolean' || type === 'number' ? type : 'string',
          ...(options === undefined ? {} : { enum: textsOf(options) }),
          ...(fallback === undefined
            ? {}
            : {
                default:
                  type === 'boolean' || type === 'number'
                    ? yamlValueOf(fallback)
                    : (textOf(fallback) ?? ''),
              }),
          ...(fallback === undefined && (isOptional || !isRequired) ? { required: false } : {}),
          ...(at(value, 'description') === undefined
            ? {}
            : { description: textAt(value, 'description')! }),
        });
      }
    for (const [name, written] of this.#params.names)
      draft.set(name, { required: false, description: `${written} at GitHub` });
    return draft;
  }
}

/**
 * Translates `defaults.run`. `powershell` becomes `pwsh`; the `cmd` shell and a working directory
 * with expressions are dropped.
 */
function defaultsOf(root: InputNode): YamlValue {
  const shell = shellOf(textAt(root, 'defaults', 'run', 'shell'), [root]);
  const folder = textAt(root, 'defaults', 'run', 'working-directory');
  const run = {
    ...(shell === undefined || shell === 'cmd' ? {} : { shell }),
    ...(folder === undefined || hasExpression(folder) ? {} : { 'working-directory': folder }),
  };
  return Object.keys(run).length === 0 ? {} : { run };
}
