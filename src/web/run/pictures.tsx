/** The views of a run that are drawn. They come when the first of them is opened, so that the first page stays small. */
export { AllView } from './all-view.tsx';
export { StepsView } from './steps-view.tsx';
export { TimeView } from './time-view.tsx';
