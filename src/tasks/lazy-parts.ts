/** The parts of `skein/tasks` that need the pipeline compiler. See `load-lazy-parts.ts`. */
export { Submitter } from './client/submitter.ts';
export { runInProcess } from './local/local-run.ts';
