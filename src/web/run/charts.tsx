/**
 * The graphical tabs of a run. They are loaded when one is first opened, to keep the initial
 * download small.
 */
export { GridView as AllView } from './grid-view.tsx';
export { StepsView } from './steps-view.tsx';
export { TimelineView as TimeView } from './timeline-view.tsx';
