/** The parts of the overview that are loaded lazily, to keep the first paint fast. */
export { NodeTimelines as MachineLanes } from '../machines/machine-lanes.tsx';
export { NeedsAttention as Needs } from './attention.tsx';
