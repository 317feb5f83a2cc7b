/** These files share a browser. Each needs its own cluster, because it kills nodes or counts all runs. */
import './page-around.e2e.ts';
import './page-jobs.e2e.ts';
import './page-module.e2e.ts';
import './page-nodes.e2e.ts';
import './page-reach.e2e.ts';
import './page-settings.e2e.ts';
import './page-stalled.e2e.ts';
import './page-takeover.e2e.ts';
import './page-times.e2e.ts';
