/** The parts of the overview that are loaded lazily, to keep the first paint fast. */
export { MachineLanes } from '../machines/machine-lanes.tsx';
export { Needs } from './attention.tsx';
