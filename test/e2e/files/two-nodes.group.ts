/** These files share a cluster of two nodes. */
import './bundles.e2e.ts';
import './source.e2e.ts';
import './tables.e2e.ts';
