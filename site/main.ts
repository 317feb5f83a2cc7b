/** `npm run site [-- --serve]` builds the manual as a static site in site/dist. */
import { execSync } from 'node:child_process';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { errorMessage } from '../src/errors.ts';
import { buildSite, hasGenerator } from './build.ts';
import { serveSite } from './serve.ts';

const site = import.meta.dirname;
const output = path.join(site, 'dist');
const { values } = parseArgs({ options: { serve: { type: 'boolean' } } });

// Only this first installation needs a registry.
if (!hasGenerator())
  execSync('npm ci --prefix . --include=dev --ignore-scripts --no-audit --no-fund', {
    cwd: site,
    stdio: 'inherit',
  });
console.log('Building the site…');
try {
  buildSite(path.dirname(site), output);
} catch (error) {
  console.error(errorMessage(error));
  process.exit(1);
}
console.log(`Wrote ${output}`);
if (values.serve === true) console.log(`Serving it at ${(await serveSite(output)).url}`);
