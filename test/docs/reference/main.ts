/** Loads every generator of docs/reference. `npm run docs` runs this file with `--rewrite`. */
import './api.test.ts';
import './cli.test.ts';
import './fragments.test.ts';
import './pipeline.test.ts';
import './tables.test.ts';
import './tasks.test.ts';
