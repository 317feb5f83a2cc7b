/** Measures the titles of cards, because the system's font can be much wider than an estimate. */

/** The weight and size of a title in the style sheet. */
const TITLE_FONT = '600 13px';
let context: CanvasRenderingContext2D | undefined;

/** Returns the width in pixels. */
export function titleWidth(title: string): number {
  if (context === undefined) {
    context = document.createElement('canvas').getContext('2d')!;
    context.font = `${TITLE_FONT} ${getComputedStyle(document.body).fontFamily}`;
  }
  return Math.ceil(context.measureText(title).width);
}
