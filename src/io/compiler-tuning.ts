/**
 * Tunes V8's optimising compilers, which would take a third of a node's CPU in its first bursts. A
 * node's work is spread over hundreds of functions, so few of them repay an early compilation.
 *
 * Set only flags that the main thread reads. A change of the limits of inlining crashes a
 * compilation that is in progress on another thread.
 */
import { setFlagsFromString } from 'node:v8';
import { hasTunableGc } from './gc-tuning.ts';

const DEFAULTS = {
  'invocation-count-for-maglev': 400,
  'invocation-count-for-turbofan': 10_000,
};

/** A private node usually exits before the optimised code of a lukewarm function has repaid its cost. */
const FLAGS: Record<'private' | 'lasting', Partial<typeof DEFAULTS>> = {
  private: { 'invocation-count-for-maglev': 5000, 'invocation-count-for-turbofan': 30_000 },
  lasting: { 'invocation-count-for-turbofan': 30_000 },
};

/** This affects the whole process, so do not call it for a node embedded in another program. */
export function tuneCompilers(node: keyof typeof FLAGS): void {
  if (!hasTunableGc) return;
  setFlags(FLAGS[node]);
  // V8 rejects cached code that was saved under other flags.
  process.prependOnceListener('exit', () => setFlags(DEFAULTS));
}

function setFlags(flags: Partial<typeof DEFAULTS>): void {
  for (const [name, value] of Object.entries(flags)) setFlagsFromString(`--${name}=${value}`);
}
