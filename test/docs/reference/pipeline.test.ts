/** Generates docs/reference/pipeline from the fields that declare the keys. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { keyEntry } from '../../../src/cli/commands/help/entries/key-entry.ts';
import { moduleKeys } from '../../../src/pipeline/fields/module/registry.ts';
import { pipelineKeys } from '../../../src/pipeline/fields/pipeline/registry.ts';
import type { Key, Keys } from '../../../src/pipeline/fields/value-types.ts';
import { anchorOf } from '../support/pages.ts';
import { checkDirectory, checkPage, fromTemplate, joinBlocks, tableOf } from './generated.ts';

type Topics = Readonly<Record<string, readonly [title: string, keys: string]>>;

const pipelineTopics: Topics = {
  'top-level': [
    'Top-level keys',
    'name modules jobs params env env-file defaults source outputs priority max-parallel barrier independent-rows concurrency deadline retention todo $schema',
  ],
  triggers: ['Top-level keys: triggers and notifications', 'on notify'],
};

const moduleTopics: Topics = {
  commands: [
    'Module keys: what to run',
    'name description run steps shell working-directory uses with call worker wait todo',
  ],
  environment: [
    'Module keys: environment',
    'env env-file secrets container services packages sandbox home fixed-path',
  ],
  files: [
    'Module keys: files and caching',
    'source inputs outputs output-values outputs-on-failure leftovers publish cache checkpoint',
  ],
  'control-flow': [
    'Module keys: dependencies, conditions and loops',
    'needs dependsOn after if foreach group-by strategy fail-fast max-parallel offline',
  ],
  scheduling: [
    'Module keys: scheduling',
    'requires affinity together duration priority mutex limit hedge',
  ],
  failures: [
    'Module keys: timeouts and failures',
    'timeout timeout-minutes grace retry effectful continue-on-error failed-values failed-files',
  ],
};

interface Topic {
  readonly page: string;
  readonly title: string;
  readonly keys: readonly (readonly [name: string, key: Key])[];
}

function divide(keys: Keys, topics: Topics): Topic[] {
  const listed = Object.values(topics).flatMap(([, names]) => names.split(' '));
  assert.deepEqual(listed.toSorted(), Object.keys(keys).toSorted(), 'give each key one topic');
  return Object.entries(topics).map(([page, [title, names]]) => ({
    page,
    title,
    keys: names.split(' ').map((name) => [name, keys[name]!] as const),
  }));
}

function linksTo({ page, keys }: Topic): string {
  return keys.map(([name]) => `[\`${name}\`](${page}.md#${anchorOf(name)})`).join(' · ');
}

function pageOf(topic: Topic): string {
  return joinBlocks([
    `# ${topic.title}`,
    `[All keys](README.md) · ${linksTo(topic)}`,
    ...topic.keys.map(([name, key]) => keyEntry(name, key)),
  ]);
}

test('the reference describes every pipeline key', () => {
  const topics = [...divide(pipelineKeys, pipelineTopics), ...divide(moduleKeys, moduleTopics)];
  const rows = topics.map((topic) => [`[${topic.title}](${topic.page}.md)`, linksTo(topic)]);
  checkDirectory('pipeline', {
    README: fromTemplate('pipeline.md', { index: tableOf(['Page', 'Keys'], rows) }),
    ...Object.fromEntries(topics.map((topic) => [topic.page, pageOf(topic)])),
  });
});

test('the pages on single pipeline topics match their templates', () => {
  for (const page of [
    'built-in-variables.md',
    'http-workers.md',
    'npm-packages.md',
    'reusable-pipelines.md',
    'typescript-functions.md',
  ])
    checkPage(page, fromTemplate(page));
});
