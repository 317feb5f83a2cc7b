/** Fixes the seed of property tests, so that their results do not depend on luck. `npm run unit -- --seed N` picks another seed. */
import fc from 'fast-check';

fc.configureGlobal({ ...fc.readConfigureGlobal(), seed: Number(process.env['TEST_SEED'] ?? 1) });
