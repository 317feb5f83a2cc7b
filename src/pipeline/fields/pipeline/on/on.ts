/**
 * Reads `on`, which says what starts the pipeline once `skein trigger add` has registered it. It is
 * no part of a compiled run.
 */
import type { Json } from '../../../../records/json.ts';
import type { InputMap, InputNode } from '../../../text/input.ts';
import { Fields, type Vocabulary } from '../../../text/map-reader.ts';
import { keysOf, type ValuesOf } from '../../registry.ts';
import * as types from '../../value-types.ts';
import { definePipelineField } from '../field.ts';
import { paramsField } from '../params.ts';
import { pipelineSourceField } from '../source.ts';
import { commitEventNames, commitsKind } from './commits.ts';
import { expectKind } from './expect.ts';
import { filesKind } from './files.ts';
import { jobsKind } from './jobs.ts';
import { keepKeysKind } from './keep-keys.ts';
import type { TriggerKind } from './kind.ts';
import { scheduleKind } from './schedule.ts';
import { webhookKind } from './webhook.ts';

const triggerKinds = [
  scheduleKind,
  webhookKind,
  filesKind,
  jobsKind,
  expectKind,
  keepKeysKind,
  commitsKind,
  // A new kind is one more line here.
] as const;
const kinds: readonly TriggerKind[] = triggerKinds;

/** Everything under `on`, with the defaults filled in. */
export interface PipelineOn extends ValuesOf<typeof triggerKinds> {}

export interface PipelineTriggers {
  /** What starts the pipeline. It is absent if the file has no `on`. */
  readonly on?: PipelineOn;
}

const BY_WEBHOOK = 'use `webhook`, and let the forge send its events to it';
const BY_HAND = 'remove it; `skein trigger run` starts any trigger, and `params` declares inputs';

/** Hints for the events of GitHub Actions and the words of other tools. */
const foreign: Readonly<Record<string, string>> = {
  pull_request: 'write `pull-request`',
  pull_request_target: 'use `pull-request`; the run of a fork gets no secrets',
  merge_request: 'write `pull-request`',
  'merge-request': 'write `pull-request`',
  tag: 'write `push: { tags: ["**"] }`',
  tags: 'write `push: { tags: ["**"] }`',
  branches: 'write `push: { branches: [main] }`',
  merge_group: BY_WEBHOOK,
  release: BY_WEBHOOK,
  create: BY_WEBHOOK,
  issues: BY_WEBHOOK,
  issue_comment: BY_WEBHOOK,
  repository_dispatch: 'use `webhook`',
  workflow_dispatch: BY_HAND,
  manual: BY_HAND,
  workflow_call: 'remove it; any pipeline can be included with `uses`',
  workflow_run: 'include both pipelines with `uses`, and order them with `needs`',
  cron: 'write `schedule: "0 3 * * *"`',
  timezone: 'write `schedule: [{ cron: "0 3 * * *", timezone: Europe/Berlin }]`',
  catchup: 'use `catch-up`',
};

const onType = types.map(keysOf(kinds));
const vocabulary: Vocabulary = { known: types.keyNames(onType), foreign };

export const onField = definePipelineField({
  keys: {
    on: {
      type: types.anyOf(onType, types.oneOrList(types.choice(commitEventNames), { minItems: 1 })),
      description:
        'What starts the pipeline after `skein trigger add` has registered it. `skein run` ignores it.',
    },
  },
  dependsOn: [paramsField, pipelineSourceField],
  read(
    fields,
    problems,
    { pipeline: { params, remote }, file: { directory, text } },
  ): PipelineTriggers {
    const node = fields.get('on');
    if (node === undefined) return {};
    const map = node.kind === 'map' ? node : eventsAsMap(fields, node);
    if (map === undefined) return {};
    const on = new Fields(map, '`on`', vocabulary, problems);
    if (remote !== undefined && on.get('files') !== undefined)
      problems.add(on.keySpan('files'), `${on.label('files')} cannot fetch a remote \`source\``, {
        hint: 'remove the URL from `source`, and run `git clone` in a module',
      });
    const reading = { params, directory, text, hasRemoteSource: remote !== undefined };
    return { on: Object.assign({}, ...kinds.map((kind) => kind.read(on, problems, reading))) };
  },
  toJson: ({ on }): Record<string, Json> =>
    on === undefined ? {} : { on: Object.assign({}, ...kinds.map((kind) => kind.toJson(on))) },
});

/** Expands the short forms `on: push` and `on: [push, pull-request]`. */
function eventsAsMap(fields: Fields, node: Exclude<InputNode, InputMap>): InputMap | undefined {
  const items = node.kind === 'list' && node.items.length > 0 ? node.items : [node];
  const empty: InputMap = { kind: 'map', entries: [], span: node.span };
  const entries = items.map((item) => ({
    key: item.kind === 'scalar' ? item.source : '',
    keySpan: item.span,
    value: empty,
  }));
  const at = entries.findIndex(({ key }) => !commitEventNames.includes(key));
  if (at === -1) return { ...empty, entries };
  const { key } = entries[at]!;
  return fields.wrong(items[at]!, 'on', 'must be a map, or list only `push` and `pull-request`', {
    hint: Object.hasOwn(foreign, key)
      ? foreign[key]
      : 'for example, write `on: { schedule: "0 3 * * *" }`',
  });
}

/** Returns the parameters whose values come with each webhook delivery or new file. */
export function suppliedParams(on: PipelineOn): readonly string[] {
  return kinds.flatMap((kind) => kind.suppliedParams?.(on) ?? []);
}

/** Whether the trigger compiles the pipeline again for each run. */
export function recompiles(on: PipelineOn): boolean {
  return kinds.some((kind) => kind.recompiles?.(on) === true);
}
