/** These files share a single node. The first one needs tools that no earlier run has required. */
import './execution-contexts.e2e.ts';
import './examples.e2e.ts';
