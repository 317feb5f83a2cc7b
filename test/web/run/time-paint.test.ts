/** Tests that the whole timeline is painted even if a bar lies at its edge. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { Bars } from '../../../src/web/run/timeline/bars.ts';
import type { Canvas } from '../../../src/web/ui/canvas.ts';
import { timesOf } from '../../../src/web/run/timeline/executions.ts';
import { lanesOf } from '../../../src/web/run/timeline/lanes.ts';
import { TimeAxis } from '../../../src/web/run/timeline/time-axis.ts';
import { paintBars } from '../../../src/web/run/timeline/time-paint.ts';
import { runOf, submittedAt } from '../support/run.ts';

test('the timeline still renders when an execution starts at its right edge', () => {
  const model = runOf([
    { name: 'new', node: 'anser', phase: 'running', from: 1000 },
    { name: 'old', node: 'branta', from: 0, to: 500 },
  ]);
  const times = timesOf(model, submittedAt + 1000);
  const axis = new TimeAxis({ from: times.begin, to: times.end }, 0, 1000);
  const starts: number[] = [];
  const labels: string[] = [];
  const nothing = (): void => undefined;
  const draw = {
    roundRect: (x: number) => void starts.push(Math.floor(x)),
    fillText: (text: string) => void labels.push(text),
    measureText: () => ({ width: 20 }),
    beginPath: nothing,
    fill: nothing,
    stroke: nothing,
  } as unknown as Canvas['draw'];
  const bars = new Bars(lanesOf(model, times, new Map()), times, axis);
  paintBars(
    bars,
    { draw, width: 1000, colour: (name) => name, font: () => '' },
    model,
    () => true,
    new Map(),
  );
  assert.deepEqual([starts, labels], [[0], ['old']]);
});
