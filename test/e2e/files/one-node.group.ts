/** These files share a single node. */
import './cache-items.e2e.ts';
import './name-clashes.e2e.ts';
