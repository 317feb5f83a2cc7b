/** Sets each trailing field of a run and a module in turn, and checks whether requests then differ. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import { runToCompletion } from '../../../src/core/lib/slice.ts';
import { moduleTemplate } from '../../../src/records/module.ts';
import { runRest } from '../../../src/records/run.ts';
import { isSameRun } from '../../../src/upgrade/requests/same-run.ts';
import { addedFields, sampleOf } from '../../records/sample-values.ts';
import { module as moduleOf, spec } from '../../core/cell/support/cells.ts';
import { itemIndexPrefix } from '../../../src/upgrade/services/stored-services.ts';
import { ITEM_INDEXES_TOOL } from '../../../src/core/cell/spec/builtin-tools.ts';

/** A stored run may lack these fields, and those within them, although its request had them. */
const DROPPED = `run.origin run.git run.resumes.modules.items run.resumes.stale run.resumes.isRerun
  run.resumes.repeated run.paths run.trigger run.job run.alignsValues run.given
  run.keepsTypes run.occasion run.tableWarnings run.readerNode run.watched
  run.delivers run.jobLimits run.repairs module.requires.programs
  module.foreach.source.value.noted module.foreach.source.value.loose
  module.foreach.source.param.names module.foreach.source.list.written
  module.foreach.source.list.requires.programs module.foreach.source.list.fields
  module.foreach.source.list.types module.description module.outputsOnFailure
  module.condition.written module.condition.awaitsStop module.itemNames
  module.cacheHints module.wait.isDelay module.wait.dueAt module.variableSecrets
  module.affinity module.legacyName module.legacyItemNames module.invocation run.continuedKeys`;

/** These count only together with other fields, which the samples do not set. */
const CONDITIONAL = `run.repeats run.typedParams module.foreach.source.files.base
  module.foreach.source.list.indexes module.npmPackages`;

function specOf(run: unknown, module: unknown = sampleOf(moduleTemplate)): RunSpec {
  const modules = [{ ...(module as object), name: 'a', needs: [] }];
  return { name: 'run', params: {}, env: {}, bundles: {}, modules, ...(run as object) } as never;
}

/** Shows that a run was stored with all fields of a partial run. */
const CURRENT = { given: [] };

function isSame(asked: RunSpec, stored: RunSpec): boolean {
  return runToCompletion((slice) => isSameRun(asked, stored, slice));
}

test('every trailing field tells requests apart, unless a stored run may lack it', () => {
  const ignored = `${DROPPED} ${CONDITIONAL}`.split(/\s+/);
  const fields = [
    ...addedFields(runRest, 'run', (run) => specOf(run)),
    ...addedFields(moduleTemplate, 'module', (module) => specOf({}, module)),
  ];
  for (const { path, shape, set } of fields.filter(({ shape }) => shape.since === undefined)) {
    const isIgnored = ignored.some((one) => `${path.replaceAll('[]', '')}.`.startsWith(`${one}.`));
    assert.equal(isSame(set(sampleOf(shape)), { ...set(undefined), ...CURRENT }), isIgnored, path);
  }
});

test('a flag that is false counts as not set', () => {
  assert.ok(isSame(specOf({ noCache: false }), specOf({})));
});

test('resumes of one run are the same request, whichever modules they reuse', () => {
  const resuming = (run: string, modules: unknown[]) => specOf({ resumes: { run, modules } });
  assert.ok(isSame(resuming('a', []), resuming('a', [{ module: 0, earlier: 0, forced: false }])));
  assert.ok(!isSame(resuming('a', []), resuming('b', [])));
});

test('selected items match a stored run that has their indexes in its text', () => {
  const plain = moduleOf('a', [], { cache: true });
  const runOf = (command: string, index: string, source: object, tools = {}): RunSpec =>
    spec([
      {
        ...plain,
        action: { type: 'run', command },
        env: { SHARD: `\${{ ${index} }}` },
        requires: { ...plain.requires, tools },
        foreach: {
          source: { type: 'list', values: ['y'], ...source },
          failFast: true,
          parallelMax: 0,
        },
      },
    ]);
  const asked = (index: number) =>
    runOf('make', 'item.index', { indexes: [index] }, { [ITEM_INDEXES_TOOL]: '*' });
  const stored = runOf(`${itemIndexPrefix([1])}make`, "fromJSON('[1]')[item.index]", {});
  assert.ok(isSame(asked(1), stored));
  assert.ok(!isSame(asked(2), stored));
  assert.ok(!isSame(asked(1), runOf('make', 'item.index', {})));
});

test('a resume from a checkpoint matches a stored one only if that could not record it', () => {
  const resumes = { run: 'a', modules: [] };
  const asked = specOf({ resumes: { ...resumes, checkpoints: [] } });
  assert.ok(isSame(asked, specOf({ resumes })));
  assert.ok(!isSame(asked, specOf({ resumes, ...CURRENT })));
});
