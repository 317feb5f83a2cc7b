/** The parts of the overview that are loaded lazily, to keep the first paint fast. */
export { NodeTimelines as MachineLanes } from '../nodes/node-timelines.tsx';
export { NeedsAttention as Needs } from './attention.tsx';
