/**
 * Imports Argo Workflows. The tasks of the entrypoint template become modules, and nested templates
 * are expanded inline.
 */
import type { InputNode } from '../../text/input.ts';
import { Draft } from '../draft.ts';
import {
  at,
  entriesOf,
  has,
  itemsOf,
  textAt,
  textOf,
  textsOf,
  type YamlValue,
} from '../yaml-access.ts';
import { noNote, type Hints, type Notes } from '../notes.ts';
import type { ImportContext } from '../import-context.ts';
import { hooksOf } from './hooks.ts';
import { Templates } from './templates.ts';
import { paramOf } from './text.ts';
import type { TemplateUse } from './template-use.ts';

export function isArgo(root: InputNode): boolean {
  const version = entriesOf(root).find(({ key }) => key === 'apiVersion')?.value;
  return textOf(version)?.startsWith('argoproj.io/') === true && specOf(root) !== undefined;
}

/** Returns the workflow spec. A CronWorkflow nests it under `spec.workflowSpec`. */
function specOf(root: InputNode): InputNode | undefined {
  const spec = at(root, 'spec', 'workflowSpec') ?? at(root, 'spec');
  return has(spec, 'templates') || has(spec, 'workflowTemplateRef') ? spec : undefined;
}

const KUBERNETES = 'Skein does not run on Kubernetes';
const CRON = 'write `on: { schedule: … }`, and register the pipeline with `skein trigger add`';

const hints: Hints = {
  'metadata.namespace': noNote,
  'metadata.labels': noNote,
  'metadata.annotations': noNote,
  apiVersion: noNote,
  kind: noNote,
  status: noNote,
  activeDeadlineSeconds: 'set `timeout` on the modules, or stop the run with `skein runs cancel`',
  affinity: 'list the node requirements under `requires`',
  'arguments.artifacts': 'declare parameters of type `files` and list them under `inputs`',
  'parameters.description': noNote,
  concurrencyPolicy: CRON,
  schedule: CRON,
  schedules: CRON,
  timezone: CRON,
  metrics: 'each node serves metrics for all runs at GET /metrics',
  nodeSelector: 'list the required node labels under `requires: labels`',
  priority: 'set `priority` on the pipeline, from 1 to 10',
  synchronization: 'set the same `mutex` on modules that must not run concurrently',
  volumes: 'pass files between modules with `inputs` and `outputs`',
  volumeClaimTemplates: 'pass files between modules with `inputs` and `outputs`',
  '*': KUBERNETES,
};

export function readArgo(root: InputNode, { notes }: ImportContext): Draft {
  const spec = specOf(root)!;
  const params = paramsOf(spec);
  const defaults = itemsOf(at(spec, 'arguments', 'parameters')).flatMap((node) => {
    const value = textAt(node, 'value') ?? textAt(node, 'default');
    return value === undefined ? [] : [[textAt(node, 'name') ?? '', value] as const];
  });
  const templates = new Templates(spec, notes, new Map(defaults));
  const other = textAt(spec, 'workflowTemplateRef', 'name');
  const first = other ?? textAt(spec, 'entrypoint') ?? templates.first;
  const use: TemplateUse = {
    name: '',
    inputs: new Map(params.map(([name]) => [name, `\${{ ${paramOf(name)} }}`])),
    files: new Map(),
    needs: [],
    conditions: [],
    tasks: new Map(),
    continues: false,
    within: [],
    place: spec,
  };
  const task = templates.use(first, use);
  for (const hook of hooksOf(spec, task, use, notes)) templates.use(hook.template, hook.use);
  const parallel = textAt(spec, 'parallelism') ?? textAt(templates.nodeOf(first), 'parallelism');
  const name =
    textAt(root, 'metadata', 'name') ?? textAt(root, 'metadata', 'generateName')?.replace(/-$/, '');
  return new Draft()
    .set('name', name)
    .set('params', Object.fromEntries(params))
    .set('max-parallel', parallel === undefined ? undefined : Number(parallel))
    .set('modules', templates.modules)
    .lead(...restOf(root, spec, notes));
}

function paramsOf(spec: InputNode): [string, YamlValue][] {
  return itemsOf(at(spec, 'arguments', 'parameters')).map((node) => {
    const value = at(node, 'value') ?? at(node, 'default');
    const options = textsOf(at(node, 'enum'));
    const description = textAt(node, 'description');
    return [
      textAt(node, 'name') ?? '',
      {
        ...(value === undefined ? { type: 'string' } : { default: textOf(value) ?? '' }),
        ...(options.length === 0 ? {} : { enum: options }),
        ...(description === undefined ? {} : { description }),
      },
    ];
  });
}

/**
 * Reports unsupported workflow-level keys. The keys of a template are reported where the template
 * is used.
 */
function restOf(root: InputNode, spec: InputNode, notes: Notes): string[] {
  const without = (node: InputNode, keys: readonly string[]): InputNode => ({
    kind: 'map',
    span: node.span,
    entries: entriesOf(node).filter(({ key }) => !keys.includes(key)),
  });
  const outer = at(root, 'spec')!;
  return [
    ...notes.unread(without(root, ['spec']), hints),
    ...(outer === spec ? [] : notes.unread(without(outer, ['workflowSpec']), hints)),
    ...notes.unread(without(spec, ['templates']), hints),
  ];
}
