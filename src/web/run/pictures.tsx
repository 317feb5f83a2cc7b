/**
 * The graphical tabs of a run. They are loaded when one is first opened, to keep the initial
 * download small.
 */
export { AllView } from './all-view.tsx';
export { StepsView } from './steps-view.tsx';
export { TimeView } from './time-view.tsx';
