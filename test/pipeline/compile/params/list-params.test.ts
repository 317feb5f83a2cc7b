import assert from 'node:assert/strict';
import test from 'node:test';
import { listParamsOf } from '../../../../src/pipeline/compile/params/list-params.ts';
import { load } from '../../helpers.ts';

test('finds the parameters that an item list depends on, directly or through upstream modules', async () => {
  const pipeline = await load(`
params:
  rates: { default: '[1]' }
  clips: { type: files, required: false }
  since: { default: monday }
  epochs: { default: '3' }
  nonce: { default: none }
modules:
  fetch: { run: 'echo \${{ params.since }}' }
  find: { needs: fetch, run: 'echo "days=[1]" >> "$SKEIN_OUTPUT"' }
  day: { needs: find, foreach: '\${{ needs.find.outputs.days }}', run: 'true' }
  encode: { foreach: '\${{ params.clips }}', run: 'true' }
  train:
    strategy: { matrix: { rate: '\${{ fromJSON(params.rates) }}' } }
    run: echo \${{ params.epochs }}
`);
  assert.deepEqual(listParamsOf(pipeline), ['clips', 'rates', 'since']);
});
