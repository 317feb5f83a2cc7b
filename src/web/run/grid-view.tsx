/** The Grid tab of a run, which shows one square per module. */
import { useMemo } from 'preact/hooks';
import { paints, type Canvas } from '../ui/canvas.ts';
import { Chart } from './chart.tsx';
import { stateOf, states, type RunModel } from './run-model.ts';
import { Squares } from './squares.ts';

/** Opacity of modules that do not match the filters. */
const FADED = 0.15;

export function GridView({
  model,
  positions,
  chosen,
}: {
  model: RunModel;
  positions: readonly number[];
  chosen: string;
}) {
  const all = useMemo(() => model.matching({ text: '', state: '' }), [model.names]);
  const isFitting = useMemo(() => {
    const fits = new Uint8Array(model.names.length);
    for (const position of positions) fits[position] = 1;
    return fits;
  }, [positions]);
  const make = useMemo(() => {
    let made: { readonly width: number; readonly squares: Squares } | undefined;
    return (width: number): Squares => {
      if (made?.width !== width) made = { width, squares: new Squares(all, width) };
      return made.squares;
    };
  }, [all]);
  const paint = (squares: Squares, { draw, colour }: Canvas): void => {
    const boxes = squares.boxesBy(
      (module) => 2 * states.indexOf(stateOf(model.phases[module]!)) + isFitting[module]!,
    );
    for (const state of states.toReversed()) {
      // In a dense grid, failed squares are drawn one pixel larger on each side so that they stand
      // out.
      const beyond = state === 'failed' && squares.isTight ? 1 : 0;
      const more = squares.isTight ? 2 * beyond : -1;
      const [name, strength] = paints[state];
      draw.fillStyle = colour(name);
      for (const fits of [0, 1]) {
        draw.globalAlpha = fits === 1 ? strength : strength * FADED;
        for (const { x, y, width, height } of boxes.get(2 * states.indexOf(state) + fits) ?? [])
          draw.fillRect(x - beyond, y - beyond, width + more, height + more);
      }
    }
  };
  return (
    <Chart label="Grid of all modules" model={model} chosen={chosen} make={make} paint={paint} />
  );
}
