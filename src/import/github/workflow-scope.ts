/** Resolves the contexts of GitHub's expressions in a workflow, a job and a step. */
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { property } from '../expression-text.ts';
import type { ImportContext } from '../import-context.ts';
import type { Notes } from '../notes.ts';
import { Untranslatable } from '../untranslatable.ts';
import { subtreeText } from '../yaml-access.ts';
import { DefaultVariables } from './expressions/default-variables.ts';
import { Scope, isVariableName, type Surroundings } from './expressions/expression-scope.ts';
import { empty, GithubValues, unsupported } from './expressions/github-values.ts';
import { below, JobValues } from './expressions/job-values.ts';
import { StepHistory } from './expressions/step-history.ts';
import {
  constant,
  either,
  entryNamed,
  pipelineTerm,
  reference,
  SYSTEM,
  textReference,
  UNKNOWN,
  type Term,
} from './expressions/term.ts';

const WORKFLOW_CONTEXTS = ['params', 'git', 'run', 'secrets', 'paths', 'node', 'module'];
const JOB_CONTEXTS = [...WORKFLOW_CONTEXTS, 'needs', 'matrix', 'item', 'env', 'services'];
const STEP_CONTEXTS = [...JOB_CONTEXTS, 'steps', 'hashFiles'];
/** The contexts for the keys of a step and the output values, which may not read secrets. */
export const SHOWN_CONTEXTS = STEP_CONTEXTS.filter((name) => name !== 'secrets');

/** What all scopes of a workflow share. */
interface Workflow {
  readonly root: InputNode;
  readonly notes: Notes;
  readonly values: GithubValues;
  readonly defaults: DefaultVariables;
  readonly variables: Map<string, Term>;
  readonly isVariableRead: (name: string) => boolean;
}

/** What all scopes of a job share. */
interface Job {
  readonly id: string;
  readonly node: InputNode;
  readonly values: JobValues;
  readonly history: StepHistory;
  readonly variables: Map<string, Term>;
  /** The expressions that replace references, by their path in lower case. */
  readonly defined: Map<string, string>;
}

interface Position {
  readonly workflow: Workflow;
  readonly job?: Job;
  /** The variables of the step, in a step or in the `with` of an action. */
  readonly stepVariables?: Map<string, Term>;
  /** Whether the value is evaluated just before a step, and not before the module starts. */
  readonly isInStep?: boolean;
}

export class WorkflowScope extends Scope {
  readonly workflow: Workflow;

  constructor(root: InputNode, reading: ImportContext) {
    const { notes } = reading;
    const values = new GithubValues(root, notes);
    const names = subtreeText(root).matchAll(/\benv(?:\.|\[')([\w.-]+)/gi);
    const read = new Set(Array.from(names, ([, name]) => name!.toLowerCase()));
    const defaults = new DefaultVariables(values, reading);
    const isVariableRead = (name: string): boolean => read.has(name.toLowerCase());
    const workflow = { root, notes, values, defaults, variables: new Map(), isVariableRead };
    super(surroundingsOf({ workflow }));
    this.workflow = workflow;
  }

  /** Returns the scope of a job. It reads the job's matrix and `needs` without marking them as read. */
  job(id: string, node: InputNode): JobScope {
    const values = new JobValues(this.workflow.root, node, this.notes);
    const history = new StepHistory(this.notes);
    const job = { id, node, values, history, variables: new Map(), defined: new Map() };
    return new JobScope({ workflow: this.workflow, job });
  }
}

export class JobScope extends Scope {
  readonly id: string;
  readonly job: InputNode;
  readonly values: JobValues;
  readonly history: StepHistory;
  readonly #position: Position & { readonly job: Job };

  constructor(position: Position & { readonly job: Job }) {
    super(surroundingsOf(position));
    this.id = position.job.id;
    this.job = position.job.node;
    this.values = position.job.values;
    this.history = position.job.history;
    this.#position = position;
  }

  /** Declares the pipeline expression that replaces a reference, before that is translated. */
  define(path: readonly string[], expression: string): void {
    this.#position.job.defined.set(path.join('.').toLowerCase(), expression);
  }

  /** Returns the scopes for the next step, and for the module keys that its action adds. */
  nextStep(): { readonly step: JobScope; readonly module: JobScope } {
    const position = { ...this.#position, stepVariables: new Map() };
    return {
      step: new JobScope({ ...position, isInStep: true }),
      module: new JobScope(position),
    };
  }

  /** Returns the definition of an environment variable in the step, the job or the workflow. */
  variable(name: string): Term | undefined {
    return layersOf(this.#position)
      .find((layer) => layer.has(name))
      ?.get(name);
  }

  /** Whether the runner, the workflow or an earlier step sets a variable, if only at times. */
  maySet(name: string): boolean {
    return (
      /^(?:CI$|GITHUB_(?!TOKEN$)|RUNNER_)/.test(name) ||
      this.variable(name) !== undefined ||
      this.history.exported.has(name)
    );
  }

  /** Provides the default variables that a script names. */
  provideVariables(node: InputNode, script: string): void {
    const { defaults } = this.#position.workflow;
    defaults.readScript(node, script, (name) => this.variable(name) !== undefined);
  }
}

function surroundingsOf(position: Position): Surroundings {
  const { workflow, job, stepVariables, isInStep } = position;
  const ofModule = stepVariables === undefined ? JOB_CONTEXTS : [...JOB_CONTEXTS, 'hashFiles'];
  return {
    notes: workflow.notes,
    contexts: isInStep ? STEP_CONTEXTS : job === undefined ? WORKFLOW_CONTEXTS : ofModule,
    conditionContexts: [
      ...(isInStep ? SHOWN_CONTEXTS : ['params', 'git', 'run', 'needs']),
      'status',
    ],
    resolve: (path, isContainer) => resolve(position, path, isContainer),
    variables: layersOf(position)[0]!,
    isVariableRead: workflow.isVariableRead,
  };
}

/** Returns the maps of variables, starting with the one that takes precedence. */
function layersOf({ workflow, job, stepVariables }: Position): Map<string, Term>[] {
  return [stepVariables, job?.variables, workflow.variables].filter((layer) => layer !== undefined);
}

function resolve(position: Position, path: readonly string[], isContainer: boolean): Term {
  const { workflow, job } = position;
  const { values } = workflow;
  const [context, name, ...rest] = path;
  const lower = path.map((each) => each.toLowerCase());
  const written = lower.join('.');
  const defined = job?.defined.get(written);
  if (defined !== undefined) return pipelineTerm(defined, SYSTEM);
  if (job !== undefined) {
    if (context === 'matrix') return job.values.matrix(path.slice(1));
    if (context === 'needs') return job.values.needs(path.slice(1));
    if (context === 'steps') return job.history.resolve(path.slice(1));
    if (context === 'strategy' && path.length === 2)
      return job.values.strategy(name!.toLowerCase());
    if (written === 'job.status') return job.history.status();
    if (written === 'github.job') return constant(job.id);
  }
  if (written === 'env' && position.isInStep) return reference('env');
  if (name === undefined) throw unsupported(written);
  switch (context) {
    case 'github':
      return values.github(lower.slice(1), isContainer);
    case 'env':
      return below(variableAt(position, name), rest);
    case 'inputs':
      return below(values.input(name), rest);
    case 'vars':
      return below(values.variable(name), rest);
    case 'secrets':
      return below(values.secret(name), rest);
    case 'runner':
      return below(values.runner(name.toLowerCase()), rest);
    default:
      throw unsupported(written);
  }
}

function variableAt(position: Position, written: string): Term {
  const { workflow, job, stepVariables, isInStep } = position;
  const [name = written, definition] =
    entryNamed(
      layersOf(position).flatMap((layer) => [...layer]),
      written,
    ) ?? [];
  const [, assigned] =
    (stepVariables?.has(name) ? undefined : entryNamed(job?.history.variables ?? [], name)) ?? [];
  if (isInStep && (isVariableName(name) || definition === undefined)) {
    // A script of the repository may set a variable that the workflow does not mention.
    const before = definition ?? (assigned === undefined ? UNKNOWN : constant(''));
    const term = textReference(property('env', name), either(before, assigned ?? before));
    return { ...term, effects: definition?.effects ?? term.effects };
  }
  if (assigned !== undefined || (definition === undefined && stepVariables !== undefined))
    throw new Untranslatable(
      `a step may set ${quote(name)}, but the value is needed before the first step`,
      "set the variable in the module's `env`",
    );
  return definition ?? empty(workflow.notes, `env.${written}`, 'it is not set there');
}
