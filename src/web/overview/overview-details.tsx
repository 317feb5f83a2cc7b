/** What the first view shows a moment later, so that it is there at once. */
export { MachineLanes } from '../machines/machine-lanes.tsx';
export { Needs } from './attention.tsx';
